package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;

/** A key of the shared map. Its type is value, counter or set. */
public record Entry(
    String key, String type, String version, byte[] value, long count, List<String> elements) {
  /** The value as UTF-8; null for counters and sets. */
  public String text() {
    return value == null ? null : new String(value, UTF_8);
  }
}
