package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Optional;

/** Finds the owners of keys among one list of instances, by rendezvous hashing. */
final class Owners {
  private final Instance[] instances;
  private final long[] hashes;

  Owners(List<Instance> available) {
    instances = available.toArray(Instance[]::new);
    hashes = available.stream().mapToLong(each -> hash(each.key())).toArray();
  }

  boolean isEmpty() {
    return instances.length == 0;
  }

  Optional<Instance> of(String key) {
    long hashed = hash(key);
    long best = 0;
    Instance owner = null;
    for (int at = 0; at < instances.length; at++) {
      for (int draw = 0; draw < instances[at].weight(); draw++) {
        long score = scatter(hashed ^ scatter(hashes[at] + draw));
        if (Long.compareUnsigned(score, best) < 0) continue;
        best = score;
        owner = instances[at];
      }
    }
    return Optional.ofNullable(owner);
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
