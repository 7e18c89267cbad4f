package grapevine;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Describes an instance to register. */
public final class Service {
  final Map<String, Object> fields = new HashMap<>();

  public Service(String name) {
    with("name", name);
  }

  public Service port(int port) {
    return with("port", port);
  }

  /** Unique on the host. Default: NAME-PORT. */
  public Service id(String id) {
    return with("id", id);
  }

  public Service address(String address) {
    return with("address", address);
  }

  public Service tags(String... tags) {
    return with("tags", List.of(tags));
  }

  public Service metadata(Map<String, String> metadata) {
    return with("metadata", Map.copyOf(metadata));
  }

  public Service weight(int weight) {
    return with("weight", weight);
  }

  /** Makes it a problem if the service has fewer available instances. */
  public Service needs(int count) {
    return with("needs", count);
  }

  /** Which instances readers use, such as "near" or "tag:primary,tag:standby". */
  public Service policy(String policy) {
    return with("policy", policy);
  }

  /** It runs at its address. All hosts that register it are listed as one instance. */
  public Service external() {
    return with("external", true);
  }

  public Service status(Health status) {
    return with("status", status.text());
  }

  public Service checks(Check... checks) {
    return with("checks", Stream.of(checks).map(each -> Map.copyOf(each.fields)).toList());
  }

  private Service with(String key, Object value) {
    fields.put(key, value);
    return this;
  }
}
