package grapevine;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** What the stream of a client carries: a subscription, lookup, registration, handler or worker. */
public abstract class Part implements AutoCloseable {
  static final Duration FOREVER = Duration.ofDays(36_500);
  final Session session;
  final String route;
  final String name;
  final Object lock; // Guards the state of a part.
  final Map<String, Object> wanted;
  volatile String attachedTo = ""; // The id of the session in which the daemon has it.
  volatile GrapevineException error;
  // Only the session changes the following fields.
  volatile String acceptedIn =
      ""; // Unlike attachedTo, this stays when the part has to be put again.
  volatile boolean mayPut = true;
  volatile boolean isLeaving;
  volatile boolean isDeleted;
  int callerCount; // A refusal is logged if no caller waits for it.

  Part(Session session, String route, Map<String, Object> wanted) {
    this.session = session;
    this.route = route;
    this.name = String.valueOf(session.partCount.incrementAndGet());
    this.wanted = new HashMap<>(wanted);
    lock = new Object();
  }

  /** A handle of a shared part. The session does not know it. */
  Part(Part shared) {
    session = shared.session;
    route = shared.route;
    name = shared.name;
    wanted = shared.wanted;
    lock = shared.lock;
  }

  @Override
  public void close() {
    session.remove(this);
    session.awaitDeletions(session.limit());
  }

  /** Null: do not put it now. */
  Map<String, Object> body() {
    return new HashMap<>(wanted);
  }

  /** Follows each PUT. The answer is empty if that has failed. */
  void answered(Json answer) {}

  void take(Json item) {}

  void silenceEnded() {}

  /** There is no stream. The status is that of the daemon's answer, or 0 without one. */
  void streamFailed(int status) {}

  /** Whether its caller need not wait for the daemon. */
  boolean isUsable() {
    return false;
  }

  void end(GrapevineException reason) {
    synchronized (lock) {
      if (error == null) error = reason;
      lock.notifyAll();
    }
  }

  /** False after the timeout, or when it is closed. Throws a refusal. */
  boolean until(BooleanSupplier isDone, Duration timeout) {
    boolean isInTime =
        Session.await(lock, () -> error != null || isDone.getAsBoolean(), TimeLimit.after(timeout));
    if (error instanceof Refused) throw error;
    return isInTime && error == null;
  }
}
