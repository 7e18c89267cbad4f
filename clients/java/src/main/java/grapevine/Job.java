package grapevine;

import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * An event that one worker of a group gets. The attempt is 1 at first. Above 1, the job may have
 * begun before.
 */
public record Job(Item.Event event, int attempt) implements Payload {
  // A third component would break the record patterns of applications. Two deliveries are never
  // equal, because each has its own array with the payload.
  private static final Map<Job, TimeLimit> TIMEOUTS =
      Collections.synchronizedMap(new WeakHashMap<>());

  @Override
  public byte[] payload() {
    return event.payload();
  }

  /** Whether the worker's timeout has passed, so that another worker may get this job. */
  public boolean isOverdue() {
    TimeLimit timeout = TIMEOUTS.get(this);
    return timeout != null && timeout.isOver();
  }

  void becomeOverdueAt(TimeLimit timeout) {
    TIMEOUTS.put(this, timeout);
  }
}
