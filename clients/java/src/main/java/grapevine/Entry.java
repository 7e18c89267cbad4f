package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;

/**
 * A key of the shared map. Its type is value, counter or set. The count of a set is the number of
 * all its elements, of which writes and subscriptions list only 1,024.
 */
public record Entry(
    String key, String type, String version, byte[] value, long count, List<String> elements) {
  /** The value as UTF-8; null for counters and sets. */
  public String text() {
    return value == null ? null : new String(value, UTF_8);
  }

  /** Null for null. */
  static Entry read(Json data) {
    return data.value() == null ? null : read(data, data.bytes("value"));
  }

  static Entry read(Json data, byte[] value) {
    boolean isSet = data.text("type").equals("set");
    return new Entry(
        data.text("key"),
        data.text("type"),
        data.text("version"),
        value,
        data.number(isSet ? "element_count" : "count"),
        isSet ? data.each("elements").map(Json::text).toList() : null);
  }
}
