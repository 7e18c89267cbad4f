package grapevine;

import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** A copy of the keys below a prefix. Reads use whole keys, and do not wait. */
public final class FollowedKeys extends Part {
  private static final Duration OWN_WRITE_TIME = Duration.ofSeconds(1);
  private static final Duration OWN_WRITE_INTERVAL = Duration.ofMillis(20);
  private static final Duration FIRST_KEYS_TIME = Duration.ofSeconds(1); // Then it reads the file.
  private final String prefix;
  private final ListFolder folder; // Null if the copy is not saved.
  private boolean hasStreamFailed;
  private volatile boolean toleratesOversize;
  private final KeyMap current = new KeyMap();
  private volatile String listedIn = ""; // The id of the session that keeps it current.
  private volatile boolean isKnown;
  private volatile Refused problem;

  FollowedKeys(Session session, String prefix, ListFolder folder) {
    super(session, "keys", Map.of("prefix", prefix));
    this.prefix = prefix;
    this.folder = folder;
  }

  /** Throws IllegalArgumentException for a key outside the prefix. */
  public Optional<Entry> get(String key) {
    if (!key.startsWith(prefix)) {
      throw new IllegalArgumentException(
          "the key '%s' is outside the followed prefix '%s'; give the whole key, such as '%s'"
              .formatted(key, prefix, prefix + key));
    }
    return Optional.ofNullable(current.get(key)).map(Entry::read);
  }

  /** The value as UTF-8, or the fallback if the key has none. */
  public String text(String key, String fallback) {
    return get(key).map(Entry::text).orElse(fallback);
  }

  /** Sorted by key. */
  public List<Entry> entries() {
    return current.entries().stream().map(Entry::read).toList();
  }

  /**
   * False while {@link Client#followSaved} has neither a saved copy nor one from the daemon. If it
   * is true, an empty copy means that there were no such keys.
   */
  public boolean hasCopy() {
    return isKnown;
  }

  /** True while the daemon does not keep the copy current. */
  public boolean isStale() {
    return error != null || !session.isLive(listedIn);
  }

  /**
   * Waits for keys that differ from the last call; at first all do. Empty after the timeout, or
   * when it is closed.
   */
  public List<Item.KeyChange> changes(Duration timeout) {
    var limit = TimeLimit.after(timeout);
    var found = new ArrayList<Item.KeyChange>();
    while (found.isEmpty() && until(current::hasWrites, limit.left())) {
      current
          .takeChanges()
          .forEach(
              (key, entry) ->
                  found.add(new Item.KeyChange(key, entry == null ? null : Entry.read(entry))));
    }
    return List.copyOf(found);
  }

  /** Waits until the current copies of the key have this write or a newer one. */
  static void awaitWrite(Session session, Entry written, TimeLimit ofCaller) {
    var limit = ofCaller.atMost(OWN_WRITE_TIME);
    String key = written.key();
    String version = written.version();
    try {
      for (Part part : session.parts()) {
        if (!(part instanceof FollowedKeys copy && key.startsWith(copy.prefix))) continue;
        // Versions have no order, and the copy can skip one that was replaced.
        while (copy.lacks(key, version, limit)) version = latestVersion(session.http, key, limit);
      }
    } catch (GrapevineException failure) {
      // The write has succeeded, so a timeout, an interruption or a refusal ends only the wait.
    }
  }

  /** Waits one interval. A missing key has the empty version. */
  private boolean lacks(String key, String version, TimeLimit limit) {
    return !Session.await(
        lock,
        () -> isStale() || get(key).map(Entry::version).orElse("").equals(version),
        limit.atMost(OWN_WRITE_INTERVAL));
  }

  private static String latestVersion(Http http, String key, TimeLimit limit) {
    try {
      return RawEntries.parseOne(http.getBytesOnce(RawEntries.pathOf(key), limit)).version();
    } catch (Refused refused) {
      if (refused.status == 404 && refused.field.equals("key")) return "";
      throw refused;
    }
  }

  /** Precedes {@link #open}. A prefix above the daemon's limit then begins with the saved copy. */
  FollowedKeys tolerateOversize() {
    toleratesOversize = true;
    return this;
  }

  private boolean hasToleratedProblem() {
    return toleratesOversize && problem.status == 422;
  }

  FollowedKeys open(TimeLimit limit) {
    try {
      if (folder != null) return openSaved(limit);
      session.add(this, limit);
      until(() -> isKnown || (problem != null && problem.status != 503), limit.left());
      if (error != null) throw error;
      if (isKnown) return this;
      if (problem != null) throw problem;
      throw new Unavailable("no keys have arrived", session.failure, false);
    } catch (GrapevineException failure) {
      session.remove(this);
      throw failure;
    }
  }

  private FollowedKeys openSaved(TimeLimit limit) {
    TimeLimit brief = limit.atMost(FIRST_KEYS_TIME);
    session.add(this, brief);
    synchronized (lock) {
      if (awaitKeys(brief)) return this;
      folder.withCopy(prefix, this::load);
      // A busy machine must not start the program without its keys.
      if (!isKnown && awaitKeys(limit)) return this;
      String result = isKnown ? "the saved copy is stale" : "there is no saved copy";
      BackgroundLog.warn("no keys below '" + prefix + "' have arrived; " + result);
      return this;
    }
  }

  /** Returns false if the program may start, although the daemon has sent no keys. */
  private boolean awaitKeys(TimeLimit limit) {
    until(() -> isKnown || problem != null || hasStreamFailed, limit.left());
    if (error != null) throw error;
    if (isKnown) return true;
    // Ending with this problem would delete the file, which a provider of flags still needs.
    if (problem != null && problem.status != 503 && !hasToleratedProblem()) throw problem;
    return false;
  }

  private void load(Path file) throws IOException {
    String text = ListFolder.read(file);
    if (text == null) return;
    Json saved = Json.parse(text);
    var found = new TreeMap<String, Json>();
    // A damaged entry must fail here, and not when the application reads it.
    saved.each("entries").forEach(entry -> found.put(Entry.read(entry).key(), entry));
    if (!(saved.get("entries").value() instanceof List) || found.containsKey("")) {
      throw new IOException(file + " is no copy of keys");
    }
    current.apply(found);
    isKnown = true;
  }

  private void withFile(ListFolder.Action action) {
    if (folder != null) folder.withCopy(prefix, action);
  }

  @Override
  void streamFailed(int status) {
    if (status == 401 || status == 403) withFile(Files::deleteIfExists);
    synchronized (lock) {
      hasStreamFailed = true;
      lock.notifyAll();
    }
  }

  @Override
  void end(GrapevineException reason) {
    if (reason instanceof Refused) withFile(Files::deleteIfExists);
    super.end(reason);
  }

  @Override
  void take(Json item) {
    if (item.text("type").equals("stale")) {
      Json why = item.get("problem");
      int status = (int) why.number("status");
      problem = new Refused(status, why.text("detail"), why.text("cure"), why.text("field"));
      listedIn = "";
      if (isKnown || hasToleratedProblem()) {
        BackgroundLog.warn("followed keys are stale: " + problem.getMessage());
      }
    } else if (item.text("type").equals("keys")) {
      var writes = current.writesOf(item);
      withFile(
          file -> {
            var saved = new Json(Map.of("entries", current.entriesAfter(writes)));
            ListFolder.write(file, saved.toString());
          });
      current.apply(writes);
      listedIn = session.id;
      isKnown = true;
    }
  }
}
