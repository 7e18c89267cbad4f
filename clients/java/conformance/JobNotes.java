import static java.nio.charset.StandardCharsets.ISO_8859_1;

import grapevine.Job;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** Runs and notes the jobs that the driver gets in one group. */
final class JobNotes {
  private final List<String> begun = new ArrayList<>();
  private final Set<String> overdue = new ConcurrentSkipListSet<>();
  private int running;
  private int peak;

  void run(Job job, Path gates) throws Exception {
    String payload = new String(job.payload(), ISO_8859_1);
    synchronized (this) {
      begun.add(payload + " " + job.attempt());
      peak = Math.max(peak, ++running);
    }
    try {
      if (job.attempt() > 1) return;
      if (payload.startsWith("fail")) throw new IllegalStateException("asked to " + payload);
      if (payload.equals("block")) {
        // A long pause of the garbage collector also stops all threads.
        String pause = "kill -STOP $PPID; sleep 47; kill -CONT $PPID; sleep 1";
        new ProcessBuilder("sh", "-c", pause).start().waitFor();
      }
      while (payload.startsWith("hold") && !Files.exists(gates.resolve(payload))) {
        if (job.isOverdue()) overdue.add(payload);
        Thread.sleep(10);
      }
    } finally {
      synchronized (this) {
        running--;
      }
    }
  }

  Future<?> start(Job job, Path gates) {
    var future =
        new FutureTask<Void>(
            () -> {
              run(job, gates);
              return null;
            });
    new Thread(future).start();
    return CompletableFuture.completedFuture(future);
  }

  synchronized Map<String, Object> report() {
    var sorted = begun.stream().sorted().toList();
    return Map.of(
        "begun", sorted, "overdue", List.copyOf(overdue), "running", running, "peak", peak);
  }
}
