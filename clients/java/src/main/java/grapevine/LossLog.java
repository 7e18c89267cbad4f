package grapevine;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Future;

/** Reports the gaps of one subscription, with a limit on the rate of its lines. */
final class LossLog {
  // All libraries have this value: see "Losses" in clients/conformance/README.md.
  private static final Duration LINE_INTERVAL = Duration.ofSeconds(10);
  private final Deadline timers;
  private final String topics;
  private long count; // Lost events that no line has reported yet.
  private TimeLimit nextLine = TimeLimit.after(Duration.ZERO);
  private Future<?> timer; // Null unless a line is delayed.

  LossLog(Deadline timers, List<String> topics) {
    this.timers = timers;
    this.topics = topics.isEmpty() ? ">" : String.join(", ", topics);
  }

  synchronized void add(Item.Gap gap) {
    count += gap.last() - gap.first() + 1;
    if (timer != null) return;
    if (nextLine.isOver()) flush();
    else timer = timers.after(nextLine.left(), this::flush);
  }

  synchronized void flush() {
    if (timer != null) timer.cancel(false);
    timer = null;
    if (count == 0) return;
    BackgroundLog.warn(
        "the subscription to '%s' has lost %s event(s), counted over all topics: "
                .formatted(topics, count)
            + "the program has read too slowly, or a daemon was stopped or cut off; "
            + "read faster or raise retention_bytes, and read the present state again");
    count = 0;
    nextLine = TimeLimit.after(LINE_INTERVAL);
  }
}
