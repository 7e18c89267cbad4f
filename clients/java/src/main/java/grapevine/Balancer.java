package grapevine;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/**
 * Picks among the instances of one list, and keeps their failures and the budget of repetitions.
 */
final class Balancer {
  private static final long AVOID_NANOS = Duration.ofSeconds(10).toNanos();
  private static final int CALLS_PER_REPETITION = 5;
  private static final int BUDGET_MAX = 500 * CALLS_PER_REPETITION;
  private final Map<String, Long> failedAt = new HashMap<>(); // Only of listed instances.
  private volatile Weighted all = new Weighted(List.of());
  private volatile Set<String> keys = Set.of();
  private int budget = BUDGET_MAX; // In calls.

  /** Draws by weight in logarithmic time. */
  static final class Weighted {
    private final List<Instance> instances;
    private final long[] sums;

    Weighted(List<Instance> instances) {
      this.instances = instances;
      sums = new long[instances.size()];
      Arrays.setAll(sums, at -> instances.get(at).weight());
      for (int at = 1; at < sums.length; at++) sums[at] += sums[at - 1];
    }

    Optional<Instance> draw() {
      if (sums.length == 0 || sums[sums.length - 1] == 0) return Optional.empty();
      long point = ThreadLocalRandom.current().nextLong(sums[sums.length - 1]) + 1;
      int at = Arrays.binarySearch(sums, point);
      return Optional.of(instances.get(at < 0 ? -at - 1 : at));
    }
  }

  synchronized void update(List<Instance> instances) {
    all = new Weighted(instances);
    keys = instances.stream().map(Instance::key).collect(Collectors.toSet());
    failedAt.keySet().retainAll(keys);
  }

  List<Instance> instances() {
    return all.instances;
  }

  boolean isListed(Instance instance) {
    return keys.contains(instance.key());
  }

  Optional<Instance> random() {
    return all.draw();
  }

  synchronized Optional<Instance> pick(List<String> tried, long nowNanos) {
    if (tried.isEmpty() && failedAt.isEmpty()) return random();
    failedAt.values().removeIf(at -> nowNanos - at >= AVOID_NANOS);
    // Most draws are usable, and then the list need not be filtered.
    var drawn = random().filter(each -> !hasFailed(each) && !tried.contains(each.key()));
    if (drawn.isPresent()) return drawn;
    var untried = instances().stream().filter(each -> !tried.contains(each.key())).toList();
    var healthy = untried.stream().filter(each -> !hasFailed(each)).toList();
    return new Weighted(healthy.isEmpty() ? untried : healthy).draw();
  }

  synchronized void failed(Instance instance, long nowNanos) {
    if (isListed(instance)) failedAt.put(instance.key(), nowNanos);
  }

  synchronized void succeeded(Instance instance) {
    if (!failedAt.isEmpty()) failedAt.remove(instance.key());
  }

  synchronized void countCall() {
    budget = Math.min(budget + 1, BUDGET_MAX);
  }

  /** False if the budget is used up. */
  synchronized boolean chargeRepetition(Instance failed) {
    if (!isListed(failed)) return true;
    if (budget < CALLS_PER_REPETITION) return false;
    budget -= CALLS_PER_REPETITION;
    return true;
  }

  private boolean hasFailed(Instance instance) {
    return !failedAt.isEmpty() && failedAt.containsKey(instance.key());
  }
}
