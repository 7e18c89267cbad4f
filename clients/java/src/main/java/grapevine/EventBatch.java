package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Events in the format of docs/reference/batches.md. They can be read once, in their order. */
final class EventBatch {
  static final int TOPIC_BYTES_MAX = 128;
  static final int PAYLOAD_BYTES_MAX = 1 << 20;
  private static final int EVENTS_MAX = 1024;
  private static final int BYTES_MAX = 128 << 10; // A single event may be larger.
  private static final int HEAD_BYTES = 5;
  private ByteBuffer entries = ByteBuffer.allocate(0); // Its position is the end of the entries.
  private int count;
  private int topicAt;
  private int payloadAt;
  private int nextAt;
  private String topic = "";

  static EventBatch parse(byte[] bytes) throws IOException {
    var batch = new EventBatch();
    batch.entries = ByteBuffer.wrap(bytes).position(bytes.length);
    long at = 0;
    for (; at + HEAD_BYTES <= bytes.length; batch.count++) {
      long payloadBytes = Integer.toUnsignedLong(batch.entries.getInt((int) at + 1));
      at += HEAD_BYTES + Byte.toUnsignedInt(bytes[(int) at]) + payloadBytes;
    }
    if (at != bytes.length) throw new IOException("a batch ends within an event");
    return batch;
  }

  static int sizeOf(byte[] topic, byte[] payload) {
    return HEAD_BYTES + topic.length + payload.length;
  }

  static boolean isAllowed(byte[] topic, byte[] payload) {
    return topic.length <= TOPIC_BYTES_MAX && payload.length <= PAYLOAD_BYTES_MAX;
  }

  /** The id of an event. The source has publisher and epoch, and the run its first sequence. */
  static String idOf(Json source, Json run, int index) {
    return idPrefix(source) + (run.number("sequence") + index) + idSuffix(run);
  }

  static String idPrefix(Json source) {
    return source.text("publisher") + "-" + source.number("epoch") + "-";
  }

  static String idSuffix(Json run) {
    return run.number("channel") == 0 ? "" : "-" + run.number("channel");
  }

  /** False if the batch is full. */
  boolean add(byte[] topic, byte[] payload) {
    int size = size() + sizeOf(topic, payload);
    if (count == EVENTS_MAX || (count > 0 && size > BYTES_MAX)) return false;
    if (size > entries.capacity()) {
      int capacity = Math.max(size, Math.min(4 * size(), BYTES_MAX));
      entries = ByteBuffer.allocate(capacity).put(entries.flip());
    }
    entries.put((byte) topic.length).putInt(payload.length).put(topic).put(payload);
    count++;
    return true;
  }

  int count() {
    return count;
  }

  int size() {
    return entries.position();
  }

  byte[] bytes() {
    return Arrays.copyOf(entries.array(), size());
  }

  /** Moves to the next event, which must exist, and returns its topic. */
  String nextTopic() {
    byte[] bytes = entries.array();
    int from = nextAt + HEAD_BYTES;
    int to = from + Byte.toUnsignedInt(bytes[nextAt]);
    if (!Arrays.equals(bytes, from, to, bytes, topicAt, payloadAt)) {
      topic = new String(bytes, from, to - from, UTF_8);
    }
    topicAt = from;
    payloadAt = to;
    nextAt = to + entries.getInt(nextAt + 1);
    return topic;
  }

  byte[] payload() {
    return Arrays.copyOfRange(entries.array(), payloadAt, nextAt);
  }
}
