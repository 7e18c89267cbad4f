package grapevine;

import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;

/**
 * Logs in order, on a thread of its own. A log handler may publish, and then waits for the locks
 * and threads of the library. So those threads, and code that holds a lock, must log through here.
 */
final class BackgroundLog {
  private static final int MESSAGES_MAX = 1024; // At the limit, further messages are only counted.
  private static final Duration WAIT_MAX = Duration.ofSeconds(2); // A logger can start slowly.
  private static final Queue<String> QUEUE = new ArrayBlockingQueue<>(MESSAGES_MAX);
  private static long droppedCount;
  private static boolean isWriting;
  private static volatile Thread writer;

  private BackgroundLog() {}

  static synchronized void warn(String message) {
    if (!QUEUE.offer(message)) droppedCount++;
    if (isWriting) return;
    Thread started = Session.thread(BackgroundLog::write);
    started.start();
    writer = started;
    isWriting = true;
  }

  /** Precedes a likely end of the program. The wait is short: the caller may block the handler. */
  static void flush() {
    Thread running = writer;
    try {
      if (running != null && running != Thread.currentThread()) running.join(WAIT_MAX.toMillis());
    } catch (InterruptedException interruption) {
      Thread.currentThread().interrupt();
    }
  }

  private static void write() {
    for (String message; (message = next()) != null; ) {
      try {
        Session.warn(message);
      } catch (RuntimeException | Error failure) {
        System.err.println("grapevine: " + message + " (the log handler threw " + failure + ")");
      }
    }
  }

  private static synchronized String next() {
    String message = QUEUE.poll();
    if (droppedCount > 0) QUEUE.add(droppedCount + " more failures were not logged");
    droppedCount = 0;
    isWriting = message != null;
    return message;
  }
}
