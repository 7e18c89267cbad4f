package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Sends the calls of publishAsync in their order. A batch has one attempt. After a failure, the
 * oldest call waits alone for the daemon, so no repetition contains a call that has ended.
 */
final class PublishQueue {
  private static final int CALLS_MAX = 65_536; // Nothing special in this value.
  private static final Duration IDLE_TIME = Duration.ofMinutes(1); // Then the thread ends.
  private final EventRoutes routes;
  private final Set<Call> calls = new LinkedHashSet<>();
  private Thread sender;
  private boolean isSending;
  private volatile RuntimeException lastFailure; // Null after a success.

  private enum Stage {
    WAITING,
    ALONE,
    IN_BATCH
  }

  private static final class Call {
    final CompletableFuture<String> id = new CompletableFuture<>();
    final String topic;
    final byte[] topicBytes;
    final byte[] payload;
    final List<String> after;
    final TimeLimit limit;
    Stage stage = Stage.WAITING;
    boolean mayJoinBatch;

    Call(String topic, byte[] payload, List<String> after, TimeLimit limit) {
      this.topic = topic;
      this.payload = payload;
      this.after = after;
      this.limit = limit;
      topicBytes = topic.getBytes(UTF_8);
      mayJoinBatch = after.isEmpty() && EventBatch.isAllowed(topicBytes, payload);
    }
  }

  PublishQueue(EventRoutes routes) {
    this.routes = routes;
  }

  synchronized CompletableFuture<String> add(
      String topic, byte[] payload, List<String> after, TimeLimit limit) {
    if (calls.size() == CALLS_MAX) {
      return CompletableFuture.failedFuture(
          new Unavailable(CALLS_MAX + " events are waiting; begin fewer, or use a publisher"));
    }
    var call = new Call(topic, payload, after, limit);
    // The limit of a lone call bounds its own request, so it needs no timer.
    boolean isLone = calls.isEmpty() && !isSending;
    var timer = isLone ? null : routes.http.deadline.after(limit.left(), () -> expire(call));
    call.mayJoinBatch &= !isLone;
    calls.add(call);
    call.id.whenComplete(
        (id, error) -> {
          if (timer != null) timer.cancel(false);
          remove(call);
        });
    if (sender == null) {
      sender = Session.thread(this::run);
      sender.start();
    }
    notifyAll();
    return call.id;
  }

  /** Ends the thread after the client was closed. Calls that wait fail by themselves. */
  void release() {
    Thread idle;
    synchronized (this) {
      idle = isSending ? null : sender;
      notifyAll();
    }
    Session.join(idle);
  }

  private synchronized void remove(Call call) {
    calls.remove(call);
  }

  private void expire(Call call) {
    boolean wasSent;
    synchronized (this) {
      if (call.stage == Stage.ALONE || !calls.remove(call)) return;
      wasSent = call.stage == Stage.IN_BATCH;
    }
    call.id.completeExceptionally(
        new Unavailable("the daemon has not accepted the event in time", lastFailure, wasSent));
  }

  private void run() {
    while (true) {
      var batch = new EventBatch();
      List<Call> taken = take(batch);
      if (taken.isEmpty()) return;
      List<String> ids = List.of();
      try {
        Call first = taken.get(0);
        ids =
            first.stage == Stage.ALONE
                ? List.of(routes.publish(first.topic, first.payload, first.after, first.limit))
                : sendBatch(taken, batch);
        lastFailure = null;
      } catch (RuntimeException error) {
        lastFailure = error;
      }
      if (!settle(taken)) continue;
      for (int index = 0; index < taken.size(); index++) {
        if (lastFailure == null) taken.get(index).id.complete(ids.get(index));
        else taken.get(index).id.completeExceptionally(lastFailure);
      }
      Thread.interrupted(); // A callback of the application must not end this thread.
    }
  }

  /** The calls of the next request; none if the thread should end. */
  private synchronized List<Call> take(EventBatch batch) {
    Session.await(this, () -> !calls.isEmpty() || routes.http.isClosed, TimeLimit.after(IDLE_TIME));
    if (calls.isEmpty()) {
      sender = null;
      return List.of();
    }
    isSending = true;
    var taken = new ArrayList<Call>();
    boolean isReady =
        lastFailure == null && !routes.http.isClosed && !routes.hasWaitingSubscriptions();
    if (isReady) {
      for (Call call : calls) {
        if (!call.mayJoinBatch || call.limit.isOver()) break;
        if (!batch.add(call.topicBytes, call.payload)) break;
        call.stage = Stage.IN_BATCH;
        taken.add(call);
      }
    }
    if (taken.size() > 1) return taken;
    Call oldest = calls.iterator().next();
    oldest.stage = Stage.ALONE;
    return List.of(oldest);
  }

  private List<String> sendBatch(List<Call> taken, EventBatch batch) {
    long nanos = taken.stream().mapToLong(call -> call.limit.nanosLeft()).max().orElseThrow();
    Json answer =
        routes.http.once("POST", "batches", batch, TimeLimit.after(Duration.ofNanos(nanos)));
    var ids = new ArrayList<String>();
    for (Json run : answer.each("runs").toList()) {
      for (int index = 0; index < run.number("count") && ids.size() < taken.size(); index++) {
        ids.add(EventBatch.idOf(answer, run, index));
      }
    }
    if (ids.size() < taken.size()) throw new Unavailable("the answer lacks ids", null, true);
    return ids;
  }

  /** Ends a request. False if its calls wait again, because nothing was published. */
  private synchronized boolean settle(List<Call> taken) {
    isSending = false;
    boolean isUnsent =
        lastFailure instanceof Refused refused
            ? refused.status < 500 || refused.status == 503
            : lastFailure instanceof Unavailable unavailable && !unavailable.wasSent;
    if (!isUnsent || taken.size() == 1) {
      taken.forEach(calls::remove);
      return true;
    }
    boolean isSingly = EventRoutes.needsSingleRequests(lastFailure);
    for (Call call : taken) {
      call.stage = Stage.WAITING;
      call.mayJoinBatch = !isSingly;
    }
    return false;
  }
}
