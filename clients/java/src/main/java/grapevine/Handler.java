package grapevine;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.function.Function;

/** Answers the queries of one name, each on a thread, until it is closed. */
public final class Handler extends Part {
  private static final int RUNNING_MAX = 64;
  private final Semaphore room = new Semaphore(RUNNING_MAX);
  private final Function<Query, byte[]> answer;

  Handler(Session session, String name, Function<Query, byte[]> answer) {
    super(session, "handlers", Map.of("name", name));
    this.answer = answer;
  }

  @Override
  void take(Json item) {
    if (!item.text("type").equals("query")) return;
    if (room.tryAcquire()) Session.thread(() -> reply(item.get("query"))).start();
    else BackgroundLog.warn("a query gets no answer: " + RUNNING_MAX + " are running");
  }

  private void reply(Json query) {
    try {
      send(
          query.text("id"),
          answer.apply(new Query(query.get("from").text("name"), query.bytes("payload"))));
    } catch (RuntimeException failure) {
      Session.warn("the query '" + query.text("name") + "' gets no answer: " + failure);
    } finally {
      room.release();
    }
  }

  private void send(String id, byte[] payload) {
    try {
      var body = Map.of("payload_base64", payload);
      session.http.request(
          "POST", "queries/" + id + "/answer", body, session.limit(), Duration.ZERO);
    } catch (Refused refused) {
      if (refused.status != 404) throw refused; // Another application was faster, or nobody waits.
    }
  }
}
