package grapevine;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Closes a connection when a time is over, because reads of it have no timeout. */
final class Deadline {
  private static final ScheduledThreadPoolExecutor TIMER =
      new ScheduledThreadPoolExecutor(1, Session::thread);

  static {
    TIMER.setRemoveOnCancelPolicy(true);
  }

  interface Io<T> {
    T run() throws IOException;
  }

  private Deadline() {}

  static <T> T within(Duration time, Closeable connection, Io<T> work) throws IOException {
    var timer = TIMER.schedule(() -> close(connection), time.toMillis(), TimeUnit.MILLISECONDS);
    try {
      return work.run();
    } catch (IOException failure) {
      boolean isLate = timer.getDelay(TimeUnit.NANOSECONDS) <= 0;
      throw isLate ? new IOException("timed out", failure) : failure;
    } finally {
      timer.cancel(false);
    }
  }

  static void close(Closeable connection) {
    try {
      connection.close();
    } catch (IOException failure) {
      Session.warn("cannot close a connection: " + failure);
    }
  }
}
