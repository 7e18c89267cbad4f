package grapevine;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/** An instance that is listed until it is closed, or this process ends. */
public final class Registration extends Part {
  // The daemon refuses a longer wait.
  private static final Duration CONFIRM_TIME_MAX = Duration.ofMinutes(2);
  // Lookups learn of a change within half of this.
  private static final Duration UNCONFIRMED_TIME = Duration.ofSeconds(1);
  private final String serviceName;
  private boolean isAskedToEnd;
  private boolean isRemoved;

  Registration(Session session, Service service) {
    super(session, "registrations", service.fields);
    serviceName = (String) service.fields.get("name");
  }

  /** Sets its health until the next report. */
  public void report(Health status, String output) {
    synchronized (lock) {
      if (error != null) throw error;
      wanted.putAll(Map.of("status", status.text(), "output", output));
      attachedTo = "";
    }
    session.put(this, session.limit());
  }

  /** True when an operator asks the instance to end, or deregisters it; false when it is closed. */
  public boolean awaitDrain() {
    return until(() -> isAskedToEnd, FOREVER);
  }

  /** {@link #drainReaders} with a timeout of 30 seconds. */
  public DrainResult drain() {
    return drainReaders(Duration.ofSeconds(30));
  }

  /**
   * Leaves all lists, then waits until the readers of the service have the new list. It waits at
   * most for the timeout, or two minutes if that is less. That includes the wait for a daemon that
   * restarts. If the daemon refuses to confirm, it logs the reason and waits one second.
   */
  public DrainResult drainReaders(Duration timeout) {
    var limit = TimeLimit.after(timeout).atMost(CONFIRM_TIME_MAX);
    try {
      session.withdraw(this, limit);
      return confirm(limit);
    } catch (Unavailable | Refused | Closed failure) {
      Session.warn("the drain cannot be confirmed: " + failure.getMessage());
      limit.atMost(UNCONFIRMED_TIME).sleep();
      return new DrainResult(false, List.of());
    }
  }

  /**
   * Leaves all lists, then waits for a fixed time and asks nobody. Leaving may take the same time,
   * or two seconds if that is more.
   */
  public void drain(Duration wait) {
    var limit = TimeLimit.after(Collections.max(List.of(wait, Session.ANSWER_TIME)));
    try {
      session.withdraw(this, limit);
    } catch (Unavailable | Closed failure) {
      Session.warn("the drain cannot be confirmed: " + failure.getMessage());
      if (limit.isOver()) return;
    }
    TimeLimit.after(wait).sleep();
  }

  private DrainResult confirm(TimeLimit limit) {
    String path = "services/" + Http.escape(serviceName) + "/confirm";
    for (int failures = 0; !session.http.isClosed; failures++) {
      var body = Map.of("drain", true, "wait_ms", limit.left().plusNanos(999_999).toMillis());
      try {
        return session
            .http
            .once("POST", path, body, limit.plus(Session.ANSWER_TIME))
            .as(DrainResult.class);
      } catch (Unavailable | Refused failure) {
        if (failure instanceof Refused refused && refused.status != 503) throw failure;
        if (failure instanceof Unavailable unavailable && unavailable.isInDoubt) throw failure;
        session.http.reset();
        limit.atMost(Duration.ofMillis(Http.pauseMs(failures))).sleep();
        if (limit.isOver()) throw failure;
      }
    }
    throw new Closed();
  }

  @Override
  Map<String, Object> body() {
    return isRemoved ? null : super.body();
  }

  @Override
  void take(Json item) {
    isRemoved |= item.text("type").equals("removed");
    isAskedToEnd |= isRemoved || item.text("type").equals("drain");
  }
}
