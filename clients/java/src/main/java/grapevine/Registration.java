package grapevine;

import grapevine.GrapevineException.Unavailable;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** An instance that is listed until it is closed, or this process ends. */
public final class Registration extends Part {
  private static final long CONFIRM_MS_MAX = 120_000; // The daemon refuses a longer wait.
  private static final long UNCONFIRMED_MS = 1000; // Lookups learn of a change within half of this.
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
    session.attach(this);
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
   * most for the timeout, or two minutes if that is less. If the daemon cannot confirm, it logs the
   * reason and waits one second.
   */
  public DrainResult drainReaders(Duration timeout) {
    try {
      if (!session.removeAtDaemon(this))
        throw new Unavailable("there is no connection to the daemon");
      long waitMs = Math.min(timeout.toMillis(), CONFIRM_MS_MAX);
      String path = "services/" + Http.escape(serviceName) + "/confirm";
      var body = Map.of("drain", true, "wait_ms", waitMs);
      return session.http.once("POST", path, body, Duration.ofMillis(waitMs)).as(DrainResult.class);
    } catch (GrapevineException failure) {
      Session.warn("the drain cannot be confirmed: " + failure.getMessage());
      Http.sleep(UNCONFIRMED_MS);
      return new DrainResult(false, List.of());
    }
  }

  /** Leaves all lists, then waits for a fixed time and asks nobody. */
  public void drain(Duration wait) {
    close();
    Http.sleep(wait.toMillis());
  }

  void markRemoved() {
    synchronized (lock) {
      isRemoved = true;
    }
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
