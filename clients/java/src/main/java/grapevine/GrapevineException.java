package grapevine;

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

    Unavailable(String message) {
      this(message, null, false);
    }

    Unavailable(String message, Throwable cause, boolean wasSent) {
      super(cause == null ? message : message + ": " + cause, cause);
      this.wasSent = wasSent;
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
