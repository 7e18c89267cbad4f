package grapevine;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/** Closes a connection when a time is over, because reads of it have no timeout. */
final class Deadline {
  private static final long TICK_MS = 100; // Shorter than usual timeouts; otherwise arbitrary.
  // Enough to read what has arrived during a pause.
  private static final Duration WAKING_TIME = Duration.ofSeconds(1);
  private volatile Thread thread; // Null before the first use.
  private final AtomicReference<Future<?>> tick =
      new AtomicReference<>(CompletableFuture.completedFuture(null));
  private final ScheduledThreadPoolExecutor timers =
      new ScheduledThreadPoolExecutor(1, work -> thread = Session.thread(work));

  interface Io<T> {
    T run() throws IOException;
  }

  Deadline() {
    timers.setRemoveOnCancelPolicy(true);
    timers.setKeepAliveTime(1, TimeUnit.MINUTES);
    timers.allowCoreThreadTimeOut(true);
  }

  /** Ends the thread. Requests that are under way keep it, and their timeouts, until they end. */
  void release() {
    tick.getAndSet(new CompletableFuture<>()).cancel(false); // No tick follows that one.
    timers.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
    if (timers.getQueue().isEmpty()) Session.join(thread);
  }

  /** Cancel the result when it is not needed any more, because it keeps the thread. */
  Future<?> after(Duration time, Runnable action) {
    return timers.schedule(action, time.toNanos(), TimeUnit.NANOSECONDS);
  }

  <T> T within(Duration time, Closeable connection, Io<T> work) throws IOException {
    keepTick();
    var timer = timers.schedule(() -> close(connection), time.toNanos(), TimeUnit.NANOSECONDS);
    try {
      return work.run();
    } catch (IOException failure) {
      boolean isLate = timer.getDelay(TimeUnit.NANOSECONDS) <= 0;
      throw isLate ? new IOException("timed out", failure) : failure;
    } finally {
      timer.cancel(false);
    }
  }

  /** Looks again before it closes: after a pause of the process, the timer can precede the read. */
  <T> T unlessSilentFor(Duration time, Closeable connection, Io<T> read) throws IOException {
    var hasEnded = new AtomicBoolean();
    Runnable closeIfSilent =
        () -> {
          if (!hasEnded.get()) close(connection);
        };
    try {
      return within(time, () -> after(WAKING_TIME, closeIfSilent), read);
    } finally {
      hasEnded.set(true);
    }
  }

  /**
   * The executor wakes its thread for each timer that becomes its earliest one. An empty timer
   * before those of the requests reduces that to once for each tick.
   */
  private void keepTick() {
    Future<?> last = tick.get();
    if (!last.isDone()) return;
    Future<?> next = after(Duration.ofMillis(TICK_MS), () -> {});
    if (!tick.compareAndSet(last, next)) next.cancel(false);
  }

  static void close(Closeable connection) {
    try {
      connection.close();
    } catch (IOException failure) {
      BackgroundLog.warn("cannot close a connection: " + failure);
    }
  }
}
