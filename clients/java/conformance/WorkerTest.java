import grapevine.Client;
import grapevine.Options;
import grapevine.Worker;
import grapevine.testing.Group;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;

/** What jobs can do to their thread and their client. */
final class WorkerTest {
  private static final long LONG_SECONDS = 40;

  private record Counts(int workers, int done, int failed) {}

  private static final class Unprintable extends Exception {
    private static final long serialVersionUID = 1;

    @Override
    public String getMessage() {
      throw new IllegalStateException("asked to fail");
    }
  }

  static void run() throws Exception {
    try (var group = new Group(1)) {
      var options = new Options().state(group.state(0));
      anErrorFailsAJobAndAnInterruptionLosesNoResult(group.client(0));
      anyErrorReachesTheListOfJobs(group.client(0));
      aJobCanCloseAndStillPublish("worker", group.client(0), options);
      aJobCanCloseAndStillPublish("client", group.client(0), options);
      closingWithoutTheDaemonReportsUndeliveredResults(group);
    }
  }

  private static void anErrorFailsAJobAndAnInterruptionLosesNoResult(Client client)
      throws Exception {
    var repeated = new CompletableFuture<Void>();
    Worker.Task task =
        job -> {
          Thread.currentThread().interrupt();
          if (job.attempt() == 1) throw new AssertionError("asked to fail");
          repeated.complete(null);
        };
    Worker worker = client.work("error", "error", task);
    client.publish("error", "");
    repeated.get(LONG_SECONDS, TimeUnit.SECONDS);
    worker.close();
    LibraryTest.expect(new Counts(0, 1, 1), countsOf(client, "error"));
  }

  private static void anyErrorReachesTheListOfJobs(Client client) throws Exception {
    Map<String, Exception> errors =
        Map.of(
            "surrogate", new Exception("a\ud800b"),
            "long", new Exception("\u00e9".repeat(1000)),
            "unprintable", new Unprintable());
    errors.keySet().forEach(payload -> client.publish("thrown", payload));
    var begun = new CountDownLatch(errors.size());
    Worker.Task task =
        job -> {
          if (job.attempt() == 1) begun.countDown();
          throw errors.get(job.text());
        };
    Worker worker = client.work("thrown", "thrown", task);
    LibraryTest.expect(true, begun.await(LONG_SECONDS, TimeUnit.SECONDS));
    worker.close();
    var found = new HashMap<String, String>();
    var jobs = client.request("GET", "groups/thrown/jobs", null).each("jobs");
    jobs.forEach(job -> found.put(job.text("payload"), job.get("failure").text("error")));
    var wanted =
        Map.of(
            "surrogate", "java.lang.Exception: a?b",
            "long", "java.lang.Exception: " + "\u00e9".repeat(245),
            "unprintable", "java.lang.RuntimeException: an unprintable WorkerTest$Unprintable");
    LibraryTest.expect(wanted, found);
  }

  private static void aJobCanCloseAndStillPublish(String what, Client observer, Options options)
      throws Exception {
    try (var client = new Client(options)) {
      var closed = new CompletableFuture<AutoCloseable>();
      Worker.Task task =
          job -> {
            closed.get().close();
            client.publish("other", "");
          };
      Worker worker = client.work(what, what, task);
      observer.publish(what, "");
      observer.publish(what, "");
      closed.complete(what.equals("client") ? client : worker);
      CompletableFuture.runAsync(worker::awaitEnd).get(LONG_SECONDS, TimeUnit.SECONDS);
      LibraryTest.expect(new Counts(0, 1, 0), countsOf(observer, what));
    }
  }

  private static void closingWithoutTheDaemonReportsUndeliveredResults(Group group)
      throws Exception {
    var killed = new CompletableFuture<Void>();
    var reported = new CompletableFuture<Void>();
    var log = Logger.getLogger("grapevine");
    log.setFilter(
        record -> record.getMessage().contains("may run again") && reported.complete(null));
    var options = new Options().state(group.state(0)).timeout(Duration.ofSeconds(1));
    try (var client = new Client(options)) {
      group.client(0).publish("kill", "");
      client.work(
          "kill",
          "kill",
          job -> {
            group.kill(0);
            killed.complete(null);
          });
      killed.get(LONG_SECONDS, TimeUnit.SECONDS);
    }
    reported.get(LONG_SECONDS, TimeUnit.SECONDS);
    log.setFilter(null);
  }

  private static Counts countsOf(Client client, String name) {
    var groups = client.request("GET", "groups", null).each("groups");
    return groups
        .filter(each -> each.text("name").equals(name))
        .findAny()
        .orElseThrow()
        .as(Counts.class);
  }
}
