package grapevine;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Tells the daemon how far the application has read its subscriptions, until one stream ends. After
 * a failure, the next report has the positions. The end of the stream interrupts the thread.
 */
final class ProgressReports implements Runnable {
  // Three attempts fit into the two minutes before a warning.
  private static final Duration ANSWER_TIME_MAX = Duration.ofSeconds(30);
  private final Session session;
  private final String streamId;
  private final Duration interval;
  private boolean hasLogged;

  ProgressReports(Session session, String streamId, Duration interval) {
    this.session = session;
    this.streamId = streamId;
    this.interval = interval;
  }

  @Override
  public void run() {
    while (hasStream()) {
      try {
        TimeLimit.after(interval).sleep();
        report();
      } catch (RuntimeException error) {
        // The stream notices an outage, and logs it.
        boolean isOutage =
            error instanceof Refused refused
                ? !Session.isFinal(refused)
                : error instanceof GrapevineException;
        if (!isOutage && !hasLogged)
          BackgroundLog.warn("cannot report progress: " + error.getMessage());
        hasLogged |= !isOutage;
      }
    }
  }

  private boolean hasStream() {
    return session.id.equals(streamId) && !Thread.currentThread().isInterrupted();
  }

  private void report() {
    var moved = new HashMap<Subscription, String>();
    for (Part part : session.parts()) {
      if (!(part instanceof Subscription reader)) continue;
      String at = reader.progress();
      if (!at.isEmpty() && !at.equals(reader.reported)) moved.put(reader, at);
    }
    // The positions of a later stream must not count as reported in this one.
    if (moved.isEmpty() || !hasStream()) return;
    var positions = new HashMap<String, String>();
    moved.forEach((reader, at) -> positions.put(reader.name, at));
    String path = "sessions/" + streamId + "/progress";
    session.http.once(
        "PUT", path, Map.of("positions", positions), TimeLimit.after(ANSWER_TIME_MAX));
    moved.forEach((reader, at) -> reader.reported = at);
  }
}
