package grapevine;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The parts that need a request, in order and each at most once. A caller waits for its ticket, so
 * later changes do not delay it. The session's lock guards the queue.
 */
final class PartQueue {
  private final Map<Part, Long> waiting = new LinkedHashMap<>();
  private Part running;
  private long runningTicket;
  private long lastTicket;

  long add(Part part) {
    return waiting.computeIfAbsent(part, absent -> ++lastTicket);
  }

  /** False if the request of the part has begun. */
  boolean cancel(Part part) {
    waiting.remove(part);
    return running != part;
  }

  Part begin() {
    running = waiting.keySet().iterator().next();
    runningTicket = waiting.remove(running);
    return running;
  }

  void finish() {
    running = null;
  }

  void clear() {
    waiting.clear();
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  long lastTicket() {
    return lastTicket;
  }

  boolean hasFinished(long ticket) {
    if (running != null) return runningTicket > ticket;
    return waiting.isEmpty() || waiting.values().iterator().next() > ticket;
  }
}
