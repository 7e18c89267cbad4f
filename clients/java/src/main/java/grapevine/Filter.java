package grapevine;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** What to follow. If it names nothing: all events. One that has only empty lists is refused. */
public final class Filter {
  private final Map<String, Object> fields = new HashMap<>();
  String cursor = "";

  /** Patterns, such as {@code orders.*} or {@code orders.>}. */
  public Filter topics(String... patterns) {
    return with("topics", List.of(patterns));
  }

  public Filter members() {
    return with("members", true);
  }

  public Filter records() {
    return with("records", true);
  }

  /** Prefixes of keys of the shared map. */
  public Filter keys(String... prefixes) {
    return with("state", List.of(prefixes));
  }

  public Filter services(String... names) {
    return with("services", List.of(names));
  }

  public Filter fromOldest() {
    return with("from", "oldest");
  }

  /** Continues after the cursor of an earlier subscription, unless it is empty. */
  public Filter cursor(String cursor) {
    this.cursor = cursor;
    return this;
  }

  Map<String, Object> body() {
    var body = new HashMap<>(fields);
    boolean hasEmptyList = body.values().removeIf(List.of()::equals);
    boolean namesNothing = Set.of("from").containsAll(body.keySet());
    if (hasEmptyList && namesNothing) {
      throw new IllegalArgumentException(
          "the lists of the subscription are empty; name something, or '>' for all topics");
    }
    body.put("events", body.containsKey("topics") || namesNothing);
    return body;
  }

  private Filter with(String key, Object value) {
    fields.put(key, value);
    return this;
  }
}
