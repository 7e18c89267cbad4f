package grapevine;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Runs an action when the JVM ends because main has returned or a signal has arrived. A hook is not
 * told why it runs, so this one reads the stack of the thread that has started the hooks. The
 * status of System.exit is not available, so that does not run the action.
 */
final class ExitHook {
  private static final AtomicBoolean IS_MAIN_WATCHED = new AtomicBoolean();
  private static volatile boolean hasMainFailed;
  private final Thread thread;

  ExitHook(Runnable atCleanStop) {
    if (!IS_MAIN_WATCHED.getAndSet(true)) watchMain();
    thread =
        Session.thread(
            () -> {
              if (isCleanStop()) atCleanStop.run();
            });
    unlessEnding(() -> Runtime.getRuntime().addShutdownHook(thread));
  }

  void cancel() {
    unlessEnding(() -> Runtime.getRuntime().removeShutdownHook(thread));
  }

  /** Whether the shutdown hooks have started. */
  static boolean isEnding() {
    try {
      Runtime.getRuntime().removeShutdownHook(Thread.currentThread()); // Only a hook is removed.
      return false;
    } catch (IllegalStateException ending) {
      return true;
    }
  }

  private static void unlessEnding(Runnable change) {
    try {
      change.run();
    } catch (IllegalStateException ending) {
      // The hooks have started, and the JVM accepts no change of them.
    }
  }

  /** The previous handler still gets the exception; without one, that is the default handler. */
  private static void watchMain() {
    for (Thread each : Thread.getAllStackTraces().keySet()) {
      var previous = each.getUncaughtExceptionHandler();
      if (!each.getName().equals("main") || previous == null) continue;
      each.setUncaughtExceptionHandler(
          (failed, error) -> {
            hasMainFailed = true;
            previous.uncaughtException(failed, error);
          });
    }
  }

  private static boolean isCleanStop() {
    for (StackTraceElement[] stack : Thread.getAllStackTraces().values()) {
      List<String> calls =
          Arrays.stream(stack).map(at -> at.getClassName() + "." + at.getMethodName()).toList();
      if (!calls.contains("java.lang.Shutdown.runHooks")) continue;
      if (calls.contains("java.lang.Runtime.exit")) return false;
      boolean hasLastThreadEnded = calls.contains("java.lang.Shutdown.shutdown");
      return !(hasLastThreadEnded && hasMainFailed);
    }
    // The list omits virtual threads, and only System.exit starts the hooks from one.
    return false;
  }
}
