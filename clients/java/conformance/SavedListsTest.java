import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import grapevine.Client;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import grapevine.Options;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;

/** Saved lists, with a mock of the daemon. Each value of GRAPEVINE_LISTS needs its own process. */
public final class SavedListsTest {
  private static final int FILE_BYTES_MAX = 16 << 20;
  private static final Logger LOG = Logger.getLogger("grapevine");
  private final Path folder = Path.of(System.getenv("GRAPEVINE_LISTS"));
  private final AtomicInteger requestCount = new AtomicInteger();
  private final Options options;
  private volatile int streamStatus;
  private volatile int lookupStatus;
  private volatile OutputStream stream;

  private SavedListsTest(HttpServer daemon) {
    daemon.createContext("/", this::answer);
    options = new Options().url("http://127.0.0.1:" + daemon.getAddress().getPort());
    options.overlay("test").token("secret");
  }

  static void run(Path parent) throws Exception {
    for (String folder : List.of("lists", "off")) {
      String java = ProcessHandle.current().info().command().orElseThrow();
      String classes = System.getProperty("java.class.path");
      var child = new ProcessBuilder(java, "-cp", classes, "SavedListsTest");
      child.directory(parent.toFile()).inheritIO().environment().put("GRAPEVINE_LISTS", folder);
      LibraryTest.expect(0, child.start().waitFor());
    }
  }

  public static void main(String[] arguments) throws Exception {
    LOG.setLevel(Level.OFF); // Nearly every test causes warnings.
    var daemon = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    var test = new SavedListsTest(daemon);
    daemon.start();
    try {
      if (test.folder.endsWith("off")) {
        test.offSavesNothing();
        return;
      }
      test.theFirstWriteDeletesOnlyOldLists();
      test.aDamagedFileIsNoList();
      test.aFileHasAtMost16MiB();
      test.aRefusalDeletesTheFile();
      test.aDamagedCopyIsNotUsedAndARefusalDeletesIt();
      test.aGetIsNotRepeatedAfter504();
    } finally {
      daemon.stop(0);
    }
  }

  private void offSavesNothing() {
    LibraryTest.expect(1, countAfter(200, 200));
    LibraryTest.expect(0, countAfter(503, 200));
    LibraryTest.expect(false, Files.exists(folder));
  }

  private void theFirstWriteDeletesOnlyOldLists() throws IOException {
    Files.createDirectory(folder);
    Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwx------"));
    Path foreign = folder.resolve("notes.json");
    Path copy = folder.resolve("0".repeat(64) + ".keys");
    for (Path old : List.of(foreign, copy, folder.resolve("0".repeat(64) + ".json"))) {
      Files.setLastModifiedTime(Files.createFile(old), FileTime.fromMillis(0));
    }
    LibraryTest.expect(1, countAfter(200, 200));
    Files.delete(foreign);
    Files.delete(copy);
    var rights = Files.getPosixFilePermissions(save());
    LibraryTest.expect("rw-------", PosixFilePermissions.toString(rights));
  }

  private void aDamagedFileIsNoList() throws IOException {
    Path file = save();
    String good = Files.readString(file);
    String cut = good.substring(0, good.length() - 1);
    String mistyped = good.replace("80", "\"80\"");
    for (String text :
        List.of("", "[]", "{\"instances\":[null]}", "{\"instances\":[{}]}", cut, mistyped)) {
      Files.writeString(file, text);
      LibraryTest.expect(0, countAfter(503, 200));
    }
  }

  private void aFileHasAtMost16MiB() throws IOException {
    Path file = save();
    String good = Files.readString(file);
    Files.writeString(file, good + " ".repeat(FILE_BYTES_MAX - good.length()));
    LibraryTest.expect(1, countAfter(503, 200));
    Files.writeString(file, good + " ".repeat(FILE_BYTES_MAX + 1 - good.length()));
    LibraryTest.expect(0, countAfter(503, 200));
  }

  private void aRefusalDeletesTheFile() {
    for (int[] statuses : new int[][] {{401, 200}, {403, 200}, {200, 403}}) {
      Path file = save();
      LibraryTest.expectFailure(Refused.class, () -> countAfter(statuses[0], statuses[1]));
      LibraryTest.expect(false, Files.exists(file));
    }
  }

  private void aDamagedCopyIsNotUsedAndARefusalDeletesIt() throws IOException {
    streamStatus = 200;
    lookupStatus = 200;
    try (var client = new Client(options)) {
      client.ready();
      var keys = client.followSaved("f/");
      client.ready();
      send("{'type':'keys','subscription':'1','is_whole':true,'changed':[{'key':'f/k'}]}");
      LibraryTest.expect(1, keys.changes(Duration.ofMinutes(1)).size());
    }
    Path file = folder.toFile().listFiles()[0].toPath();
    String good = Files.readString(file);
    streamStatus = 503;
    for (String text : List.of("", "{}", "{\"entries\":[null]}", "{\"entries\":[{}]}", good)) {
      Files.writeString(file, text);
      try (var client = new Client(options)) {
        LibraryTest.expect(text.equals(good), client.followSaved("f/").hasCopy());
      }
    }
    streamStatus = 403;
    try (var client = new Client(options)) {
      LibraryTest.expectFailure(Refused.class, Executors.callable((Runnable) client::ready));
      LibraryTest.expectFailure(Refused.class, () -> client.followSaved("f/"));
    }
    LibraryTest.expect(false, Files.exists(file));
  }

  private void aGetIsNotRepeatedAfter504() {
    requestCount.set(0);
    try (var client = new Client(options)) {
      var failure = (Unavailable) LibraryTest.expectFailure(Unavailable.class, client::members);
      LibraryTest.expect(true, failure.wasSent);
    }
    LibraryTest.expect(1, requestCount.get());
  }

  /** Returns the only file of the folder. */
  private Path save() {
    countAfter(200, 200);
    File[] files = folder.toFile().listFiles();
    LibraryTest.expect(1, files.length);
    return files[0].toPath();
  }

  /** The number of instances that a new client finds, if the daemon answers with these statuses. */
  private int countAfter(int ofStream, int ofLookup) {
    streamStatus = ofStream;
    lookupStatus = ofLookup;
    try (var client = new Client(options)) {
      // A busy machine may need more than the two seconds that a lookup waits.
      if (ofStream == 200) client.ready();
      var lookup = client.lookup("web");
      if (ofStream != 503) {
        client.ready();
        while (lookup.isStale()) lookup.await(2, Duration.ofMillis(10));
      }
      return lookup.instances().size();
    }
  }

  private void answer(HttpExchange exchange) throws IOException {
    String method = exchange.getRequestMethod();
    exchange.getRequestBody().readAllBytes();
    if (method.equals("POST") && streamStatus == 200) {
      exchange.sendResponseHeaders(200, 0);
      stream = exchange.getResponseBody();
      send("{'type':'session','id':'s','heartbeat_ms':15000}");
      return;
    }
    if (method.equals("PUT") && lookupStatus == 200) {
      send(
          "{'type':'instances','subscription':'1','is_whole':true,'changed':"
              + "[{'id':'a','host_id':'h','address':'127.0.0.1','port':80,'weight':1}]}");
    }
    if (method.equals("GET")) requestCount.incrementAndGet();
    int status =
        switch (method) {
          case "POST" -> streamStatus;
          case "PUT" -> lookupStatus;
          case "GET" -> 504;
          default -> 200;
        };
    exchange.sendResponseHeaders(status, -1);
    exchange.close();
  }

  private void send(String item) throws IOException {
    stream.write(("data: " + item.replace('\'', '"') + "\n").getBytes());
    stream.flush();
  }
}
