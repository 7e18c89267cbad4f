package grapevine;

import static grapevine.Http.escape;
import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Refused;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/** One overlay of the daemon of this host, which need not run yet. Threads can share it. */
public final class Client implements AutoCloseable {
  private final Http http;
  private final Session session;
  private final EventRoutes events;
  private final Publishers publishers;
  private final PublishQueue publishQueue;
  private final Duration timeout;
  final Lookups lookups;

  public Client() {
    this(new Options());
  }

  public Client(Options options) {
    http = new Http(options);
    session = new Session(http);
    events = new EventRoutes(session);
    publishers = new Publishers(events);
    publishQueue = new PublishQueue(events);
    lookups = new Lookups(session);
    timeout = options.timeout;
  }

  private Client(Client shared, Duration timeout) {
    http = shared.http;
    session = shared.session;
    events = shared.events;
    publishers = shared.publishers;
    publishQueue = shared.publishQueue;
    lookups = shared.lookups;
    this.timeout = timeout;
  }

  /**
   * The same client, whose methods wait for this time instead. What they open keeps the timeout of
   * the options. Closing either of the two closes both.
   */
  public Client withTimeout(Duration timeout) {
    return new Client(this, timeout);
  }

  public Duration timeout() {
    return timeout;
  }

  /**
   * Closes its workers, flushes its publishers, deregisters its instances, and ends all else that
   * it has opened. If one of its jobs calls this, it returns at once and the rest follows.
   */
  @Override
  public void close() {
    var workers = new ArrayList<Worker>();
    for (Part part : session.parts()) {
      if (part instanceof Worker worker) workers.add(worker);
    }
    workers.forEach(Worker::beginClosing);
    if (Worker.isInJobOf(session)) {
      Thread closer = Session.thread(this::close);
      closer.setDaemon(false); // The publishers must be flushed before the program ends.
      closer.start();
      return;
    }
    workers.forEach(Worker::close); // The running jobs may still use the client.
    publishers.close();
    session.close(limit());
    publishQueue.release();
    BackgroundLog.flush();
  }

  /** Waits until the daemon has all registrations and subscriptions of this client. */
  public void ready() {
    session.ready(limit());
  }

  /**
   * Any route. A path without a leading / is below the overlay. The body is made of maps and lists,
   * or is null. {@link Json#as} turns the answer into a record.
   */
  public Json request(String method, String path, Object body) {
    return http.request(method, path, body, limit(), Duration.ZERO);
  }

  /** Returns the id of the event. Waits while a member cannot keep up. */
  public String publish(String topic, byte[] payload, String... after) {
    return events.publish(topic, payload, List.of(after), limit());
  }

  public String publish(String topic, String text, String... after) {
    return publish(topic, text.getBytes(UTF_8), after);
  }

  /**
   * As {@code publish}, without waiting. These calls keep their order. Do not change the payload
   * before the future completes, and do not block in its callbacks.
   */
  public CompletableFuture<String> publishAsync(String topic, byte[] payload, String... after) {
    return publishQueue.add(topic, payload, List.of(after), limit());
  }

  /** For many events whose ids you do not need. */
  public Publisher publisher() {
    return publishers.open();
  }

  /** Follows all events. */
  public Subscription subscribe() {
    return subscribe(new Filter());
  }

  /** An empty array is refused. */
  public Subscription subscribe(String... topics) {
    return subscribe(new Filter().topics(topics));
  }

  public Subscription subscribe(Filter filter) {
    return session.add(new Subscription(session, filter), limit());
  }

  /** Lists an instance while this process runs. */
  public Registration register(Service service) {
    return session.add(new Registration(session, service), limit());
  }

  /** Keeps a copy of the available instances that have all these tags. */
  public Lookup lookup(String name, String... tags) {
    Lookup lookup = lookups.open(name, List.of(tags));
    ServiceList list = lookup.list;
    if (list.version > 0) return lookup;
    try {
      session.awaitList(list, limit());
      return lookup;
    } catch (GrapevineException failure) {
      lookup.close();
      throw failure;
    }
  }

  public List<Member> members() {
    return request("GET", "members", null)
        .each("members")
        .map(each -> each.as(Member.class))
        .toList();
  }

  /** The record of the member with this name or id; with "", of this one. */
  public Map<String, String> record(String member) {
    String path = member.isEmpty() ? "record" : "members/" + escape(member) + "/record";
    return Subscription.readRecord(request("GET", path, null).each("items"));
  }

  public void setRecord(String key, String value) {
    request("PUT", "record/" + escape(key), Map.of("value", value));
  }

  public void deleteRecord(String key) {
    onKey(() -> request("DELETE", "record/" + escape(key), null));
  }

  /** A key of the shared map. */
  public Optional<Entry> get(String key) {
    var limit = limit();
    return read(RawEntries.pathOf(key), limit).flatMap(first -> whole(first, limit));
  }

  /** Waits for the present keys that begin with the prefix, and keeps a copy of them current. */
  public FollowedKeys follow(String prefix) {
    return new FollowedKeys(session, prefix, null).open(limit());
  }

  /**
   * As {@link #follow}, for a program that must start while its daemon is away. After a second at
   * most, it returns with a stale saved copy. Without one, it waits for a daemon that is only slow,
   * up to the client's timeout: see {@link FollowedKeys#hasCopy}. The values are saved unencrypted,
   * in the folder of the saved lists.
   */
  public FollowedKeys followSaved(String prefix) {
    return new FollowedKeys(session, prefix, lookups.folder).open(limit());
  }

  /**
   * As {@link #followSaved}, but a prefix above the daemon's limit also begins with the saved copy.
   * It is public for the provider for OpenFeature, which is in another jar.
   *
   * @hidden
   */
  public FollowedKeys followSavedToleratingOversize(String prefix) {
    return new FollowedKeys(session, prefix, lookups.folder).tolerateOversize().open(limit());
  }

  public Entry put(String key, String text) {
    return put(key, text.getBytes(UTF_8), Duration.ZERO);
  }

  /**
   * The value expires after {@code ttl}, unless that is zero. Waits up to a second until the
   * followed keys of this client have the write.
   */
  public Entry put(String key, byte[] value, Duration ttl) {
    var limit = limit();
    String path = "state/" + escape(key) + "?with_value=0";
    if (!ttl.isZero()) path += "&ttl_ms=" + ttl.toMillis();
    byte[] own = value.clone(); // The entry must not change with the caller's array.
    Entry written = Entry.read(request("PUT", path, new Http.RawBody(own)), own);
    FollowedKeys.awaitWrite(session, written, limit);
    return written;
  }

  /** Changes a counter. */
  public Entry add(String key, long amount) {
    return change(key, Map.of(amount < 0 ? "subtract" : "add", Math.abs(amount)));
  }

  public Entry changeSet(String key, Collection<String> add, Collection<String> remove) {
    return change(key, Map.of("elements_add", add, "elements_remove", remove));
  }

  public void delete(String key) {
    onKey(() -> request("DELETE", "state/" + escape(key), null));
  }

  /** All keys of the shared map that begin with the prefix, sorted. */
  public List<Entry> entries(String prefix) {
    var found = new ArrayList<Entry>();
    var limit = limit();
    String after = "";
    do {
      String query = "limit=1000&prefix=" + escape(prefix) + "&after=" + escape(after);
      var page = RawEntries.parse(http.getBytes("state?raw=1&" + query, limit));
      page.entries().forEach(each -> whole(each, limit).ifPresent(found::add));
      after = page.next();
    } while (!after.isEmpty());
    return found;
  }

  /** Asks all members, or those that match conditions such as "dc=fra". */
  public Query.Result ask(String name, byte[] payload, Duration timeout, String... where) {
    var body = new HashMap<String, Object>(Map.of("name", name, "payload_base64", payload));
    body.putAll(Map.of("filter", List.of(where), "timeout_ms", timeout.toMillis()));
    Json result = http.request("POST", "queries", body, limit(), timeout);
    var missing = new TreeMap<String, String>();
    result.each("missing").forEach(each -> missing.put(each.text("name"), each.text("reason")));
    var answers =
        result
            .each("answers")
            .map(each -> new Query.Answer(each.get("member").text("name"), each.bytes("payload")));
    return new Query.Result(answers.toList(), missing);
  }

  /** Answers the queries of this name. */
  public Handler serve(String name, Function<Query, byte[]> answer) {
    return session.add(new Handler(session, name, answer), limit());
  }

  /** Runs one job at a time, with no timeout. */
  public Worker work(String topic, String group, Worker.Task task) {
    return work(topic, group, task, new WorkOptions());
  }

  /** Runs the task for the events of a topic pattern that this worker gets as one of the group. */
  public Worker work(String topic, String group, Worker.Task task, WorkOptions options) {
    return session.add(new Worker(session, topic, group, task, options), limit());
  }

  /** Runs one job at a time, with no timeout. */
  public Worker workAsync(String topic, String group, Worker.AsyncTask task) {
    return workAsync(topic, group, task, new WorkOptions());
  }

  /** As {@code work}, for a task that returns a future. The job keeps its slot until that ends. */
  public Worker workAsync(String topic, String group, Worker.AsyncTask task, WorkOptions options) {
    return work(topic, group, Worker.awaiting(task), options);
  }

  /** Makes a group store its jobs, also before its first worker. Repeating it does no harm. */
  public void declare(String topic, String group) {
    http.putIdempotent("groups/" + escape(group), Map.of("topic", topic), limit());
  }

  /** As {@link #declare}, but a new group skips the events that were published before. */
  public void declareFromNow(String topic, String group) {
    var body = Map.of("topic", topic, "from_now", true);
    http.putIdempotent("groups/" + escape(group), body, limit());
  }

  private TimeLimit limit() {
    return TimeLimit.after(timeout);
  }

  private Entry change(String key, Object body) {
    return Entry.read(request("PUT", "state/" + escape(key), body));
  }

  /** Reads the further pages of a set, which can be deleted or replaced meanwhile. */
  private Optional<Entry> whole(Entry page, TimeLimit limit) {
    if (page.elements() == null || page.count() <= page.elements().size()) return Optional.of(page);
    String path = RawEntries.pathOf(page.key()) + "&elements_after=";
    var all = new ArrayList<String>();
    while (all.addAll(page.elements())) {
      var next = read(path + escape(all.get(all.size() - 1)), limit);
      if (next.map(Entry::elements).isEmpty()) return next;
      page = next.get();
    }
    return Optional.of(
        new Entry(page.key(), "set", page.version(), null, all.size(), List.copyOf(all)));
  }

  private Optional<Entry> read(String path, TimeLimit limit) {
    return onKey(() -> RawEntries.parseOne(http.getBytes(path, limit)));
  }

  /** Empty if the key does not exist. */
  private static <T> Optional<T> onKey(Supplier<T> request) {
    try {
      return Optional.of(request.get());
    } catch (Refused refused) {
      if (refused.status == 404 && refused.field.equals("key")) return Optional.empty();
      throw refused;
    }
  }
}
