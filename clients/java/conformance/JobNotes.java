import static java.nio.charset.StandardCharsets.ISO_8859_1;

import grapevine.Job;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs and notes the jobs that the driver gets in one group. */
final class JobNotes {
  private final List<String> begun = new ArrayList<>();
  private int running;
  private int peak;

  void run(Job job, Path gates) throws InterruptedException {
    String payload = new String(job.payload(), ISO_8859_1);
    synchronized (this) {
      begun.add(payload + " " + job.attempt());
      peak = Math.max(peak, ++running);
    }
    try {
      if (job.attempt() > 1) return;
      if (payload.equals("fail")) throw new IllegalStateException("asked to fail");
      while (payload.startsWith("hold") && !Files.exists(gates.resolve(payload))) Thread.sleep(10);
    } finally {
      synchronized (this) {
        running--;
      }
    }
  }

  synchronized Map<String, Object> report() {
    return Map.of("begun", begun.stream().sorted().toList(), "running", running, "peak", peak);
  }
}
