package grapevine;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** What is not given comes from GRAPEVINE_URL and so on, or from the daemon's files. */
public final class Options {
  final Map<String, String> given = new HashMap<>();
  Duration timeout = Duration.ofSeconds(30);

  public Options overlay(String name) {
    return with("OVERLAY", name);
  }

  /** http://, https:// or unix:PATH. */
  public Options url(String url) {
    return with("URL", url);
  }

  public Options token(String token) {
    return with("TOKEN", token);
  }

  public Options tokenFile(Path file) {
    return with("TOKEN_FILE", file.toString());
  }

  /** The daemon's state folder. With it, only GRAPEVINE_OVERLAY is read. */
  public Options state(Path folder) {
    return with("STATE", folder.toString());
  }

  /** A PEM file with the certificate authorities to trust. */
  public Options ca(Path file) {
    return with("CA", file.toString());
  }

  /** How long a call waits for a daemon that is away or busy. Default: 30 seconds. */
  public Options timeout(Duration timeout) {
    this.timeout = timeout;
    return this;
  }

  private Options with(String name, String value) {
    if (!value.isEmpty()) given.put(name, value);
    return this;
  }
}
