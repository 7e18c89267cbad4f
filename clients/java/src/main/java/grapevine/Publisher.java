package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.NotPublished;
import java.io.Serializable;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Publishes many events in order, and sends none twice. It sends at once when it is idle, and
 * collects a batch while a request is under way. Threads can share it.
 */
public final class Publisher implements AutoCloseable {
  private static final int BUFFER_BYTES_MAX = 1 << 20; // One larger event fits an empty buffer.
  private final EventRoutes routes;
  private final Consumer<Publisher> whenEnded;
  private final Thread sender = Session.thread(this::run);
  private final Object lock = new Object(); // Guards the following fields.
  private final Deque<EventBatch> waiting = new ArrayDeque<>();
  private final FailureList failures = new FailureList();
  private int waitingBytes;
  private long acceptedCount;
  private long finishedCount;
  private String lastTopic = "";
  private byte[] lastTopicBytes = {};
  private boolean isClosed;

  /**
   * The events from first to last have failed; a publisher numbers its events from 0. If {@code
   * wasSent}, they may have been published.
   */
  public record Failure(long first, long last, RuntimeException cause, boolean wasSent)
      implements Serializable {
    @Override
    public String toString() {
      String outcome = wasSent ? " may not have been published: " : " were not published: ";
      return "the events " + first + " to " + last + outcome + cause.getMessage();
    }
  }

  Publisher(EventRoutes routes, Consumer<Publisher> whenEnded) {
    this.routes = routes;
    this.whenEnded = whenEnded;
    sender.start();
  }

  /** Copies the event into the buffer. Waits while that is full. */
  public void publish(String topic, byte[] payload) {
    if (!tryPublish(topic, payload)) await(() -> tryPublish(topic, payload));
  }

  public void publish(String topic, String text) {
    publish(topic, text.getBytes(UTF_8));
  }

  /** As {@code publish}, but returns false if the buffer is full. */
  public boolean tryPublish(String topic, byte[] payload) {
    synchronized (lock) {
      if (isClosed) throw new Closed();
      if (!topic.equals(lastTopic)) {
        lastTopic = topic;
        lastTopicBytes = topic.getBytes(UTF_8);
      }
      if (!EventBatch.isAllowed(lastTopicBytes, payload)) {
        throw new IllegalArgumentException(
            "the event is too large; use at most 128 bytes as topic, and 1 MiB as payload");
      }
      int size = EventBatch.sizeOf(lastTopicBytes, payload);
      if (waitingBytes > 0 && waitingBytes + size > BUFFER_BYTES_MAX) return false;
      if (waiting.isEmpty()) lock.notifyAll();
      while (waiting.isEmpty() || !waiting.getLast().add(lastTopicBytes, payload)) {
        waiting.add(new EventBatch());
      }
      waitingBytes += size;
      acceptedCount++;
      return true;
    }
  }

  /**
   * Waits for all earlier events. Throws {@link NotPublished} for failures since the last flush.
   */
  public void flush() {
    synchronized (lock) {
      long count = acceptedCount;
      await(() -> finishedCount >= count);
      var all = failures.take();
      if (!all.isEmpty()) throw new NotPublished(all);
    }
  }

  /** Accepts no more events, flushes, and ends its thread. */
  @Override
  public void close() {
    beginClosing();
    awaitEnd();
    flush();
  }

  void beginClosing() {
    synchronized (lock) {
      isClosed = true;
      lock.notifyAll();
    }
  }

  /** An interrupted thread often closes and then exits, so it waits a short time too. */
  void awaitEnd() {
    boolean isInterrupted = Thread.interrupted();
    try {
      sender.join((isInterrupted ? Session.ANSWER_TIME : Part.FOREVER).toMillis());
    } catch (InterruptedException interruption) {
      isInterrupted = true;
    }
    BackgroundLog.flush();
    if (isInterrupted) Thread.currentThread().interrupt();
  }

  /** It needs no limit, because each request of the sender has one. */
  private void await(BooleanSupplier isDone) {
    Session.await(lock, isDone, TimeLimit.after(Part.FOREVER));
  }

  private void run() {
    for (EventBatch batch; (batch = nextBatch()) != null; ) {
      var delivery = new BatchDelivery(routes);
      delivery.send(batch, finishedCount); // Only this thread changes that count.
      finish(batch, delivery);
    }
    whenEnded.accept(this);
  }

  private EventBatch nextBatch() {
    synchronized (lock) {
      await(() -> isClosed || !waiting.isEmpty());
      EventBatch batch = waiting.poll();
      if (batch != null) waitingBytes -= batch.size();
      lock.notifyAll();
      return batch;
    }
  }

  private void finish(EventBatch batch, BatchDelivery delivery) {
    synchronized (lock) {
      finishedCount += batch.count();
      if (delivery.outage() != null && !waiting.isEmpty()) {
        delivery.failures.add(
            new Failure(finishedCount, acceptedCount - 1, delivery.outage(), false));
        finishedCount = acceptedCount;
        waiting.clear();
        waitingBytes = 0;
      }
      List<Failure> failed = delivery.failures.take();
      failed.forEach(failures::add);
      if (!failed.isEmpty()) BackgroundLog.warn(new NotPublished(failed).getMessage());
      lock.notifyAll();
    }
  }
}
