package grapevine;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** The settings of a worker. All are optional. */
public final class WorkOptions {
  final Map<String, Object> fields = new HashMap<>();

  /** How many jobs run at once. Default: 1. */
  public WorkOptions concurrency(int count) {
    if (count < 1) {
      throw new IllegalArgumentException("the concurrency is " + count + "; use 1 or more");
    }
    fields.put("slots", count);
    return this;
  }

  /** A job that runs longer goes to another worker, and is not interrupted. Default: no limit. */
  public WorkOptions timeout(Duration timeout) {
    fields.put("timeout_ms", timeout.toMillis());
    return this;
  }
}
