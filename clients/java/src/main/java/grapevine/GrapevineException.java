package grapevine;

import java.util.List;

/** Base of the errors of this library. After an interruption the thread's flag stays set. */
public class GrapevineException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public GrapevineException(String message, Throwable cause) {
    super(message, cause);
  }

  static GrapevineException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    return new GrapevineException("interrupted", cause);
  }

  /** The daemon has refused a request, which has changed nothing. */
  public static final class Refused extends GrapevineException {
    private static final long serialVersionUID = 1;
    public final int status;
    public final String detail;
    public final String cure;
    public final String field;
    long retryAfterMs;

    Refused(int status, String detail, String cure, String field) {
      super(cure.isEmpty() ? detail : detail + "; " + cure, null);
      this.status = status;
      this.detail = detail;
      this.cure = cure;
      this.field = field;
    }
  }

  /** No daemon has answered. */
  public static final class Unavailable extends GrapevineException {
    private static final long serialVersionUID = 1;

    /** The request may have had its effect. */
    public final boolean wasSent;

    boolean isInDoubt; // The daemon has answered 504: it does not know the outcome itself.

    Unavailable(String message) {
      this(message, null, false);
    }

    Unavailable(String message, Throwable cause, boolean wasSent) {
      super(cause == null ? message : message + ": " + cause, cause);
      this.wasSent = wasSent;
    }
  }

  /** The function of a call throws this if the instance cannot have received the request. */
  public static final class NotSent extends GrapevineException {
    private static final long serialVersionUID = 1;

    public NotSent(Throwable cause) {
      super("the request was not sent" + (cause == null ? "" : ": " + cause), cause);
    }
  }

  /** The function of a call throws this if the request may have had its effect. */
  public static final class NoAnswer extends GrapevineException {
    private static final long serialVersionUID = 1;

    public NoAnswer(Throwable cause) {
      super("the instance has not answered" + (cause == null ? "" : ": " + cause), cause);
    }
  }

  /** The daemon's current list of the service is empty. */
  public static final class NoInstance extends GrapevineException {
    private static final long serialVersionUID = 1;

    NoInstance(String service) {
      super("no instance of '" + service + "' is available; see 'grapevine status'", null);
    }
  }

  /** Events of a publisher have failed. */
  public static final class NotPublished extends GrapevineException {
    private static final long serialVersionUID = 1;
    private final Publisher.Failure[] failures;

    NotPublished(List<Publisher.Failure> all) {
      super(
          all.get(0) + (all.size() > 1 ? " (and " + (all.size() - 1) + " more)" : ""),
          all.get(0).cause());
      failures = all.toArray(Publisher.Failure[]::new);
    }

    public List<Publisher.Failure> failures() {
      return List.of(failures);
    }
  }

  /** The application has closed the client, or this part of it. */
  public static final class Closed extends GrapevineException {
    private static final long serialVersionUID = 1;

    Closed() {
      super("it is closed", null);
    }
  }
}
