package grapevine;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The entries of followed keys, and which of them have changed. Its own lock is held for no I/O, so
 * reads do not wait for the file of a saved copy.
 */
final class KeyMap {
  private final SortedMap<String, Json> current = new TreeMap<>();
  // What takeChanges last saw of the keys that were written since. Null: the key was absent.
  private final SortedMap<String, Json> reported = new TreeMap<>();

  /** Null for a missing key. */
  synchronized Json get(String key) {
    return current.get(key);
  }

  /** Sorted by key. */
  synchronized List<Json> entries() {
    return new ArrayList<>(current.values());
  }

  /** The writes of an item "keys", by key. Null removes a key. */
  synchronized Map<String, Json> writesOf(Json item) {
    var writes = new HashMap<String, Json>();
    if (item.is("is_whole")) current.keySet().forEach(key -> writes.put(key, null));
    item.each("removed").forEach(key -> writes.put(key.text(), null));
    item.each("changed").forEach(entry -> writes.put(entry.text("key"), entry));
    return writes;
  }

  /** The entries as they will be after these writes, sorted by key. */
  synchronized List<Json> entriesAfter(Map<String, Json> writes) {
    var next = new TreeMap<>(current);
    next.putAll(writes);
    return next.values().stream().filter(Objects::nonNull).toList();
  }

  /** Readers see all of these writes or none. */
  synchronized void apply(Map<String, Json> writes) {
    writes.forEach(
        (key, entry) -> {
          Json old = entry == null ? current.remove(key) : current.put(key, entry);
          if (!reported.containsKey(key)) reported.put(key, old);
          // Keys that come and go must not accumulate.
          if (entry == null && reported.get(key) == null) reported.remove(key);
        });
  }

  synchronized boolean hasWrites() {
    return !reported.isEmpty();
  }

  /** The keys that differ from the last call, sorted. Null: the key was removed. */
  synchronized SortedMap<String, Json> takeChanges() {
    var changes = new TreeMap<String, Json>();
    reported.forEach(
        (key, old) -> {
          Json entry = current.get(key);
          if (!Objects.equals(old, entry)) changes.put(key, entry);
        });
    reported.clear();
    return changes;
  }
}
