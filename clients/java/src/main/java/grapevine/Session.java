package grapevine;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * The one stream of a client. One thread reads it, and another sends the requests about its parts.
 * Callers only wait for those threads, so they can give up without harm to the stream. A third
 * thread reports the progress of subscriptions. The lock is never held during a request.
 */
final class Session {
  private static final Duration SILENCE_MAX = Duration.ofSeconds(45);
  private static final long JOIN_MS_MAX = 5000; // Nothing special in this value.
  static final Duration ANSWER_TIME = Duration.ofSeconds(2); // Enough for a daemon that works.
  final Http http;
  final AtomicLong partCount = new AtomicLong();
  volatile String id = ""; // Empty while there is no stream.
  volatile boolean hasWaitingParts; // Added while the daemon was away.
  private final Map<String, Part> parts = new ConcurrentHashMap<>();
  private volatile InputStream stream;
  private Thread reader;
  private Thread writer;
  private volatile Thread reporter; // Null before the first subscription.
  private String reportedStreamId = "";
  private final PartQueue queue = new PartQueue();
  private long restoreTicket; // When it has finished, this stream has the parts of the last one.
  private volatile long heardAtNanos;
  private volatile long heartbeatNanos;
  private TimeLimit firstAttempt; // How long callers wait for the first attempt to open a stream.
  private boolean isStreamRefused;
  volatile Exception failure;
  private ExitHook exitHook; // Null before the first registration.

  Session(Http http) {
    this.http = http;
  }

  TimeLimit limit() {
    return TimeLimit.after(http.timeout);
  }

  Iterable<Part> parts() {
    return parts.values();
  }

  /** Whether this is the present stream, and its heartbeats arrive. */
  boolean isLive(String streamId) {
    return !streamId.isEmpty()
        && streamId.equals(id)
        && System.nanoTime() - heardAtNanos <= 3 * heartbeatNanos;
  }

  synchronized <T extends Part> T add(T part, TimeLimit limit) {
    insert(part);
    try {
      awaitAdded(part, limit);
      return part;
    } catch (GrapevineException error) {
      remove(part);
      throw error;
    }
  }

  /** Adds a part without waiting. */
  synchronized void insert(Part part) {
    start();
    if (part instanceof Registration && exitHook == null) exitHook = new ExitHook(this::deregister);
    parts.put(part.name, part);
    update(part);
    if (failure != null) part.streamFailed(statusOf(failure));
  }

  /** Throws a refusal. If the daemon is away, the part is put later. */
  private void awaitAdded(Part part, TimeLimit limit) {
    boolean isPut = put(part, limit);
    checkAdmitted();
    if (!isPut) hasWaitingParts = true;
  }

  /** Waits for the first item while there is a stream. */
  synchronized void awaitList(ServiceList list, TimeLimit limit) {
    list.limitHold(limit);
    awaitAdded(list, limit);
    await(
        this,
        () -> list.version > 0 || list.error != null || (id.isEmpty() && !list.isHeld),
        limit);
  }

  synchronized void wakeCallers() {
    notifyAll();
  }

  synchronized void ready(TimeLimit limit) {
    start();
    await(this, this::hasTried, limit);
    checkAdmitted();
    long ticket = queue.lastTicket();
    boolean isReady = await(this, () -> hasSent(ticket) || http.isClosed, limit);
    if (http.isClosed) throw new Closed();
    if (!isReady) throw new Unavailable("not connected", failure, false);
  }

  /** Lets the writer put or delete the part, as its state requires. Returns the ticket. */
  synchronized long update(Part part) {
    notifyAll();
    return id.isEmpty() ? 0 : queue.add(part);
  }

  /** False if the daemon is away or late. Throws a refusal, which ends the part. */
  synchronized boolean put(Part part, TimeLimit limit) {
    long ticket = update(part);
    part.callerCount++;
    try {
      await(this, () -> hasTried() || part.isUsable(), limit.atMost(firstAttempt.left()));
      await(this, () -> hasSent(ticket) || id.isEmpty() || http.isClosed || part.isUsable(), limit);
    } finally {
      part.callerCount--;
    }
    if (part.error instanceof Refused) throw part.error;
    return hasSent(ticket);
  }

  /** Begins the deletion, and does not wait. */
  synchronized void remove(Part part) {
    part.end(new Closed());
    if (part.isLeaving) return;
    part.isLeaving = true;
    parts.remove(part.name);
    // A daemon that has just restarted still has the instance, and deletes only what was put.
    part.mayPut &= part instanceof Registration && !part.acceptedIn.isEmpty();
    if (!queue.cancel(part) || !part.acceptedIn.isEmpty()) update(part);
    notifyAll();
  }

  /** Deletes a registration in this stream or a later one. Throws if that has not succeeded. */
  synchronized void withdraw(Part part, TimeLimit limit) {
    part.end(new Closed());
    if (part.isDeleted) return;
    part.isLeaving = true;
    parts.put(part.name, part);
    update(part);
    await(this, () -> !parts.containsKey(part.name) || http.isClosed, limit);
    if (part.isDeleted) return;
    part.mayPut = false;
    parts.remove(part.name);
    notifyAll();
    if (http.isClosed) throw new Closed();
    throw new Unavailable("the daemon has not deregistered the instance", failure, false);
  }

  /** False if it has given up. The deletions then continue without the caller. */
  synchronized boolean awaitDeletions(TimeLimit limit) {
    long ticket = queue.lastTicket();
    return awaitClosing(this, () -> id.isEmpty() || queue.hasFinished(ticket), limit);
  }

  /** As {@link #await}, but an interruption only shortens the wait. */
  static boolean awaitClosing(Object lock, BooleanSupplier isDone, TimeLimit limit) {
    // An interrupted thread often closes its parts and then exits, which must not be a crash.
    boolean wasInterrupted = Thread.interrupted();
    try {
      return await(lock, isDone, wasInterrupted ? limit.atMost(ANSWER_TIME) : limit);
    } catch (GrapevineException interrupted) {
      return false; // The thread's flag reports it.
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }

  void close(TimeLimit limit) {
    synchronized (this) {
      http.isClosed = true;
      parts.values().forEach(this::remove);
      notifyAll();
    }
    if (awaitDeletions(limit)) {
      join(writer);
      join(reader);
      join(reporter);
    }
    if (exitHook != null) exitHook.cancel();
    http.release();
  }

  /** Closes nothing: hooks of the application run at the same time, and may report or drain. */
  private synchronized void deregister() {
    var registrations = parts.values().stream().filter(Registration.class::isInstance).toList();
    for (Part part : registrations) {
      part.isLeaving = true;
      update(part);
    }
    // A drain that gives up also ends this wait, so the process ends within the drain's time.
    await(
        this, () -> id.isEmpty() || registrations.stream().noneMatch(each -> each.mayPut), limit());
  }

  private boolean hasTried() {
    return !id.isEmpty() || failure != null || http.isClosed;
  }

  private boolean hasSent(long ticket) {
    return !id.isEmpty() && queue.hasFinished(Math.max(ticket, restoreTicket));
  }

  private void checkAdmitted() {
    if (http.isClosed) throw new Closed();
    if (isStreamRefused) throw (Refused) failure;
  }

  private void start() {
    if (http.isClosed) throw new Closed();
    if (reader != null) return;
    firstAttempt = TimeLimit.after(ANSWER_TIME);
    reader = thread(this::run);
    writer = thread(this::write);
    reader.start();
    writer.start();
  }

  private void write() {
    while (true) {
      Part part;
      String streamId;
      synchronized (this) {
        queue.finish();
        notifyAll();
        while (queue.isEmpty() && !http.isClosed) {
          if (!id.isEmpty()) hasWaitingParts = false;
          try {
            wait();
          } catch (InterruptedException streamEnded) {
            // There was no request to end.
          }
        }
        if (queue.isEmpty()) break;
        Thread.interrupted(); // That was meant for a request of an earlier stream.
        part = queue.begin();
        streamId = id;
      }
      try {
        if (part.mayPut) sendPut(part, streamId);
        if (part.isLeaving && !part.isDeleted) sendDelete(part, streamId);
      } catch (RuntimeException error) {
        drop(streamId, error);
      }
    }
    drop(new Closed());
    reader.interrupt(); // It may be pausing, or opening a stream.
  }

  private void sendPut(Part part, String streamId) {
    Map<String, Object> body;
    synchronized (part.lock) {
      if (part.attachedTo.equals(streamId)) return;
      body = part.body();
      if (body == null) return;
      if (part instanceof Worker worker) worker.claimJobs(streamId, body);
      part.attachedTo = streamId;
    }
    if (part instanceof Subscription) startReports(streamId);
    Json answer = new Json(null);
    try {
      String query = part instanceof Subscription ? "?batches=1" : "";
      answer = change("PUT", streamId + "/" + part.route + "/" + part.name + query, body);
      part.acceptedIn = streamId;
    } catch (Refused refused) {
      if (!isFinal(refused)) throw refused;
      if (!refuse(part, refused))
        BackgroundLog.warn("one of the " + part.route + " has ended: " + refused.getMessage());
    } finally {
      part.answered(answer);
    }
  }

  /** For a request about a session: neither waiting nor a new session would help. */
  static boolean isFinal(Refused refused) {
    if (refused.status == 404) return refused.field.equals("path");
    return refused.status < 500 && !Set.of(401, 429).contains(refused.status);
  }

  private synchronized void startReports(String streamId) {
    if (!streamId.equals(id) || streamId.equals(reportedStreamId)) return;
    reportedStreamId = streamId;
    reporter = thread(new ProgressReports(this, streamId, Duration.ofNanos(heartbeatNanos)));
    reporter.start();
  }

  /** True if a caller gets the refusal. */
  private synchronized boolean refuse(Part part, Refused refused) {
    part.mayPut = false;
    parts.remove(part.name);
    part.end(refused);
    return part.callerCount > 0;
  }

  private void sendDelete(Part part, String streamId) {
    boolean isAccepted = part.acceptedIn.equals(streamId);
    if (isAccepted) change("DELETE", streamId + "/parts/" + part.name, null);
    // A registration that could be put and was not has been removed by an operator.
    part.isDeleted = isAccepted || part.mayPut;
    part.mayPut = false;
    parts.remove(part.name);
  }

  /** No answer ends the stream, so a short timeout of the client does not apply here. */
  private Json change(String method, String path, Object body) {
    return http.once(method, "sessions/" + path, body, TimeLimit.after(SILENCE_MAX));
  }

  /** Ends this stream, unless it has ended. */
  synchronized void drop(String streamId, Exception reason) {
    if (id.equals(streamId)) drop(reason);
  }

  private synchronized void drop(Exception reason) {
    isStreamRefused = id.isEmpty() && Set.of(400, 401, 403).contains(statusOf(reason));
    id = "";
    queue.clear();
    if (stream != null) Deadline.close(stream);
    if (writer != Thread.currentThread()) writer.interrupt();
    if (reporter != null) reporter.interrupt();
    if (!http.isClosed && !reason.toString().equals(String.valueOf(failure))) {
      BackgroundLog.warn(reason.getMessage() + " (trying again)");
    }
    failure = reason;
    parts.values().forEach(part -> part.streamFailed(statusOf(reason)));
    notifyAll();
  }

  private void run() {
    for (int failures = 0; !http.isClosed; failures++) {
      try {
        http.reset();
        stream = http.open("POST", "sessions", null, limit().plus(ANSWER_TIME)).body();
        read(stream);
      } catch (IOException | RuntimeException reason) {
        if (!id.isEmpty()) failures = 0;
        drop(
            reason instanceof IOException
                ? new Unavailable("the stream ended", reason, false)
                : reason);
      }
      if (!http.isClosed) LockSupport.parkNanos(Http.pauseMs(failures) * 1_000_000);
    }
  }

  private void read(InputStream input) throws IOException {
    byte[] piece = new byte[64 << 10];
    var parser = new ItemParser(this::take);
    while (true) {
      int count = http.deadline.unlessSilentFor(SILENCE_MAX, input, () -> input.read(piece));
      if (count < 0) break;
      boolean wasSilent = !isLive(id);
      heardAtNanos = System.nanoTime();
      if (wasSilent) parts.values().forEach(Part::silenceEnded);
      parser.feed(piece, count);
    }
    throw new Unavailable("the connection to the daemon was lost");
  }

  private void take(Json item, EventBatch events) {
    Part part = parts.get(item.text("subscription"));
    if (part != null) {
      synchronized (part.lock) {
        if (part instanceof Subscription subscription) subscription.take(item, events);
        else part.take(item);
        part.lock.notifyAll();
      }
      if (part instanceof ServiceList) wakeCallers();
    } else if (item.text("type").equals("session")) {
      restore(item.text("id"), item.number("heartbeat_ms"));
    } else if (item.text("type").equals("ended")) {
      throw new Unavailable("the daemon has ended the stream: " + item.text("reason"));
    }
  }

  private synchronized void restore(String newId, long heartbeatMs) {
    if (http.isClosed) throw new Closed();
    heartbeatNanos = TimeUnit.MILLISECONDS.toNanos(heartbeatMs);
    id = newId;
    failure = null;
    isStreamRefused = false;
    parts.values().forEach(queue::add);
    restoreTicket = queue.lastTicket();
    notifyAll();
  }

  private static int statusOf(Exception error) {
    return error instanceof Refused refused ? refused.status : 0;
  }

  static boolean await(Object lock, BooleanSupplier isDone, TimeLimit limit) {
    synchronized (lock) {
      try {
        while (!isDone.getAsBoolean()) {
          long left = limit.nanosLeft();
          if (left <= 0) return false;
          TimeUnit.NANOSECONDS.timedWait(lock, left);
        }
        return true;
      } catch (InterruptedException interruption) {
        throw GrapevineException.interrupted(interruption);
      }
    }
  }

  static Thread thread(Runnable work) {
    var thread = new Thread(work, "grapevine");
    thread.setDaemon(true);
    return thread;
  }

  /** Waits for the end of a thread, which may be null. */
  static void join(Thread thread) {
    try {
      if (thread != null && thread != Thread.currentThread()) thread.join(JOIN_MS_MAX);
    } catch (InterruptedException interruption) {
      Thread.currentThread().interrupt(); // The thread ends all the same.
    }
  }

  static void warn(String message) {
    warn(message, null);
  }

  /** The cause may be null. */
  static void warn(String message, Throwable cause) {
    var logger = System.getLogger("grapevine");
    // A shutdown hook of java.util.logging removes all handlers, while jobs may still fail.
    if ("java.logging".equals(logger.getClass().getModule().getName()) && ExitHook.isEnding()) {
      if (!logger.isLoggable(System.Logger.Level.WARNING)) return;
      System.err.println("grapevine: " + message);
      if (cause != null) cause.printStackTrace();
    } else {
      logger.log(System.Logger.Level.WARNING, message, cause);
    }
  }
}
