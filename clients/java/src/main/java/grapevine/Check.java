package grapevine;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** A test that the daemon repeats. What is not set has the daemon's default. */
public final class Check {
  final Map<String, Object> fields = new HashMap<>();

  private Check(String type) {
    with("type", type);
  }

  /** Passes while a path on the port of the instance, or a URL, answers with 2xx. */
  public static Check http(String target) {
    return new Check("http").with("target", target);
  }

  /** Passes while the port of the instance accepts connections. */
  public static Check tcp() {
    return new Check("tcp");
  }

  /** The target is a port, or an address with a port. */
  public static Check tcp(String target) {
    return tcp().with("target", target);
  }

  /** Passes while reports for this check arrive with at most this time between them. */
  public static Check ttl(Duration ttl) {
    return new Check("ttl").with("ttl_ms", ttl.toMillis());
  }

  /** Passes while this process runs. It needs the daemon's Unix socket. */
  public static Check process() {
    return new Check("process");
  }

  public Check name(String name) {
    return with("name", name);
  }

  public Check method(String method) {
    return with("method", method);
  }

  public Check headers(Map<String, String> headers) {
    return with("headers", Map.copyOf(headers));
  }

  /** Accepts any certificate. */
  public Check insecure() {
    return with("insecure", true);
  }

  public Check interval(Duration interval) {
    return with("interval_ms", interval.toMillis());
  }

  public Check timeout(Duration timeout) {
    return with("timeout_ms", timeout.toMillis());
  }

  /** Good results in a row until it passes. */
  public Check rise(int count) {
    return with("rise", count);
  }

  /** Bad results in a row until it is critical. */
  public Check fall(int count) {
    return with("fall", count);
  }

  /** Deregisters the instance when the check has been critical for this time. */
  public Check removeAfter(Duration time) {
    return with("remove_after_ms", time.toMillis());
  }

  private Check with(String key, Object value) {
    fields.put(key, value);
    return this;
  }
}
