package grapevine;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** What the stream of a client carries: a subscription, lookup, registration or handler. */
public abstract class Part implements AutoCloseable {
  static final Duration FOREVER = Duration.ofDays(36_500);
  final Session session;
  final String route;
  final String name;
  final Object lock = new Object(); // Guards the state of a part.
  final Map<String, Object> wanted;
  volatile String attachedTo = ""; // The id of the session in which the daemon has it.
  volatile GrapevineException error;

  Part(Session session, String route, Map<String, Object> wanted) {
    this.session = session;
    this.route = route;
    this.name = String.valueOf(session.partCount.incrementAndGet());
    this.wanted = new HashMap<>(wanted);
  }

  @Override
  public void close() {
    session.remove(this);
  }

  /** Null: do not put it now. */
  Map<String, Object> body() {
    return new HashMap<>(wanted);
  }

  void accepted(Json answer) {}

  abstract void take(Json item);

  void end(GrapevineException reason) {
    synchronized (lock) {
      if (error == null) error = reason;
      lock.notifyAll();
    }
  }

  /** False after the timeout, or when it is closed. Throws a refusal. */
  boolean until(BooleanSupplier isDone, Duration timeout) {
    boolean isInTime = Session.await(lock, () -> error != null || isDone.getAsBoolean(), timeout);
    if (error instanceof Refused) throw error;
    return isInTime && error == null;
  }
}
