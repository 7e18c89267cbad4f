import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import grapevine.Client;
import grapevine.Registration;
import grapevine.Service;
import grapevine.ServiceHttpClient;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.CookieManager;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpResponse.BodySubscribers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;

/** What only the adapter of Java's HttpClient has. */
final class AdapterTest {
  private static final HttpHandler OK = exchange -> answer(exchange, "ok");
  private final Client client;
  private final HttpClient http;
  private final HttpServer server;
  private final boolean isAsync;
  private final AtomicInteger arrivals = new AtomicInteger();
  private final List<Registration> instances = new ArrayList<>();
  private int serviceCount;

  private AdapterTest(Client client, HttpClient http, HttpServer server, boolean isAsync) {
    this.client = client;
    this.http = http;
    this.server = server;
    this.isAsync = isAsync;
  }

  static void run(Client client, boolean isAsync) throws Exception {
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.start();
    try (var refusing = new Socket()) {
      refusing.bind(new InetSocketAddress("127.0.0.1", 0));
      // Every request that uses this proxy fails.
      var proxy = ProxySelector.of((InetSocketAddress) refusing.getLocalSocketAddress());
      var own = HttpClient.newBuilder().proxy(proxy).cookieHandler(new CookieManager());
      var http =
          new ServiceHttpClient(client, own.followRedirects(HttpClient.Redirect.NORMAL).build());
      var test = new AdapterTest(client, http, server, isAsync);
      test.redirectsAndCookiesUseNames();
      test.aRedirectToTheHostHeaderStaysInTheService();
      test.theJdkRejectsAnUnderscore();
      test.aPostIsNotRepeatedAfterItsRedirectFails();
      test.onlyReplayableBodiesAreRepeated();
      test.onlyBufferedAnswersAreRepeated();
      test.aLocationLosesThePortOfTheInstance();
      test.aRefusedProbeLetsTheAttemptGoOn();
      test.aLostHostEndsTheAttempt();
      test.cancellationClosesTheConnection();
      test.httpsIsRefused();
    } finally {
      server.stop(0);
    }
  }

  private void redirectsAndCookiesUseNames() throws Exception {
    HttpHandler echo =
        exchange -> {
          var headers = exchange.getRequestHeaders();
          answer(exchange, headers.getFirst("Cookie") + " " + headers.getFirst("Authorization"));
        };
    URI other = service(1, echo, echo).build().uri();
    var response = send(service(1, redirect(302, other), OK).header("Authorization", "own"));
    LibraryTest.expect(other, response.uri());
    LibraryTest.expect("null null", response.body());
    LibraryTest.expect(302, response.previousResponse().orElseThrow().statusCode());
    var again = redirect(307, "again");
    LibraryTest.expect(
        "a=b own", send(service(1, again, echo).header("Authorization", "own")).body());
    LibraryTest.expect(307, send(service(1, again, again)).statusCode());
    LibraryTest.expect(5, arrivals.get());
  }

  private void aRedirectToTheHostHeaderStaysInTheService() throws Exception {
    HttpHandler moved =
        exchange -> {
          String host = exchange.getRequestHeaders().getFirst("Host");
          redirect(302, "http://" + host + exchange.getRequestURI() + "a%2F?b").handle(exchange);
        };
    HttpHandler echo =
        exchange -> answer(exchange, "" + exchange.getRequestHeaders().get("Authorization"));
    var request = service(1, moved, echo).header("Authorization", "own");
    var response = send(request);
    LibraryTest.expect("[own]", response.body());
    LibraryTest.expect(request.build().uri().resolve("a%2F?b"), response.uri());
  }

  private void theJdkRejectsAnUnderscore() {
    LibraryTest.expectFailure(
        IllegalArgumentException.class, () -> HttpRequest.newBuilder(URI.create("http://a_b/")));
  }

  private void aPostIsNotRepeatedAfterItsRedirectFails() {
    var away = redirect(303, "http://localhost:" + server.getAddress().getPort());
    var post = service(2, away, OK).POST(BodyPublishers.noBody());
    LibraryTest.expectFailure(ConnectException.class, () -> send(post));
    LibraryTest.expect(1, arrivals.get());
  }

  private void onlyReplayableBodiesAreRepeated() throws Exception {
    var text = BodyPublishers.ofString("x");
    LibraryTest.expect("ok", send(service(1, HttpExchange::close, OK).PUT(text)).body());
    var stream = BodyPublishers.ofInputStream(() -> new ByteArrayInputStream(new byte[1]));
    for (var body : List.of(stream, BodyPublishers.fromPublisher(stream, 1))) {
      var put = service(2, HttpExchange::close, OK).PUT(body);
      LibraryTest.expectFailure(IOException.class, () -> send(put));
      LibraryTest.expect(1, arrivals.get());
    }
  }

  private void onlyBufferedAnswersAreRepeated() throws Exception {
    HttpHandler cut =
        exchange -> {
          beginAnswer(exchange);
          throw new IOException("the server closes the connection");
        };
    LibraryTest.expect("ok", send(service(2, cut, OK)).body());
    var isRead = new CompletableFuture<Void>();
    HttpHandler cutLater =
        exchange -> {
          beginAnswer(exchange);
          isRead.join();
          throw new IOException("the server closes the connection");
        };
    try (var body = send(service(2, cutLater, OK), BodyHandlers.ofInputStream()).body()) {
      LibraryTest.expect((int) 'x', body.read());
      isRead.complete(null);
      LibraryTest.expectFailure(IOException.class, body::read);
    }
    LibraryTest.expect(1, arrivals.get());
  }

  private void aLocationLosesThePortOfTheInstance() throws Exception {
    int port = server.getAddress().getPort();
    HttpHandler created =
        exchange -> redirect(201, "http://" + name() + ":" + port + "/a?b").handle(exchange);
    HttpHandler other = exchange -> redirect(201, "http://" + name() + ":1/").handle(exchange);
    var request = service(1, created, other);
    var response = send(request, head -> BodySubscribers.replacing(head.headers()));
    LibraryTest.expect(List.of("http://" + name() + "/a?b"), response.body().allValues("Location"));
    LibraryTest.expect(response.body(), response.headers());
    LibraryTest.expect(
        List.of("http://" + name() + ":1/"), send(request).headers().allValues("Location"));
  }

  private void aRefusedProbeLetsTheAttemptGoOn() throws Exception {
    var request = service(0, OK, OK);
    var listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
    var instance = client.register(new Service(name()).port(listener.getLocalPort()));
    client.lookup(name()).await(1, Duration.ofSeconds(40));
    var answer = new FutureTask<>(() -> send(request).body());
    new Thread(answer).start();
    try (var connection = listener.accept()) {
      listener.close();
      register(0);
      instance.close();
      Thread.sleep(1500); // The second probe is after one second.
      connection
          .getOutputStream()
          .write("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nslow".getBytes());
      LibraryTest.expect("slow", answer.get());
    }
    LibraryTest.expect(0, arrivals.get());
  }

  private void aLostHostEndsTheAttempt() throws Exception {
    var request = service(0, OK, OK).DELETE();
    try (var listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        var first = new Socket();
        var second = new Socket()) {
      var instance = client.register(new Service(name()).port(listener.getLocalPort()));
      client.lookup(name()).await(1, Duration.ofSeconds(40));
      var answer = new FutureTask<>(() -> send(request).body() + " " + Thread.interrupted());
      new Thread(answer).start();
      try (var connection = listener.accept()) {
        connection.getInputStream().read();
        // With a full backlog, Linux answers no further connection.
        first.connect(listener.getLocalSocketAddress());
        second.connect(listener.getLocalSocketAddress());
        register(0);
        instance.close();
        LibraryTest.expect("ok false", answer.get());
      }
    }
  }

  private void cancellationClosesTheConnection() throws Exception {
    var held = new CompletableFuture<HttpExchange>();
    var request = service(2, held::complete, OK);
    if (isAsync) {
      var derived =
          http.sendAsync(request.build(), BodyHandlers.ofString()).thenApply(HttpResponse::body);
      held.get();
      derived.cancel(true);
    } else {
      held.thenRun(Thread.currentThread()::interrupt);
      LibraryTest.expectFailure(InterruptedException.class, () -> send(request));
    }
    LibraryTest.expectFailure(
        IOException.class,
        () -> {
          held.get().sendResponseHeaders(200, 0);
          for (int count = 0; count < 4000; count++) {
            held.get().getResponseBody().write(new byte[8192]);
            Thread.sleep(10);
          }
          return null;
        });
    LibraryTest.expect(1, arrivals.get());
  }

  private void httpsIsRefused() {
    var request = service(1, OK, OK).uri(URI.create("https://" + name()));
    var failure = LibraryTest.expectFailure(IOException.class, () -> send(request));
    LibraryTest.expect(true, failure.getMessage().contains("with https"));
  }

  /** A new service whose instances share the server. */
  private HttpRequest.Builder service(int count, HttpHandler first, HttpHandler later) {
    serviceCount++;
    arrivals.set(0);
    instances.clear();
    server.createContext(
        "/" + name() + "/",
        exchange -> {
          exchange.getRequestBody().readAllBytes();
          (arrivals.getAndIncrement() == 0 ? first : later).handle(exchange);
        });
    for (int index = 0; index < count; index++) register(index);
    LibraryTest.expect(true, client.lookup(name()).await(count, Duration.ofSeconds(40)));
    return HttpRequest.newBuilder(URI.create("http://" + name() + "/" + name() + "/"))
        .timeout(Duration.ofSeconds(40));
  }

  private void register(int index) {
    var service = new Service(name()).id(name() + "-" + index).port(server.getAddress().getPort());
    instances.add(client.register(service));
  }

  private String name() {
    return (isAsync ? "async-" : "blocking-") + serviceCount;
  }

  private HttpResponse<String> send(HttpRequest.Builder request) throws Exception {
    return send(request, BodyHandlers.ofString());
  }

  private <T> HttpResponse<T> send(HttpRequest.Builder request, HttpResponse.BodyHandler<T> handler)
      throws Exception {
    return isAsync
        ? http.sendAsync(request.build(), handler).get()
        : http.send(request.build(), handler);
  }

  private static HttpHandler redirect(int status, Object target) {
    return exchange -> {
      exchange.getResponseHeaders().add("Location", target.toString());
      exchange.getResponseHeaders().add("Set-Cookie", "a=b; Path=/");
      exchange.sendResponseHeaders(status, -1);
      exchange.close();
    };
  }

  private static void beginAnswer(HttpExchange exchange) throws IOException {
    exchange.sendResponseHeaders(200, 2);
    exchange.getResponseBody().write('x');
    exchange.getResponseBody().flush();
  }

  private static void answer(HttpExchange exchange, String text) throws IOException {
    exchange.sendResponseHeaders(200, text.length());
    exchange.getResponseBody().write(text.getBytes());
    exchange.close();
  }
}
