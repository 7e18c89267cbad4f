package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Items in order. */
public final class Subscription extends Part {
  private final Queue<Unread> unread = new ArrayDeque<>(); // The daemon limits it.
  private final Map<String, String> position = new HashMap<>();
  private final CountLog losses;
  private boolean isCursorPending; // Items can overtake the answer that has the first cursor.
  private volatile String missedCause = "";
  private ReceivedBatch batch; // Not null while a part of a batch has been read.
  volatile String reported = ""; // The progress that the daemon knows.

  private record Unread(Json data, EventBatch events) {}

  Subscription(Session session, Filter filter) {
    super(session, "subscriptions", filter.body());
    var topics = new Json(wanted).each("topics").map(Json::text).toList();
    losses = new CountLog(session.http.deadline, count -> describeLoss(topics, count));
    wanted.put("reports_progress", true);
    begin(filter.cursor);
  }

  /** The position after the last item that you have got. Store it to continue there. */
  public String cursor() {
    synchronized (lock) {
      if (batch != null) pass(batch.cursor());
      return String.join(",", position.values());
    }
  }

  /**
   * The cause of the last {@link Item.Missed} that you have got, such as "daemon_restart". It is
   * empty before the first one, and if that item has none.
   */
  public String missedCause() {
    return missedCause;
  }

  /** False while the daemon is away or silent, and after the subscription has ended. */
  public boolean isConnected() {
    return error == null && session.isLive(session.id);
  }

  /** The next item; empty after the timeout, or when the subscription is closed. */
  public Optional<Item> next(Duration timeout) {
    long begun = System.nanoTime();
    do {
      Item item = poll();
      if (item != null) return Optional.of(item);
      if (!attachedTo.equals(session.id)) session.update(this);
    } while (until(this::hasItem, timeout.minusNanos(System.nanoTime() - begun)));
    return Optional.empty();
  }

  /** All items, until the subscription is closed. */
  public Stream<Item> stream() {
    return Stream.generate(() -> next(FOREVER).orElse(null))
        .takeWhile(Objects::nonNull)
        .onClose(this::close);
  }

  private boolean hasItem() {
    return !isAllRead() && !isCursorPending;
  }

  private boolean isAllRead() {
    return batch == null && unread.isEmpty();
  }

  private Item poll() {
    synchronized (lock) {
      while (error == null && hasItem()) {
        Item item = batch == null ? readItem(unread.remove()) : readFromBatch();
        if (item != null) return item;
      }
      return null;
    }
  }

  private Item readItem(Unread next) {
    String type = next.data.text("type");
    if (type.equals("position") || type.equals("paused")) position.clear();
    if (type.equals("paused")) attachedTo = "";
    pass(next.data.text("cursor"));
    if (next.events != null) batch = new ReceivedBatch(next.data, next.events);
    Item item = read(type, next.data);
    if (item instanceof Item.Missed) missedCause = next.data.text("cause");
    return item;
  }

  private Item readFromBatch() {
    Item event = batch.next();
    if (batch.isAtEnd()) {
      pass(batch.cursor());
      batch = null;
    }
    return event;
  }

  /** The position in the daemon's log that the application has reached, or an empty string. */
  String progress() {
    synchronized (lock) {
      if (batch != null) pass(batch.cursor());
      return position.getOrDefault("at:", "at:").substring("at:".length());
    }
  }

  private void begin(String cursor) {
    pass(cursor);
    reported = progress();
  }

  private void pass(String cursor) {
    if (cursor.isEmpty()) return;
    for (String entry : cursor.split(",")) {
      position.put(entry.substring(0, entry.indexOf(':') + 1), entry);
    }
  }

  private static Item read(String type, Json data) {
    return switch (type) {
      case "event" -> readEvent(data);
      case "gap" -> data.as(Item.Gap.class);
      case "missed", "state_reload" -> data.as(Item.Missed.class);
      case "member" -> data.as(Item.MemberChange.class);
      case "record" -> new Item.RecordChange(data.text("member"), readRecord(data.each("changes")));
      case "state" -> new Item.KeyChange(data.text("key"), Entry.read(data.get("entry")));
      case "service" -> data.as(Item.ServiceChange.class);
      default -> null;
    };
  }

  /** Without reflection, because events are frequent. */
  static Item.Event readEvent(Json data) {
    return new Item.Event(
        data.text("id"),
        data.text("topic"),
        data.bytes("payload"),
        data.text("publisher"),
        data.number("sequence"),
        data.number("published_at_ms"));
  }

  static Map<String, String> readRecord(Stream<Json> values) {
    var record = new TreeMap<String, String>();
    for (Json each : values.toList()) {
      byte[] value = each.bytes("value");
      record.put(each.text("key"), value == null ? null : new String(value, UTF_8));
    }
    return record;
  }

  @Override
  Map<String, Object> body() {
    if (!position.isEmpty()) wanted.put("cursor", cursor());
    isCursorPending = position.isEmpty() && isAllRead();
    return isAllRead() ? super.body() : null;
  }

  @Override
  void answered(Json answer) {
    synchronized (lock) {
      if (position.isEmpty()) begin(answer.text("cursor"));
      isCursorPending = false;
      lock.notifyAll();
    }
  }

  @Override
  void end(GrapevineException reason) {
    losses.flush();
    super.end(reason);
  }

  /** Only an item "batch" has events. */
  void take(Json item, EventBatch events) {
    if (item.text("type").equals("gap")) losses.add(item.number("last") - item.number("first") + 1);
    unread.add(new Unread(item, events));
  }

  private static String describeLoss(List<String> topics, long count) {
    return "the subscription to '%s' has lost %s event(s), counted over all topics: "
            .formatted(topics.isEmpty() ? ">" : String.join(", ", topics), count)
        + "the program has read too slowly, or a daemon was stopped or cut off; "
        + "read faster or raise retention_bytes, and read the present state again";
  }
}
