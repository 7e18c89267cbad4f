package grapevine;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.io.ByteArrayOutputStream;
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

/** The one stream of a client. A thread reads it, and restores its parts after each failure. */
final class Session {
  private static final Duration SILENCE_MAX = Duration.ofSeconds(45); // Three heartbeats.
  private static final int LINE_BYTES_MAX = 64 << 20;
  private static final long JOIN_MS_MAX = 5000; // Nothing can interrupt the lookup of a host name.
  final Http http;
  final AtomicLong partCount = new AtomicLong();
  volatile String id = ""; // Empty while there is no stream.
  volatile boolean hasWaitingParts; // Added while the daemon was away.
  private final Map<String, Part> parts = new ConcurrentHashMap<>();
  private volatile InputStream stream;
  private Thread reader;
  private Exception failure;
  private ExitHook exitHook; // Null before the first registration.

  Session(Http http) {
    this.http = http;
  }

  synchronized <T extends Part> T add(T part) {
    start();
    if (part instanceof Registration && exitHook == null) exitHook = new ExitHook(this::deregister);
    parts.put(part.name, part);
    attach(part);
    hasWaitingParts = id.isEmpty();
    return part;
  }

  synchronized void ready() {
    start();
    await(this, () -> !id.isEmpty() || http.isClosed, http.timeout);
    if (http.isClosed) throw new Closed();
    if (id.isEmpty()) throw new Unavailable("not connected", failure, false);
  }

  /** Puts the part if the daemon lacks it. Throws a refusal, which ends the part. */
  synchronized void attach(Part part) {
    Map<String, Object> body;
    synchronized (part.lock) {
      if (id.isEmpty() || part.attachedTo.equals(id) || part.error != null) return;
      body = part.body();
      if (body == null) return;
      part.attachedTo = id;
    }
    try {
      part.accepted(change("PUT", part.route + "/" + part.name, body));
    } catch (GrapevineException error) {
      int status = statusOf(error);
      if (status >= 500 || Set.of(0, 401, 404, 429).contains(status)) {
        drop(error);
        return;
      }
      parts.remove(part.name);
      part.end(error);
      throw error;
    }
  }

  synchronized void remove(Part part) {
    part.end(new Closed());
    if (parts.remove(part.name) != null) delete(part);
  }

  /** Closes nothing: hooks of the application run at the same time, and may report or drain. */
  private synchronized void deregister() {
    for (Part part : parts.values()) {
      if (!(part instanceof Registration registration)) continue;
      registration.markRemoved();
      delete(part);
    }
  }

  private void delete(Part part) {
    if (id.isEmpty()) return;
    try {
      change("DELETE", "parts/" + part.name, null);
    } catch (GrapevineException error) {
      drop(error); // That ends the part too.
    }
  }

  /** False without a stream: a daemon that has restarted may still have the part's instance. */
  synchronized boolean removeAtDaemon(Part part) {
    remove(part);
    return !id.isEmpty();
  }

  void close() {
    synchronized (this) {
      parts.values().forEach(this::remove);
      if (exitHook != null) exitHook.cancel();
      http.isClosed = true;
      drop(new Closed());
      if (reader != null) reader.interrupt(); // It may be pausing, or opening a stream.
    }
    join(reader);
    http.release();
  }

  private Json change(String method, String path, Object body) {
    // An interrupted thread must be able to close its part without breaking the others.
    boolean wasInterrupted = Thread.interrupted();
    try {
      return http.once(method, "sessions/" + id + "/" + path, body, Duration.ZERO);
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }

  private void start() {
    if (reader == null && !http.isClosed) {
      reader = thread(this::run);
      reader.start();
    }
    await(this, () -> !id.isEmpty() || failure != null, Part.FOREVER);
    if (http.isClosed) throw new Closed();
    if (Set.of(400, 401, 403).contains(statusOf(failure))) throw (Refused) failure;
  }

  private synchronized void drop(Exception reason) {
    id = "";
    if (stream != null) Deadline.close(stream);
    if (!http.isClosed && !reason.toString().equals(String.valueOf(failure))) {
      warn(reason.getMessage() + " (trying again)");
    }
    failure = reason;
    notifyAll();
  }

  private void run() {
    for (int failures = 0; !http.isClosed; failures++) {
      try {
        http.reset();
        stream = http.open("POST", "sessions", null, Duration.ZERO).body();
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

  /** A line without its end was cut, and will come again. */
  private void read(InputStream input) throws IOException {
    byte[] piece = new byte[64 << 10];
    var line = new ByteArrayOutputStream();
    while (line.size() <= LINE_BYTES_MAX) {
      int count = http.deadline.within(SILENCE_MAX, input, () -> input.read(piece));
      if (count < 0) break;
      // One character for each byte: String has the fastest search.
      String letters = new String(piece, 0, count, ISO_8859_1);
      int begin = 0;
      for (int end; (end = letters.indexOf('\n', begin)) >= 0; begin = end + 1) {
        line.write(piece, begin, end - begin);
        take(line.toString(UTF_8));
        line.reset();
      }
      line.write(piece, begin, count - begin);
    }
    throw new Unavailable("the connection to the daemon was lost");
  }

  private void take(String line) {
    if (!line.startsWith("data: ")) return;
    Json item = Json.parse(line.substring(6));
    Part part = parts.get(item.text("subscription"));
    if (part != null) {
      synchronized (part.lock) {
        part.take(item);
        part.lock.notifyAll();
      }
    } else if (item.text("type").equals("session")) {
      restore(item.text("id"));
    } else if (item.text("type").equals("ended")) {
      throw new Unavailable("the daemon has ended the stream: " + item.text("reason"));
    }
  }

  private synchronized void restore(String newId) {
    if (http.isClosed) throw new Closed();
    id = newId;
    failure = null;
    for (Part part : parts.values()) {
      try {
        attach(part);
      } catch (Refused refused) {
        warn("one of the " + part.route + " has ended: " + refused.getMessage());
      }
    }
    if (!id.isEmpty()) hasWaitingParts = false;
    notifyAll();
  }

  private static int statusOf(Exception error) {
    return error instanceof Refused refused ? refused.status : 0;
  }

  static boolean await(Object lock, BooleanSupplier isDone, Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    synchronized (lock) {
      try {
        while (!isDone.getAsBoolean()) {
          long left = deadline - System.nanoTime();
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
    System.getLogger("grapevine").log(System.Logger.Level.WARNING, message);
  }
}
