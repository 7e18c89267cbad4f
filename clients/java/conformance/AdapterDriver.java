import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.Client;
import grapevine.Json;
import grapevine.ServiceHttpClient;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Obeys the lines of the tests of adapters. It uses both send and sendAsync. */
public final class AdapterDriver {
  // On a busy machine the default executor starts hundreds of threads, and never catches up.
  private final HttpClient plain =
      HttpClient.newBuilder()
          .executor(Executors.newFixedThreadPool(2))
          .followRedirects(HttpClient.Redirect.NORMAL)
          .build();
  private final HttpClient http = new ServiceHttpClient(new Client(), plain);
  private final ExecutorService callers = Executors.newCachedThreadPool();
  private final Semaphore freeCallers = new Semaphore(8);
  private final List<CompletableFuture<Object>> gets = new ArrayList<>();
  private final List<CompletableFuture<Object>> posts = new ArrayList<>();
  private ScheduledExecutorService timer;
  private int sentCount;

  public static void main(String[] arguments) throws Exception {
    var driver = new AdapterDriver();
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var output = new PrintStream(System.out, true, UTF_8);
    for (String text; (text = input.readLine()) != null; ) {
      output.println(new Json(driver.obey(Json.parse(text))));
    }
    System.exit(0);
  }

  private Object obey(Json line) throws Exception {
    URI url = URI.create(line.text("url"));
    HttpClient client = line.is("is_plain") ? plain : http;
    return switch (line.text("do")) {
      case "send" ->
          sentCount++ % 3 == 0
              ? sendAsync(client, request(url, line)).get()
              : send(client, request(url, line));
      case "start" -> start(url, line.number("rate"));
      case "stop" -> stop();
      case "time" -> time(client, url, line.number("count"));
      default -> throw new IllegalStateException(line.text("do"));
    };
  }

  private static HttpRequest request(URI url, Json line) {
    long timeoutMs = line.number("timeout_ms") == 0 ? 30_000 : line.number("timeout_ms");
    var request = HttpRequest.newBuilder(url).timeout(Duration.ofMillis(timeoutMs));
    if (line.get("headers").value() instanceof Map<?, ?> headers) {
      headers.forEach((name, value) -> request.header(name.toString(), value.toString()));
    }
    if (line.text("method").equals("GET")) return request.build();
    return request.method(line.text("method"), BodyPublishers.ofString(line.text("body"))).build();
  }

  private static Object send(HttpClient client, HttpRequest request) {
    try {
      return describe(client.send(request, BodyHandlers.ofString()), null);
    } catch (IOException | InterruptedException failure) {
      return describe(null, failure);
    }
  }

  private static CompletableFuture<Object> sendAsync(HttpClient client, HttpRequest request) {
    return client.sendAsync(request, BodyHandlers.ofString()).handle(AdapterDriver::describe);
  }

  private static Object describe(HttpResponse<String> response, Throwable failure) {
    if (failure != null) return "error: " + failure;
    return Map.of("status", response.statusCode(), "body", response.body());
  }

  private Object start(URI url, long rate) {
    gets.clear();
    posts.clear();
    timer = Executors.newSingleThreadScheduledExecutor();
    timer.scheduleAtFixedRate(() -> begin(url), 0, 1_000_000_000 / rate, TimeUnit.NANOSECONDS);
    return null;
  }

  private void begin(URI url) {
    int number = gets.size() + posts.size();
    boolean isPost = number % 10 == 9;
    var request = HttpRequest.newBuilder(url).timeout(Duration.ofSeconds(10));
    if (isPost) request.POST(BodyPublishers.ofString(UUID.randomUUID().toString()));
    CompletableFuture<Object> answer;
    if (number % 3 != 0 && freeCallers.tryAcquire()) {
      answer = CompletableFuture.supplyAsync(() -> send(http, request.build()), callers);
      answer.thenRun(freeCallers::release);
    } else {
      answer = sendAsync(http, request.build());
    }
    (isPost ? posts : gets).add(answer);
  }

  private Object stop() throws InterruptedException {
    timer.shutdown();
    timer.awaitTermination(1, TimeUnit.HOURS);
    var errors = failures(gets);
    return Map.of(
        "gets",
        gets.size(),
        "failed_gets",
        errors.size(),
        "posts",
        posts.size(),
        "failed_posts",
        failures(posts).size(),
        "errors",
        errors.stream().limit(5).toList());
  }

  private static List<String> failures(List<CompletableFuture<Object>> answers) {
    return answers.stream()
        .map(CompletableFuture::join)
        .filter(answer -> new Json(answer).number("status") != 200)
        .map(Object::toString)
        .toList();
  }

  private static double time(HttpClient client, URI url, long count) throws Exception {
    long begun = System.nanoTime();
    for (long done = 0; done < count; done++) {
      var response = client.send(HttpRequest.newBuilder(url).build(), BodyHandlers.ofString());
      if (response.statusCode() != 200) throw new IllegalStateException(response.toString());
    }
    return (System.nanoTime() - begun) / 1e9;
  }
}
