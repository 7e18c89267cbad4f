package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

/** What carries bytes. */
public interface Payload {
  byte[] payload();

  /** The payload as UTF-8. */
  default String text() {
    return new String(payload(), UTF_8);
  }
}
