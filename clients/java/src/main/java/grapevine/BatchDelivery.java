package grapevine;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/** Sends one batch of a publisher, singly if necessary, and keeps what has failed. */
final class BatchDelivery {
  final FailureList failures = new FailureList();
  private final EventRoutes routes;
  private TimeLimit limit; // Of the latest request.
  private GrapevineException outage;

  BatchDelivery(EventRoutes routes) {
    this.routes = routes;
  }

  /** If the daemon has accepted nothing in time, this is why later events fail. Otherwise null. */
  GrapevineException outage() {
    return outage;
  }

  void send(EventBatch batch, long first) {
    long last = first + batch.count() - 1;
    RuntimeException failure = post("batches", batch);
    if (failure == null) return;
    if (!EventRoutes.needsSingleRequests(failure)) {
      fail(first, last, failure);
      return;
    }
    for (long number = first; number <= last; number++) {
      String path = EventRoutes.pathOf(batch.nextTopic(), List.of());
      var body = new Http.RawBody(batch.payload());
      RuntimeException error = outage == null ? post(path, body) : outage;
      if (error != null) fail(number, number, error);
    }
  }

  /** Returns the failure, or null. */
  private RuntimeException post(String path, Object body) {
    for (int refusals = 0; ; refusals++) {
      limit = TimeLimit.after(routes.http.timeout);
      try {
        routes.awaitSubscriptions(limit);
        routes.http.request("POST", path, body, limit, Duration.ZERO, Set.of(503));
        return null;
      } catch (Refused refused) {
        // A 429 needs no limit: the daemon ends it when a member or a group is stuck.
        if (refused.status != 429) return refused;
        var pause = Duration.ofMillis(Math.max(refused.retryAfterMs, Http.pauseMs(refusals)));
        TimeLimit.after(pause).sleep();
      } catch (RuntimeException error) {
        return error;
      }
    }
  }

  private void fail(long first, long last, RuntimeException error) {
    boolean wasSent = !(error instanceof Refused || error instanceof Closed);
    if (error instanceof Unavailable unavailable) {
      wasSent = unavailable.wasSent;
      if (!wasSent) outage = unavailable;
      else if (limit.isOver()) outage = new Unavailable("the daemon does not answer");
    } else if (error instanceof Refused refused && refused.status == 503) {
      outage = refused;
    }
    failures.add(new Publisher.Failure(first, last, error, wasSent));
  }
}
