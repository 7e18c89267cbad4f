package grapevine;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** What all ways of publishing share: the request of one event, and whether batches work. */
final class EventRoutes {
  private static final Duration SINGLY_TIME = Duration.ofSeconds(5); // Nothing special in it.
  final Http http;
  private final Session session;
  private volatile TimeLimit singly = TimeLimit.after(Duration.ZERO);

  EventRoutes(Session session) {
    this.session = session;
    http = session.http;
  }

  static Map<String, Object> bodyOf(String topic, byte[] payload, List<String> after) {
    return Map.of("topic", topic, "payload_base64", payload, "after", after);
  }

  String publish(String topic, byte[] payload, List<String> after, TimeLimit limit) {
    awaitSubscriptions(limit);
    var body = bodyOf(topic, payload, after);
    return http.request("POST", "events", body, limit, Duration.ZERO).text("id");
  }

  /** An earlier subscription must get the events. */
  void awaitSubscriptions(TimeLimit limit) {
    if (hasWaitingSubscriptions()) session.ready(limit);
  }

  boolean hasWaitingSubscriptions() {
    return session.hasWaitingParts;
  }

  boolean hasBatches() {
    return singly.isOver();
  }

  /** Takes the refusal of a batch. True if its events should be sent singly. */
  boolean fallBack(Refused refused) {
    boolean isOld =
        refused.status == 409 || (refused.status == 404 && refused.field.equals("path"));
    if (isOld) singly = TimeLimit.after(SINGLY_TIME);
    return isOld || Set.of(400, 403, 413, 422).contains(refused.status);
  }
}
