package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.io.IOException;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.HashMap;
import java.util.Set;
import java.util.function.Supplier;

/** Requests to the daemon, and the rules for repeating them. */
final class Http {
  private static final Set<Integer> REPEATED_STATUSES = Set.of(429, 503);
  final Duration timeout;
  final Deadline deadline = new Deadline();
  volatile boolean isClosed;
  final Discovery discovery;
  private final Transport transport;
  private volatile Discovery.Endpoint endpoint;
  private volatile String overlay;

  /** A body that is sent as it is, not as JSON. */
  record RawBody(byte[] bytes) {}

  Http(Options options) {
    timeout = options.timeout;
    discovery = new Discovery(options);
    transport = new Transport(discovery.setting("CA"), deadline);
    overlay = discovery.setting("OVERLAY");
  }

  /**
   * Repeats the request until the limit, while that cannot repeat its effect. The answer may come
   * later by the extra time.
   */
  Json request(String method, String path, Object body, TimeLimit limit, Duration extraTime) {
    return request(method, path, body, limit, extraTime, REPEATED_STATUSES);
  }

  Json request(
      String method,
      String path,
      Object body,
      TimeLimit limit,
      Duration extraTime,
      Set<Integer> repeatedStatuses) {
    return repeat(
        method, limit, repeatedStatuses, () -> once(method, path, body, limit.plus(extraTime)));
  }

  /** A PUT that is as safe to repeat as a GET, so also after a lost response. */
  void putIdempotent(String path, Object body, TimeLimit limit) {
    repeat("GET", limit, REPEATED_STATUSES, () -> once("PUT", path, body, limit));
  }

  /** A GET whose answer is returned as it is. It is repeated as any request is. */
  byte[] getBytes(String path, TimeLimit limit) {
    return repeat("GET", limit, REPEATED_STATUSES, () -> getBytesOnce(path, limit));
  }

  byte[] getBytesOnce(String path, TimeLimit limit) {
    try {
      return bytes(open("GET", path, null, limit), limit);
    } catch (IOException failure) {
      throw noAnswer("GET", path, failure);
    }
  }

  private <T> T repeat(
      String method, TimeLimit limit, Set<Integer> repeatedStatuses, Supplier<T> attempt) {
    // An attempt in the last moment would turn a known failure into an unknown outcome.
    long reserveNanos = Math.min(limit.nanosLeft() / 4, 500_000_000);
    boolean hasNewToken = false;
    for (int failures = 0; ; failures++) {
      if (isClosed) throw new Closed();
      long pause = pauseMs(failures);
      GrapevineException failure;
      try {
        return attempt.get();
      } catch (Refused refused) {
        failure = refused;
        pause = Math.max(pause, refused.retryAfterMs);
        if (refused.status == 401 && !hasNewToken) {
          hasNewToken = true;
          reset();
        } else if (!repeatedStatuses.contains(refused.status)) {
          throw refused;
        }
      } catch (Unavailable unavailable) {
        failure = unavailable;
        reset();
        if (unavailable.wasSent && !method.equals("GET")) throw unavailable;
        if (unavailable.isInDoubt) throw unavailable;
      }
      if (limit.nanosLeft() - reserveNanos < pause * 1_000_000) throw failure;
      TimeLimit.after(Duration.ofMillis(pause)).sleep();
    }
  }

  Json once(String method, String path, Object body, TimeLimit limit) {
    try {
      return content(open(method, path, body, limit), limit);
    } catch (IOException failure) {
      throw noAnswer(method, path, failure);
    }
  }

  private static Unavailable noAnswer(String method, String path, IOException failure) {
    return new Unavailable("no answer to " + method + " " + path, failure, true);
  }

  Transport.Response open(String method, String path, Object body, TimeLimit limit)
      throws IOException {
    if (!path.startsWith("/")) path = "/v1/overlays/" + escape(overlay(limit)) + "/" + path;
    var to = endpoint;
    if (to == null) endpoint = to = discovery.find();
    var headers = new HashMap<String, String>();
    headers.put("accept", "application/json");
    boolean isRaw = body instanceof EventBatch || body instanceof RawBody;
    headers.put("content-type", isRaw ? "application/octet-stream" : "application/json");
    if (!to.token().isEmpty()) headers.put("authorization", "Bearer " + to.token().strip());
    var request =
        new Transport.Request(method, to.url(), path, headers, encode(body), to.tokenFile(), limit);
    var response = transport.send(request);
    if (response.status() < 300) return response;
    Refused refused = refusal(response, limit);
    if (refused.status != 504) throw refused;
    var unknown = new Unavailable(refused.getMessage(), null, true);
    unknown.isInDoubt = true;
    throw unknown;
  }

  /** The next request looks for the daemon and the token again. */
  void reset() {
    endpoint = null;
    transport.closeIdle();
  }

  void release() {
    transport.close();
    deadline.release();
  }

  private static byte[] encode(Object body) {
    if (body instanceof EventBatch batch) return batch.bytes();
    if (body instanceof RawBody raw) return raw.bytes;
    return body == null ? new byte[0] : new Json(body).toString().getBytes(UTF_8);
  }

  private Refused refusal(Transport.Response response, TimeLimit limit) throws IOException {
    Json problem = content(response, limit);
    String detail = problem.text("detail");
    if (detail.isEmpty()) detail = "HTTP " + response.status();
    var refused =
        new Refused(response.status(), detail, problem.text("cure"), problem.text("field"));
    String seconds = response.header().apply("retry-after");
    if (refused.status == 429 && seconds.matches("\\d{1,6}")) {
      refused.retryAfterMs = 1000 * Long.parseLong(seconds);
    }
    return refused;
  }

  private Json content(Transport.Response response, TimeLimit limit) throws IOException {
    String text = new String(bytes(response, limit), UTF_8);
    if (text.isEmpty()) return new Json(null);
    boolean isJson = response.header().apply("content-type").contains("json");
    return isJson ? Json.parse(text) : new Json(text);
  }

  private byte[] bytes(Transport.Response response, TimeLimit limit) throws IOException {
    try (var body = response.body()) {
      return body instanceof Transport.WholeBody whole
          ? whole.bytes()
          : deadline.within(limit.left(), body, body::readAllBytes);
    }
  }

  private String overlay(TimeLimit limit) {
    if (!overlay.isEmpty()) return overlay;
    Json list;
    try {
      list = once("GET", "/v1/overlays", null, limit);
    } catch (Unavailable failure) {
      throw new Unavailable(failure.getMessage()); // The caller's own request was not sent.
    }
    var names = list.each("overlays").map(each -> each.text("name")).toList();
    if (names.isEmpty()) throw new Unavailable("the daemon has no overlay; create or join one");
    if (names.size() > 1) {
      String cure = "name one in the option overlay, or in GRAPEVINE_OVERLAY";
      throw new Refused(400, "the daemon has the overlays " + names, cure, "overlay");
    }
    overlay = names.get(0);
    return overlay;
  }

  static String escape(String text) {
    return URLEncoder.encode(text, UTF_8).replace("+", "%20");
  }

  static long pauseMs(int failures) {
    return failures > 4 ? 500 : 20L << failures;
  }
}
