package grapevine;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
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

  /** The receiver gets null as the events of every item but "batch". */
  ItemParser(BiConsumer<Json, EventBatch> receiver) {
    this.receiver = receiver;
  }

  void feed(byte[] piece, int count) throws IOException {
    // One character for each byte: String has the fastest search.
    String letters = new String(piece, 0, count, ISO_8859_1);
    for (int at = 0; at < count; ) {
      at = batchItem == null ? readLine(piece, at, letters) : readEvents(piece, at, count);
    }
  }

  private int readLine(byte[] piece, int at, String letters) throws IOException {
    int end = letters.indexOf('\n', at);
    partial.write(piece, at, (end < 0 ? letters.length() : end) - at);
    checkSize(partial.size());
    if (end < 0) return letters.length();
    String line = partial.toString(UTF_8);
    partial.reset();
    if (line.startsWith("data: ")) {
      Json item = Json.parse(line.substring(6));
      if (item.text("type").equals("batch")) batchItem = item;
      else receiver.accept(item, null);
    }
    return end + 1;
  }

  private int readEvents(byte[] piece, int at, int end) throws IOException {
    long size = batchItem.number("bytes");
    checkSize(size);
    int count = (int) Math.min(end - at, size - partial.size());
    partial.write(piece, at, count);
    if (partial.size() == size) {
      receiver.accept(batchItem, EventBatch.parse(partial.toByteArray()));
      partial.reset();
      batchItem = null;
    }
    return at + count;
  }

  private static void checkSize(long size) throws IOException {
    if (size < 0 || size > ITEM_BYTES_MAX) throw new IOException("an item has " + size + " bytes");
  }
}
