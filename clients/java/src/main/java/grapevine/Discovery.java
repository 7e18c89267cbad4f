package grapevine;

import grapevine.GrapevineException.Unavailable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Finds the daemon and the token. */
final class Discovery {
  private static final Path SYSTEM_SOCKET = Path.of("/run/grapevine/api.sock");
  private final Map<String, String> given;

  /** The file is null unless the token was read from one. */
  record Endpoint(String url, String token, Path tokenFile) {}

  Discovery(Options options) {
    if (!variable("GRAPEVINE_NAMESPACE").isEmpty()) {
      throw new IllegalArgumentException(
          "GRAPEVINE_NAMESPACE is set, but only overlays keep environments apart; follow the"
              + " changelog's upgrade step \"Environments\"; setting GRAPEVINE_OVERLAY in its place"
              + " is not enough");
    }
    given = new HashMap<>(options.given);
    if (given.containsKey("TOKEN_FILE")) given.putIfAbsent("TOKEN", "");
    if (!setting("URL").matches("|(https?://|unix:).+")) {
      throw new IllegalArgumentException(
          "'" + setting("URL") + "' is no URL of a daemon; write http://HOST:PORT or unix:PATH");
    }
  }

  String setting(String name) {
    // Who names a state folder means that daemon, but not just any overlay of it.
    boolean isIgnored = given.containsKey("STATE") && !name.equals("OVERLAY");
    String value = given.getOrDefault(name, isIgnored ? "" : variable("GRAPEVINE_" + name));
    return name.equals("TOKEN") ? value.strip() : value; // A Secret may end with a line feed.
  }

  /** What decides which lists a client may see. A token's file is read again each time. */
  List<String> identity() {
    String token = setting("TOKEN");
    String file = setting("TOKEN_FILE");
    if (token.isEmpty() && !file.isEmpty()) token = readToken(Path.of(file));
    return List.of(setting("URL"), setting("STATE"), setting("OVERLAY"), token);
  }

  Endpoint find() {
    String token = setting("TOKEN");
    String file = setting("TOKEN_FILE");
    Path source = token.isEmpty() && !file.isEmpty() ? Path.of(file) : null;
    if (source != null) token = readToken(source);
    if (!setting("URL").isEmpty())
      return new Endpoint(setting("URL").replaceAll("/+$", ""), token, source);
    String state = setting("STATE");
    String home = variable("XDG_STATE_HOME");
    if (home.isEmpty()) home = variable("HOME") + "/.local/state";
    var folders =
        state.isEmpty() ? List.of(home + "/grapevine", "/var/lib/grapevine") : List.of(state);
    for (String folder : folders) {
      Json run;
      try {
        run = Json.parse(Files.readString(Path.of(folder, "run.json")));
      } catch (IOException | IllegalArgumentException unreadable) {
        continue; // No daemon of ours runs there.
      }
      if (!run.text("socket").isEmpty())
        return new Endpoint("unix:" + run.text("socket"), token, source);
      if (token.isEmpty()) {
        source = Path.of(folder, "token");
        token = readToken(source);
      }
      String address = run.text("http").replaceAll("^(0\\.0\\.0\\.0|\\[::]):", "127.0.0.1:");
      return new Endpoint((run.is("tls") ? "https://" : "http://") + address, token, source);
    }
    if (state.isEmpty() && Files.exists(SYSTEM_SOCKET)) {
      return new Endpoint("unix:" + SYSTEM_SOCKET, token, source);
    }
    String cure = "; start 'grapevine agent', or set GRAPEVINE_URL";
    throw new Unavailable("no readable run.json in " + String.join(" or ", folders) + cure);
  }

  private static String variable(String name) {
    return System.getenv().getOrDefault(name, "");
  }

  private static String readToken(Path file) {
    try {
      String token = Files.readString(file).replace("\ufeff", "").strip();
      if (token.matches("[!-~]+")) return token;
      throw new Unavailable(file + " has no token; write the token into it, and nothing else");
    } catch (IOException failure) {
      throw new Unavailable("cannot read the token", failure, false);
    }
  }
}
