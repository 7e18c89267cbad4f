package grapevine;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;

/** Logs each error of a worker's jobs once, and counts its repetitions. */
final class FailureLog {
  // All libraries have these values: see "Failed jobs" in clients/conformance/README.md.
  private static final int KNOWN_MAX = 1024; // At the limit, all errors count as new again.
  private static final Duration KNOWN_TIME = Duration.ofMinutes(10);
  final CountLog repetitions;
  private final String group;
  private final Set<Key> known = new HashSet<>();
  private TimeLimit knownUntil = TimeLimit.after(Duration.ZERO);
  private volatile String lastRepeated = "";

  /** A logged stack, with the text 0, or a stack with its text. */
  private record Key(int stackHash, int textHash) {}

  FailureLog(Deadline timers, String group) {
    this.group = group;
    String line = "jobs of '%s' have failed %s more time(s) with known errors, last %s";
    repetitions = new CountLog(timers, count -> line.formatted(group, count, lastRepeated));
  }

  /** Returns the failure, or a substitute with its class and stack if printing it throws. */
  static Throwable printable(Throwable failure) {
    try {
      describe(failure);
      return failure;
    } catch (Throwable unprintable) {
      var substitute = new RuntimeException("an unprintable " + failure.getClass().getName());
      substitute.setStackTrace(failure.getStackTrace());
      return substitute;
    }
  }

  /** The type, the message and the direct cause. */
  static String describe(Throwable failure) {
    Throwable cause = failure.getCause();
    return failure + (cause == null ? "" : " (caused by " + cause + ")");
  }

  void add(Job job, Throwable failure) {
    String text = describe(failure);
    int stackHash = failure.getClass().hashCode() ^ Arrays.hashCode(failure.getStackTrace());
    boolean isStackNew;
    boolean isNew;
    synchronized (this) {
      if (known.size() >= KNOWN_MAX || knownUntil.isOver()) {
        known.clear();
        knownUntil = TimeLimit.after(KNOWN_TIME);
      }
      isNew = known.add(new Key(stackHash, text.hashCode()));
      isStackNew = known.add(new Key(stackHash, 0));
    }
    String id = job.event().id();
    if (isNew) {
      String line = "the job %s of the group '%s' failed in attempt %d: %s";
      Session.warn(line.formatted(id, group, job.attempt(), text), isStackNew ? failure : null);
    } else {
      lastRepeated = id + ": " + text;
      repetitions.add(1);
    }
  }
}
