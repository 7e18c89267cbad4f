package grapevine;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/** What all ways of publishing share: the request of one event. */
final class EventRoutes {
  final Http http;
  private final Session session;

  EventRoutes(Session session) {
    this.session = session;
    http = session.http;
  }

  static String pathOf(String topic, List<String> after) {
    var path = new StringBuilder("events?topic=").append(Http.escape(topic));
    for (String id : after) path.append("&after=").append(Http.escape(id));
    return path.toString();
  }

  String publish(String topic, byte[] payload, List<String> after, TimeLimit limit) {
    awaitSubscriptions(limit);
    var body = new Http.RawBody(payload);
    return http.request("POST", pathOf(topic, after), body, limit, Duration.ZERO).text("id");
  }

  /** An earlier subscription must get the events. */
  void awaitSubscriptions(TimeLimit limit) {
    if (hasWaitingSubscriptions()) session.ready(limit);
  }

  boolean hasWaitingSubscriptions() {
    return session.hasWaitingParts;
  }

  /** For the failure of a batch: a wrong event must cost only itself. */
  static boolean needsSingleRequests(Exception error) {
    return error instanceof Refused refused && Set.of(400, 403, 413, 422).contains(refused.status);
  }
}
