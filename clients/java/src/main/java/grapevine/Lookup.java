package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A copy of the chosen instances of a service. */
public final class Lookup extends Part {
  private final Map<String, Instance> byKey = new TreeMap<>();
  private final Set<String> avoided = new HashSet<>();
  private volatile List<Instance> instances = List.of();
  private volatile List<Instance> available = List.of();
  volatile long version;

  Lookup(Session session, String name, List<String> tags) {
    super(session, "lookups", Map.of("name", name, "tags", tags));
  }

  public List<Instance> instances() {
    return instances;
  }

  /** By their weights. */
  public Optional<Instance> random() {
    return byWeight(instances);
  }

  /** One of those on the host with the shortest round trip. */
  public Optional<Instance> nearest() {
    var found = instances;
    long best = found.stream().mapToLong(Lookup::distance).min().orElse(0);
    return byWeight(found.stream().filter(each -> distance(each) == best).toList());
  }

  /** The same as {@code grapevine owners KEY --service NAME}, in every language. */
  public Optional<Instance> owner(String key) {
    long hashed = hash(key);
    long best = 0;
    Instance owner = null;
    for (Instance each : available) {
      long own = hash(keyOf(each));
      for (int draw = 0; draw < each.weight(); draw++) {
        long score = scatter(hashed ^ scatter(own + draw));
        if (Long.compareUnsigned(score, best) < 0) continue;
        best = score;
        owner = each;
      }
    }
    return Optional.ofNullable(owner);
  }

  /** Waits for at least so many instances. False after the timeout, or when it is closed. */
  public boolean await(int count, Duration timeout) {
    return until(() -> instances.size() >= count, timeout);
  }

  /** The instances now and after each change, until the lookup is closed. */
  public Stream<List<Instance>> changes() {
    return Stream.iterate(versionAfter(0), Objects::nonNull, this::versionAfter)
        .map(seen -> instances);
  }

  private Long versionAfter(long seen) {
    return until(() -> version != seen, FOREVER) ? version : null;
  }

  @Override
  void take(Json item) {
    if (!item.text("type").equals("instances")) return;
    if (item.is("is_whole")) byKey.clear();
    item.each("removed").forEach(key -> byKey.remove(key.text()));
    for (Json changed : item.each("changed").toList()) {
      Instance instance = changed.as(Instance.class);
      byKey.put(keyOf(instance), instance);
      if (changed.is("is_avoided")) avoided.add(keyOf(instance));
      else avoided.remove(keyOf(instance));
    }
    avoided.retainAll(byKey.keySet());
    available = List.copyOf(byKey.values());
    instances = available.stream().filter(each -> !avoided.contains(keyOf(each))).toList();
    version++;
  }

  private static String keyOf(Instance instance) {
    return instance.hostId() + "/" + instance.id();
  }

  private static long distance(Instance instance) {
    return instance.rttUs() == null ? Long.MAX_VALUE : instance.rttUs();
  }

  private static Optional<Instance> byWeight(List<Instance> found) {
    double left = Math.random() * found.stream().mapToLong(Instance::weight).sum();
    for (Instance each : found) {
      left -= each.weight();
      if (left < 0) return Optional.of(each);
    }
    return Optional.empty();
  }

  /** One step of splitmix64. */
  private static long scatter(long value) {
    value += 0x9e3779b97f4a7c15L;
    value = (value ^ value >>> 30) * 0xbf58476d1ce4e5b9L;
    value = (value ^ value >>> 27) * 0x94d049bb133111ebL;
    return value ^ value >>> 31;
  }

  /** FNV-1a, scattered. */
  private static long hash(String text) {
    long value = 0xcbf29ce484222325L;
    for (byte each : text.getBytes(UTF_8)) value = (value ^ (each & 0xff)) * 0x100000001b3L;
    return scatter(value);
  }
}
