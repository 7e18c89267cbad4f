package grapevine;

import java.time.Duration;
import java.util.Map;

/** An instance that is listed until it is closed, or this process ends. */
public final class Registration extends Part {
  private boolean isAskedToEnd;
  private boolean isRemoved;

  Registration(Session session, Service service) {
    super(session, "registrations", service.fields);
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

  /** True when an operator drains or deregisters the instance; false when it is closed. */
  public boolean awaitDrain() {
    return until(() -> isAskedToEnd, FOREVER);
  }

  /** Leaves all lists, then waits for the requests that are on their way. */
  public void drain(Duration wait) {
    close();
    Http.sleep(wait.toMillis());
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
