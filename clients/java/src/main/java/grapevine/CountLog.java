package grapevine;

import java.time.Duration;
import java.util.concurrent.Future;
import java.util.function.LongFunction;

/** Reports how often something has happened, with a limit on the rate of its lines. */
final class CountLog {
  // All libraries have this value: see "Losses" in clients/conformance/README.md.
  private static final Duration LINE_INTERVAL = Duration.ofSeconds(10);
  private final Deadline timers;
  private final LongFunction<String> line;
  private long count; // What no line has reported yet.
  private TimeLimit nextLine = TimeLimit.after(Duration.ZERO);
  private Future<?> timer; // Null unless a line is delayed.

  CountLog(Deadline timers, LongFunction<String> line) {
    this.timers = timers;
    this.line = line;
  }

  synchronized void add(long more) {
    count += more;
    if (timer != null) return;
    if (nextLine.isOver()) flush();
    else timer = timers.after(nextLine.left(), this::flush);
  }

  synchronized void flush() {
    if (timer != null) timer.cancel(false);
    timer = null;
    if (count == 0) return;
    BackgroundLog.warn(line.apply(count));
    count = 0;
    nextLine = TimeLimit.after(LINE_INTERVAL);
  }
}
