import com.sun.net.httpserver.HttpServer;
import grapevine.Client;
import grapevine.GrapevineException.NotPublished;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import grapevine.Item;
import grapevine.Options;
import grapevine.Publisher;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import java.util.stream.Stream;

/** The limits of publishing, and the outcome of each of many calls. */
final class PublishingTest {
  private static final Duration LONG = Duration.ofMinutes(2);
  private static final byte[] EMPTY = {};

  static void run(Path state) throws Exception {
    eachCallHasItsOwnOutcome(state);
    callsAndPublishersAreLimited(state);
    theLastRangeCoversFailuresAboveTheLimit(state);
    theBufferHoldsOneMebibyte();
    theLogCanPublishMoreThanTheBufferDuringAnOutage(state);
  }

  private static void theLogCanPublishMoreThanTheBufferDuringAnOutage(Path state) throws Exception {
    var options = new Options().state(state.resolve("none")).timeout(Duration.ofMillis(50));
    var client = new Client(options);
    var publisher = client.publisher();
    var published = new CompletableFuture<Void>();
    var log = Logger.getLogger("grapevine");
    log.setFilter(
        record -> {
          log.setFilter(null);
          for (int count = 0; count < 3; count++) publisher.publish("logs", new byte[1 << 20]);
          return published.complete(null);
        });
    publisher.publish("logs", EMPTY);
    published.get(LONG.toSeconds(), TimeUnit.SECONDS);
    client.close();
  }

  private static void eachCallHasItsOwnOutcome(Path state) throws Exception {
    Path link = state.resolve("later");
    try (var reader = new Client(new Options().state(state));
        var client = new Client(new Options().state(link).timeout(LONG))) {
      var events = reader.subscribe("own");
      var ids = Stream.generate(() -> client.publishAsync("own", EMPTY)).limit(10_300).toList();
      client.publishAsync("own", EMPTY).cancel(false);
      var late = client.withTimeout(Duration.ofMillis(1)).publishAsync("own", EMPTY);
      var wrong = client.publishAsync("a b", EMPTY);
      var last = client.publishAsync("own", EMPTY);
      var timeout = (Unavailable) LibraryTest.expectFailure(Unavailable.class, late::get);
      LibraryTest.expect(false, timeout.wasSent);
      Files.createSymbolicLink(link, state);
      LibraryTest.expectFailure(Refused.class, wrong::get);
      for (var id : Stream.concat(ids.stream(), Stream.of(last)).toList()) {
        LibraryTest.expect(id.get(), ((Item.Event) events.next(LONG).orElseThrow()).id());
      }
    }
    Files.delete(link);
  }

  private static void callsAndPublishersAreLimited(Path state) {
    try (var client = new Client(new Options().state(state.resolve("none")).timeout(LONG))) {
      var calls = Stream.generate(() -> client.publishAsync("t", EMPTY)).limit(65_537).toList();
      var ended = calls.stream().filter(CompletableFuture::isCompletedExceptionally).toList();
      LibraryTest.expect(List.of(calls.get(65_536)), ended);
      var open = Stream.generate(client::publisher).limit(256).toList();
      LibraryTest.expectFailure(IllegalStateException.class, client::publisher);
      open.get(0).close();
      client.publisher();
    }
  }

  private static void theLastRangeCoversFailuresAboveTheLimit(Path state) {
    try (var client = new Client(new Options().state(state))) {
      var publisher = client.publisher();
      for (int number = 0; number < 2 * 1025; number++) {
        publisher.publish(number % 2 == 0 ? "a b" : "a", EMPTY);
      }
      var ranges = failuresOf(publisher);
      LibraryTest.expect(
          List.of("2044-2044 false", "2046-2048 true"), ranges.subList(1022, ranges.size()));
    }
  }

  private static void theBufferHoldsOneMebibyte() throws Exception {
    var arrived = new CompletableFuture<Void>();
    var mayRefuse = new CompletableFuture<Void>();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.getRequestBody().readAllBytes();
          arrived.complete(null);
          mayRefuse.join();
          exchange.sendResponseHeaders(404, -1);
          exchange.close();
        });
    server.start();
    var options = new Options().url("http://127.0.0.1:" + server.getAddress().getPort());
    try (var client = new Client(options.overlay("test").timeout(LONG))) {
      var publisher = client.publisher();
      byte[] large = new byte[(1 << 20) - 12]; // An entry has 6 bytes beside its payload.
      publisher.publish("t", EMPTY);
      arrived.get(LONG.toMillis(), TimeUnit.MILLISECONDS);
      LibraryTest.expect(true, publisher.tryPublish("t", large));
      LibraryTest.expect(false, publisher.tryPublish("t", new byte[1]));
      LibraryTest.expect(true, publisher.tryPublish("t", EMPTY));
      mayRefuse.complete(null);
      LibraryTest.expect(List.of("0-2 false"), failuresOf(publisher));
    } finally {
      mayRefuse.complete(null);
      server.stop(0);
    }
  }

  private static List<String> failuresOf(Publisher publisher) {
    Runnable close = publisher::close;
    var thrown =
        (NotPublished) LibraryTest.expectFailure(NotPublished.class, Executors.callable(close));
    return thrown.failures().stream()
        .map(it -> it.first() + "-" + it.last() + " " + it.wasSent())
        .toList();
  }
}
