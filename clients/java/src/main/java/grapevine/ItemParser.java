package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.function.BiConsumer;

/** Splits one stream into items. An item without its end was cut, and will come again. */
final class ItemParser {
  private static final int ITEM_BYTES_MAX = 64 << 20;
  private final BiConsumer<Json, EventBatch> receiver;
  private final ByteArrayOutputStream partial = new ByteArrayOutputStream();
  private Json batchItem; // Not null while the bytes of its events are expected.
  private byte[] events;
  private int eventBytesRead;

  /** The receiver gets null as the events of every item but "batch". */
  ItemParser(BiConsumer<Json, EventBatch> receiver) {
    this.receiver = receiver;
  }

  /** The index of the first line feed, or {@code end} without one. */
  static int endOfLine(byte[] bytes, int at, int end) {
    while (at < end && bytes[at] != '\n') at++;
    return at;
  }

  void feed(byte[] piece, int count) throws IOException {
    for (int at = 0; at < count; ) {
      at = batchItem == null ? readLine(piece, at, count) : readEvents(piece, at, count);
    }
  }

  private int readLine(byte[] piece, int at, int count) throws IOException {
    int end = endOfLine(piece, at, count);
    partial.write(piece, at, end - at);
    checkSize(partial.size());
    if (end == count) return count;
    String line = partial.toString(UTF_8);
    partial.reset();
    if (line.startsWith("data: ")) {
      Json item = Json.parse(line.substring(6));
      if (item.text("type").equals("batch")) beginBatch(item);
      else receiver.accept(item, null);
    }
    return end + 1;
  }

  private void beginBatch(Json item) throws IOException {
    checkSize(item.number("bytes"));
    batchItem = item;
    events = new byte[(int) item.number("bytes")];
    eventBytesRead = 0;
  }

  private int readEvents(byte[] piece, int at, int end) throws IOException {
    int count = Math.min(end - at, events.length - eventBytesRead);
    System.arraycopy(piece, at, events, eventBytesRead, count);
    eventBytesRead += count;
    if (eventBytesRead == events.length) {
      receiver.accept(batchItem, EventBatch.parse(events));
      batchItem = null;
      events = null;
    }
    return at + count;
  }

  private static void checkSize(long size) throws IOException {
    if (size < 0 || size > ITEM_BYTES_MAX) throw new IOException("an item has " + size + " bytes");
  }
}
