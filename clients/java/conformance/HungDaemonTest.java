import grapevine.Client;
import grapevine.GrapevineException;
import grapevine.Health;
import grapevine.Lookup.Repeat;
import grapevine.Options;
import grapevine.Service;
import grapevine.testing.Group;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Timeouts and interruptions end each call while the daemon is stopped, and the stream stays. */
final class HungDaemonTest {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration SHORT = Duration.ofMillis(20);
  // Less than the 45 seconds after which the stream would end, and with it every wait.
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  static void run(Group group) throws Exception {
    var options = new Options().state(group.state(0)).timeout(HOUR);
    try (var client = new Client(options)) {
      var other = new Client(options);
      other.register(new Service("hung").port(1));
      var closed = client.register(new Service("hung").port(2));
      var drained = client.register(new Service("hung").port(3));
      var stays = client.register(new Service("hung").port(4));
      var events = client.subscribe("t");
      var lookup = client.lookup("hung");
      lookup.await(4, PATIENCE);
      long daemon = ProcessHandle.current().children().findFirst().orElseThrow().pid();
      try {
        stop(daemon);
        callsOf(client).forEach(HungDaemonTest::expectInterruptible);
        for (Runnable call : callsOf(client.withTimeout(SHORT))) {
          CompletableFuture.runAsync(() -> attempt(call))
              .get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        }
        var unknown = client.withTimeout(SHORT).lookup("unknown");
        List.<Runnable>of(
                closed::close,
                drained::drain,
                () -> drained.drain(HOUR),
                other::close,
                stays::awaitDrain,
                () -> stays.report(Health.PASSING, "well"),
                () -> events.next(HOUR),
                () -> unknown.await(1, HOUR),
                () -> unknown.call(Repeat.UNSENT, instance -> 0))
            .forEach(HungDaemonTest::expectInterruptible);
        var endless = new CompletableFuture<Void>();
        var call = client.lookup("hung").callAsync(Repeat.IDEMPOTENT, SHORT, instance -> endless);
        LibraryTest.expectFailure(TimeoutException.class, call::get);
        LibraryTest.expect(true, endless.handle((value, failure) -> endless.isCancelled()).get());
      } finally {
        signal("CONT", daemon);
      }
      var last = lookup.changes().filter(list -> list.size() <= 1).findFirst().orElseThrow();
      LibraryTest.expect(4, last.get(0).port());
      LibraryTest.expect(0L, client.request("GET", "status/services/hung", null).number("crashed"));
    }
  }

  private static List<Runnable> callsOf(Client client) {
    return List.of(
        () -> client.register(new Service("late")),
        () -> client.subscribe("t"),
        () -> client.lookup("late"),
        () -> client.serve("late", query -> new byte[0]),
        client::ready,
        client::members,
        () -> client.publish("t", "x"),
        () -> client.put("k", "v"),
        () -> client.entries(""),
        () -> client.ask("q", new byte[0], SHORT));
  }

  private static void expectInterruptible(Runnable call) {
    var task =
        new FutureTask<>(
            () -> {
              attempt(call);
              return Thread.interrupted();
            });
    var thread = new Thread(task);
    thread.setDaemon(true);
    thread.start();
    try {
      thread.join(SHORT.toMillis());
      thread.interrupt();
      // The flag is not set if the call has lost it, or has ended without waiting.
      LibraryTest.expect(true, task.get(PATIENCE.toSeconds(), TimeUnit.SECONDS));
    } catch (Exception failure) {
      throw new AssertionError("the call is at " + List.of(thread.getStackTrace()), failure);
    }
  }

  private static void attempt(Runnable call) {
    try {
      call.run();
    } catch (GrapevineException failure) {
      boolean isInterrupted = failure.getCause() instanceof InterruptedException;
      if (!isInterrupted && !(failure instanceof GrapevineException.Unavailable)) throw failure;
    }
  }

  /** Each thread of the daemon runs until it has taken the signal. */
  private static void stop(long daemon) throws Exception {
    signal("STOP", daemon);
    for (var thread : Path.of("/proc/" + daemon + "/task").toFile().listFiles()) {
      while (!Files.readString(thread.toPath().resolve("stat")).contains(") T ")) Thread.sleep(1);
    }
  }

  private static void signal(String name, long daemon) throws Exception {
    LibraryTest.expect(
        0, new ProcessBuilder("sh", "-c", "kill -" + name + " " + daemon).start().waitFor());
  }
}
