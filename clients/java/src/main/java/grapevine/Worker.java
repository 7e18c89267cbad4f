package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Refused;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.LockSupport;

/** Runs jobs of one group, each on a thread, until it is closed. */
public final class Worker extends Part {
  // The daemon's limit. At the limit, another request follows.
  private static final int ANSWERS_PER_REQUEST_MAX = 1024;
  // The daemon keeps no more. At the limit, the text is cut.
  private static final int ERROR_BYTES_MAX = 512;
  // JSON makes up to 6 bytes of one, and 256 * 512 * 6 is half of the daemon's limit for a body.
  private static final int ANSWERS_WITH_ERRORS_MAX = 256;
  private static final ThreadLocal<Session> SESSION_OF_JOB = new ThreadLocal<>();
  private final String group;
  private final Task task;
  private final Duration timeout; // Null without one.
  private final FailureLog failures;
  private final ExecutorService threads = Executors.newCachedThreadPool(Session::thread);
  private final Set<Job> running = Collections.newSetFromMap(new IdentityHashMap<>());
  private final List<Answer> answers = new ArrayList<>(); // Not confirmed yet, oldest first.
  private String claimedIn = ""; // The last stream that got the list of running jobs.
  private boolean isSending;
  private Thread closer; // Null until the worker begins to close.
  private boolean isClosed;

  /**
   * Returning finishes the job. After an exception, the group tries it again. Java discards the
   * value of a lambda here, so one that gives a future must be an {@link AsyncTask}.
   */
  @FunctionalInterface
  public interface Task {
    void run(Job job) throws Exception;
  }

  /** The job ends with the future. If that fails or is cancelled, the group tries it again. */
  @FunctionalInterface
  public interface AsyncTask {
    Future<?> start(Job job) throws Exception;
  }

  private record Answer(String id, boolean isDone, String errorText) {}

  Worker(Session session, String topic, String group, Task task, WorkOptions options) {
    super(session, "workers", options.fields);
    wanted.putAll(Map.of("topic", topic, "group", group));
    this.group = group;
    this.task = task;
    timeout = wanted.get("timeout_ms") instanceof Long ms ? Duration.ofMillis(ms) : null;
    failures = new FailureLog(session.http.deadline, group);
  }

  /**
   * Starts no further job, and waits until the running ones have ended and the daemon has their
   * results. If a job of this client calls this, it returns at once and the rest follows.
   */
  @Override
  public void close() {
    Thread closing = beginClosing();
    if (isInJobOf(session)) return;
    if (Session.awaitClosing(lock, () -> isClosed, TimeLimit.after(FOREVER))) Session.join(closing);
  }

  /** Waits until the worker has closed. Throws the refusal of the daemon if that has ended it. */
  public void awaitEnd() {
    until(() -> false, FOREVER);
    close();
  }

  /** Also waits for a future in a future, which thenApply gives in place of thenCompose. */
  static Task awaiting(AsyncTask task) {
    Objects.requireNonNull(task, "the task is null");
    return job -> {
      Object result = task.start(job);
      try {
        while (result instanceof Future<?> future) result = future.get();
      } catch (ExecutionException failed) {
        throw failed.getCause() instanceof Exception cause ? cause : failed;
      }
    };
  }

  static boolean isInJobOf(Session session) {
    return SESSION_OF_JOB.get() == session;
  }

  Thread beginClosing() {
    synchronized (lock) {
      if (closer == null) {
        wanted.put("slots", 0);
        attachedTo = "";
        closer = Session.thread(this::finishClosing);
        closer.start();
      }
      return closer;
    }
  }

  private void finishClosing() {
    session.update(this);
    Session.await(lock, running::isEmpty, TimeLimit.after(FOREVER));
    failures.repetitions.flush();
    Session.await(lock, () -> answers.isEmpty() || error != null, session.limit());
    boolean isDelivered;
    synchronized (lock) {
      isDelivered = answers.isEmpty();
    }
    if (isDelivered) {
      super.close();
    } else {
      BackgroundLog.warn(
          "jobs of the group '%s' may run again, because the daemon has not got their results"
              .formatted(group));
      session.remove(this);
    }
    synchronized (lock) {
      isClosed = true;
      lock.notifyAll();
    }
  }

  @Override
  void end(GrapevineException reason) {
    super.end(reason);
    threads.shutdown();
  }

  /** Adds the unconfirmed jobs to the first PUT of a stream. The caller holds the lock. */
  void claimJobs(String streamId, Map<String, Object> body) {
    if (streamId.equals(claimedIn)) return;
    claimedIn = streamId;
    var ids = new ArrayList<String>();
    running.forEach(job -> ids.add(job.event().id()));
    answers.forEach(answer -> ids.add(answer.id));
    body.put("running", ids);
  }

  @Override
  void answered(Json answer) {
    synchronized (lock) {
      if (canSend()) threads.execute(this::sendAnswers);
    }
  }

  /** Leaves a job unstarted during the closing. The daemon takes it back with the part. */
  @Override
  void take(Json item) {
    if (!item.text("type").equals("job") || closer != null || error != null) return;
    var job = new Job(Subscription.readEvent(item), (int) item.number("attempt"));
    if (timeout != null) job.becomeOverdueAt(TimeLimit.after(timeout));
    threads.execute(() -> run(job));
    running.add(job);
  }

  private void run(Job job) {
    SESSION_OF_JOB.set(session);
    String id = job.event().id();
    boolean isDone = false;
    String errorText = "";
    try {
      task.run(job);
      isDone = true;
    } catch (Throwable thrown) {
      Throwable failure = FailureLog.printable(thrown);
      errorText = cutError(FailureLog.describe(failure));
      failures.add(job, failure);
    } finally {
      Thread.interrupted(); // A flag that the task has left would end the request.
      synchronized (lock) {
        running.remove(job);
        answers.add(new Answer(id, isDone, errorText));
        if (closer != null) lock.notifyAll();
      }
      sendAnswers();
    }
  }

  /** Also replaces lone surrogates, which UTF-8 cannot have. */
  private static String cutError(String text) {
    var bytes = ByteBuffer.allocate(ERROR_BYTES_MAX);
    var encoder = UTF_8.newEncoder().onMalformedInput(CodingErrorAction.REPLACE);
    encoder.encode(CharBuffer.wrap(text), bytes, true);
    return UTF_8.decode(bytes.flip()).toString();
  }

  /** Returns at once if another thread is sending: that one sends the new answers next. */
  private void sendAnswers() {
    synchronized (lock) {
      if (isSending) return;
      isSending = true;
    }
    for (int errors = 0; ; ) {
      String streamId;
      List<Answer> batch;
      synchronized (lock) {
        isSending = canSend();
        if (!isSending) return;
        streamId = claimedIn;
        batch = List.copyOf(answers.subList(0, Math.min(answers.size(), ANSWERS_PER_REQUEST_MAX)));
      }
      if (!batch.stream().allMatch(Answer::isDone)) {
        batch = batch.subList(0, Math.min(batch.size(), ANSWERS_WITH_ERRORS_MAX));
      }
      if (post(streamId, batch)) errors = 0;
      else LockSupport.parkNanos(Http.pauseMs(errors++) * 1_000_000);
    }
  }

  private boolean canSend() {
    return !answers.isEmpty()
        && error == null
        && claimedIn.equals(acceptedIn)
        && claimedIn.equals(session.id);
  }

  /** Keeps the stream after a failure if it can, because its end would fail the running jobs. */
  private boolean post(String streamId, List<Answer> batch) {
    var done = new ArrayList<String>();
    var failed = new ArrayList<String>();
    batch.forEach(answer -> (answer.isDone ? done : failed).add(answer.id));
    var errors = batch.stream().filter(answer -> !answer.isDone).map(Answer::errorText).toList();
    Map<String, Object> body =
        failed.isEmpty()
            ? Map.of("done", done)
            : Map.of("done", done, "failed", failed, "errors", errors);
    String path = "sessions/" + streamId + "/workers/" + name + "/answers";
    try {
      session.http.once("POST", path, body, session.limit());
    } catch (RuntimeException failure) {
      if (error == null) recover(streamId, failure);
      return false;
    }
    synchronized (lock) {
      // A newer stream may have claimed these jobs, and then waits for their answers.
      if (claimedIn.equals(streamId)) answers.subList(0, batch.size()).clear();
      if (closer != null) lock.notifyAll();
    }
    return true;
  }

  private void recover(String streamId, RuntimeException failure) {
    Thread.interrupted(); // The application may still interrupt the thread of an ended job.
    if (failure instanceof Refused refused && Session.isFinal(refused)) {
      BackgroundLog.warn("one of the workers has ended: " + refused.getMessage());
      end(refused);
      session.remove(this);
    } else if (failure instanceof Refused refused && refused.status == 404) {
      session.drop(streamId, refused);
    } else {
      session.http.reset();
    }
  }
}
