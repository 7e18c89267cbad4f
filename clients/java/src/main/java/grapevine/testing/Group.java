package grapevine.testing;

import grapevine.Client;
import grapevine.Json;
import grapevine.Options;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Throw-away daemons d0, d1, ... on loopback that know each other, in the overlay "test". */
public final class Group implements AutoCloseable {
  // Kills the daemon when its standard input ends, so that it does not outlive a test that crashes.
  private static final String GUARD = "exec 3<&0; (read -r _ <&3; kill -9 $$) & exec \"$@\"";
  private final Path root = Files.createTempDirectory("gv");
  private final List<Process> daemons = new ArrayList<>();
  private final List<Client> clients = new ArrayList<>();

  /** The program is GRAPEVINE_BINARY, or grapevine on the path. */
  public Group(int size) throws IOException, InterruptedException {
    byte[] key = new byte[32];
    new SecureRandom().nextBytes(key);
    var flags = new ArrayList<>(List.of("--overlay=test", "--profile=fast", "--wait-for=" + size));
    flags.addAll(List.of("--bind=127.0.0.1:0", "--http-bind=127.0.0.1:0"));
    flags.add("--key=1:" + Base64.getUrlEncoder().withoutPadding().encodeToString(key));
    try {
      for (int index = 0; index < size; index++) flags.add("--seed=" + start(state(index), flags));
      for (int index = 0; index < size; index++) {
        try (Client client = client(index)) {
          client.request("GET", "/v1/ready", null);
          client.follow(""); // A daemon serves followed keys only once it has caught up.
        }
      }
    } catch (IOException | InterruptedException | RuntimeException failure) {
      close();
      throw failure;
    }
  }

  /** The state folder of one daemon, for {@link Options#state}. */
  public Path state(int index) {
    return root.resolve("d" + index);
  }

  /** A new client of one daemon. It is closed with the group. */
  public Client client(int index) {
    Path state = state(Objects.checkIndex(index, daemons.size()));
    var client = new Client(new Options().state(state).overlay("test"));
    clients.add(client);
    return client;
  }

  /** Ends one daemon as a crash would. */
  public void kill(int index) throws IOException {
    daemons.get(index).getOutputStream().close();
    daemons.get(index).onExit().join();
  }

  @Override
  public void close() throws IOException {
    clients.forEach(Client::close);
    for (int index = 0; index < daemons.size(); index++) kill(index);
    if (!Files.exists(root)) return;
    try (var files = Files.walk(root)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) Files.delete(file);
    }
  }

  private String start(Path state, List<String> flags) throws IOException, InterruptedException {
    Path config = Files.createDirectory(state).resolve("config.toml");
    Files.writeString(config, "name = '" + state.getFileName() + "'\n");
    String program = System.getenv().getOrDefault("GRAPEVINE_BINARY", "grapevine");
    var builder = new ProcessBuilder("sh", "-c", GUARD, "sh", program, "agent", "--state=" + state);
    builder.command().addAll(List.of("--config=" + config, "--services=" + state + "/services.d"));
    builder.command().addAll(flags);
    builder.environment().keySet().retainAll(Set.of("PATH"));
    Process daemon = builder.redirectError(state.resolve("log").toFile()).start();
    daemons.add(daemon);
    for (int waitedMs = 0; !Files.exists(state.resolve("run.json")); waitedMs += 10) {
      if (daemon.waitFor(10, TimeUnit.MILLISECONDS) || waitedMs > 30_000) {
        String said = Files.readString(state.resolve("log"));
        throw new IOException("the daemon did not start (GRAPEVINE_BINARY names it): " + said);
      }
    }
    return Json.parse(Files.readString(state.resolve("run.json"))).get("overlays").text("test");
  }
}
