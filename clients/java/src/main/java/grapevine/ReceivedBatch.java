package grapevine;

/** The events of one item "batch", and how far the application has read them. */
final class ReceivedBatch {
  private final Json item;
  private final EventBatch events;
  private final String publisher;
  private final String idPrefix;
  private final String idSuffix;
  private final long firstSequence;
  private final long publishedAtMs;
  private int readCount;

  ReceivedBatch(Json item, EventBatch events) {
    this.item = item;
    this.events = events;
    publisher = item.text("publisher");
    idPrefix = EventBatch.idPrefix(item);
    idSuffix = EventBatch.idSuffix(item);
    firstSequence = item.number("sequence");
    publishedAtMs = item.number("published_at_ms");
  }

  boolean isAtEnd() {
    return readCount == events.count();
  }

  /** Null if no further event matches the subscription. */
  Item.Event next() {
    while (!isAtEnd()) {
      long sequence = firstSequence + readCount++;
      String topic = events.nextTopic();
      if (topic.isEmpty()) continue;
      String id = idPrefix + sequence + idSuffix;
      return new Item.Event(id, topic, events.payload(), publisher, sequence, publishedAtMs);
    }
    return null;
  }

  /** The entries of the cursor that the read events have changed. */
  String cursor() {
    if (readCount == 0) return "";
    String place = "at:" + item.text("life") + "-" + (item.number("offset") + readCount);
    return place + "," + idPrefix + item.number("channel") + ":" + (firstSequence + readCount - 1);
  }
}
