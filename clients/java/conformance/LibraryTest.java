import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import grapevine.Client;
import grapevine.GrapevineException.Unavailable;
import grapevine.Json;
import grapevine.Options;
import grapevine.Service;
import grapevine.testing.Group;
import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Function;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/** What the scenarios cannot see: threads, and the library's own HTTP. */
public final class LibraryTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final Duration LONG = Duration.ofSeconds(40);

  public static void main(String[] arguments) throws Exception {
    try (var group = new Group(1)) {
      Path state = group.state(0);
      String address = Json.parse(Files.readString(state.resolve("run.json"))).text("http");
      closeEndsAllThreads(new Options().url("http://" + address).tokenFile(state.resolve("token")));
      closeEndsAllThreads(new Options().state(state));
      closeEndsAnUnansweredStream();
      answersThatAreNoHttpAreFailures();
      responsesMayBeSplitButNotCut();
      valuesMustMatchTheirLengths();
      entriesOwnTheirValues(group.client(0));
      changesOmitAKeyThatCameAndWent(group.client(0));
      HungDaemonTest.run(group);
      tlsChecksTheHostName(state);
      jsonKeepsItsTypesAndRefusesWhatIsWrong();
      SavedListsTest.run(state);
      PublishingTest.run(state);
      AdapterTest.run(group.client(0), false);
      AdapterTest.run(group.client(0), true);
      WorkerTest.run();
    }
  }

  private static void jsonKeepsItsTypesAndRefusesWhatIsWrong() {
    String text = "[1,0.5,18446744073709551615,true,\"\u00e9\\n\"]";
    expect(
        List.of(1L, 0.5, new BigInteger("18446744073709551615"), true, "\u00e9\n"),
        Json.parse(text).value());
    expect(text, Json.parse(text).toString());
    for (String wrong : List.of("", "[1", "1 2", "NaN", "[".repeat(1001) + "]".repeat(1001))) {
      expectFailure(IllegalArgumentException.class, () -> Json.parse(wrong));
    }
    var circle = new ArrayList<Object>();
    circle.add(circle);
    expectFailure(IllegalArgumentException.class, new Json(circle)::toString);
    expectFailure(IllegalArgumentException.class, new Json(LONG)::toString);
  }

  private static void closeEndsAllThreads(Options options) {
    var before = Thread.getAllStackTraces().keySet();
    var client = new Client(options);
    var events = client.subscribe("t");
    client.register(new Service("web"));
    client.lookup("web");
    client.publish("t", "x");
    client.publishAsync("t", new byte[0]).join();
    client.publisher().publish("t", "x");
    events.next(LONG).orElseThrow();
    client.close();
    expectNoThreadsBut(before);
  }

  private static void closeEndsAnUnansweredStream() throws Exception {
    var before = Thread.getAllStackTraces().keySet();
    try (var server = new ServerSocket(0, 1, LOOPBACK)) {
      var client = new Client(optionsFor(server).timeout(Duration.ofHours(1)));
      var waiter = new Thread(new FutureTask<>(client::ready, null));
      waiter.start();
      try (var connection = server.accept()) {
        connection.getInputStream().read();
        client.close();
        waiter.join();
        expectNoThreadsBut(before);
      }
    }
  }

  private static void answersThatAreNoHttpAreFailures() throws Exception {
    String ok = "HTTP/1.1 200 OK\r\n";
    String chunked = ok + "Transfer-Encoding: chunked\r\n\r\n";
    expect("abc", answerTo(chunked + "2;x=y\r\nab\r\n1\r\nc\r\n0\r\n\r\n"));
    expect("abc", answerTo(ok + "\r\nabc"));
    for (String wrong :
        List.of(
            "SSH-2.0\r\n\r\n",
            ok + "Content-Length: 4\r\n\r\nabc",
            ok + "Content-Length: many\r\n\r\n",
            ok + "a: b\r\n".repeat(11_000) + "\r\n",
            chunked + "4\r\nabc",
            chunked + "3\r\nabc\r\n",
            chunked + "-1\r\n")) {
      expect("unknown outcome", answerTo(wrong));
    }
  }

  private static void responsesMayBeSplitButNotCut() throws Exception {
    long seed = Long.parseLong(System.getenv().getOrDefault("GRAPEVINE_SEED", "1"));
    var random = new Random(seed);
    String begin = "HTTP/1.1 200 OK\r\nPadding: ";
    String plain = "\r\nContent-Length: 3\r\n\r\n";
    String chunked = "\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\nab\r\n1\r\nc\r\n0\r\n";
    for (String rest : List.of(plain + "abc", chunked)) {
      for (int at = 0; at < rest.length(); at++) {
        // Two writes can arrive together, but the end of the reader's buffer always splits.
        String padded = begin + "a".repeat(8192 - begin.length() - at);
        expect("abc", answerTo(padded + rest));
        expect("abc", answerTo(begin + rest.substring(0, at), rest.substring(at)));
        expect("unknown outcome", answerTo(begin + rest.substring(0, at)));
        var damaged = new StringBuilder(rest);
        damaged.setCharAt(random.nextInt(rest.length()), "\0\r\n :-09x".charAt(random.nextInt(9)));
        String replay = "GRAPEVINE_SEED=" + seed + ": ";
        expect(replay + answerTo(begin + damaged), replay + answerTo(padded + damaged));
      }
    }
    String longest = begin + "a".repeat((64 << 10) - begin.length() - plain.length());
    expect("abc", answerTo(longest + plain + "abc"));
    expect("unknown outcome", answerTo(longest + "a" + plain + "abc"));
  }

  private static void valuesMustMatchTheirLengths() throws Exception {
    Function<Client, String> get = client -> client.get("key").orElseThrow().text();
    String begin = "HTTP/1.1 200 OK\r\n\r\n{\"type\":\"value\",\"value_bytes\":";
    expect("a\n", answerTo(get, begin + "2}\na\n"));
    for (String wrong : List.of("2}\na", "2}\nabc", "-1}\n", "null}\n", "0}")) {
      expect("unknown outcome", answerTo(get, begin + wrong));
    }
  }

  private static void entriesOwnTheirValues(Client client) {
    byte[] value = {'a'};
    var written = client.put("own", value, Duration.ZERO);
    value[0] = 'b';
    expect("a", written.text());
  }

  private static void changesOmitAKeyThatCameAndWent(Client client) {
    client.put("net/old", "");
    try (var keys = client.follow("net/")) {
      expect(1, keys.changes(LONG).size());
      for (String key : List.of("net/brief", "net/old")) {
        client.put(key, "x");
        client.delete(key);
      }
      // A copy that has this key also has the earlier deletions.
      while (keys.get("net/z").isEmpty()) client.put("net/z", "");
      var changes = keys.changes(LONG).stream();
      var found = changes.map(each -> each.key() + " " + (each.entry() != null)).toList();
      expect(List.of("net/old false", "net/z true"), found);
    }
  }

  private static String answerTo(String... pieces) throws Exception {
    return answerTo(client -> client.request("POST", "/", null).text(), pieces);
  }

  private static String answerTo(Function<Client, String> call, String... pieces) throws Exception {
    try (var server = new ServerSocket(0, 1, LOOPBACK);
        var client = new Client(optionsFor(server))) {
      var answer = new FutureTask<>(() -> outcome(() -> call.apply(client)));
      new Thread(answer).start();
      try (var connection = server.accept()) {
        connection.setTcpNoDelay(true);
        for (String piece : pieces) connection.getOutputStream().write(piece.getBytes());
        connection.shutdownOutput();
        return answer.get();
      }
    }
  }

  private static void tlsChecksTheHostName(Path folder) throws Exception {
    String script =
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out ca.pem -subj /CN=test"
            + " -addext subjectAltName=IP:127.0.0.1 && openssl pkcs12 -export -in ca.pem"
            + " -inkey key.pem -out keys.p12 -passout pass:test";
    expect(0, new ProcessBuilder("sh", "-c", script).directory(folder.toFile()).start().waitFor());
    char[] password = "test".toCharArray();
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(KeyStore.getInstance(folder.resolve("keys.p12").toFile(), password), password);
    var context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), null, null);
    var server = HttpsServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(context));
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(exchange.getRequestURI().toString().getBytes());
          }
        });
    server.start();
    try {
      String rest = ":" + server.getAddress().getPort() + "/prefix";
      var options = new Options().ca(folder.resolve("ca.pem")).timeout(LONG);
      expect("/prefix/v1/info", info(options.url("https://127.0.0.1" + rest)));
      options.timeout(Duration.ofSeconds(1));
      expect("not sent", info(options.url("https://localhost" + rest)));
    } finally {
      server.stop(0);
    }
  }

  private static String info(Options options) throws Exception {
    try (var client = new Client(options)) {
      return outcome(() -> client.request("GET", "/v1/info", null).text());
    }
  }

  private static String outcome(Callable<String> request) throws Exception {
    try {
      return request.call();
    } catch (Unavailable failure) {
      return failure.wasSent ? "unknown outcome" : "not sent";
    }
  }

  private static Options optionsFor(ServerSocket server) throws IOException {
    server.setSoTimeout((int) LONG.toMillis());
    return new Options().url("http://127.0.0.1:" + server.getLocalPort()).overlay("test");
  }

  private static void expectNoThreadsBut(Set<Thread> before) {
    var threads = Thread.getAllStackTraces().keySet().stream();
    var added = threads.filter(each -> each.isAlive() && !before.contains(each));
    expect(List.of(), added.map(Thread::getName).toList());
  }

  static Throwable expectFailure(Class<?> type, Callable<?> call) {
    try {
      throw new AssertionError("expected " + type + ": " + call.call());
    } catch (Exception thrown) {
      Throwable failure = thrown instanceof ExecutionException ? thrown.getCause() : thrown;
      if (!type.isInstance(failure)) throw new AssertionError("expected " + type, failure);
      return failure;
    }
  }

  static void expect(Object expected, Object found) {
    if (!expected.equals(found)) throw new AssertionError("expected " + expected + ": " + found);
  }
}
