package grapevine;

import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/**
 * Asks the daemon's status for what a list does not say. The routes of services would count the
 * adapter as a reader, for which drains wait. The first failure is logged.
 */
final class DaemonStatus {
  private static final Duration ANSWER_TIME_MAX = Duration.ofSeconds(1);
  private static final Duration KNOWN_TIME = Duration.ofSeconds(2);
  private static final Duration FAILING_TIME = Duration.ofMillis(250); // Half a probe's interval.
  private static final Set<String> FAILING = Set.of("failing", "flapping");
  private static final int VERDICTS_MAX = 128; // At the limit, all are dropped.
  private final Map<String, CompletableFuture<Verdict>> verdicts = new HashMap<>();
  private final AtomicBoolean hasWarned = new AtomicBoolean();
  private final Lookups lookups;

  private record Verdict(boolean value, TimeLimit kept) {}

  DaemonStatus(Lookups lookups) {
    this.lookups = lookups;
  }

  /** It opens no lookup: the daemon would report an ordinary host as a missing service. */
  CompletableFuture<Boolean> knows(String name) {
    if (lookups.hasInstances(name)) return CompletableFuture.completedFuture(true);
    return shared(name, KNOWN_TIME, () -> lookups.hasSaved(name) || isService(name));
  }

  /** False for an instance that drains. */
  CompletableFuture<Boolean> isFailing(Instance instance) {
    return shared(instance.key(), FAILING_TIME, () -> hasFailingState(instance));
  }

  /** A request to a host without an address would fail, so it waits for an absent daemon. */
  private boolean isService(String name) {
    return ask("status")
        .map(all -> all.each("services").anyMatch(it -> it.text("name").equalsIgnoreCase(name)))
        .orElseGet(() -> !resolves(name));
  }

  private static boolean resolves(String name) {
    try {
      return InetAddress.getAllByName(name).length > 0;
    } catch (UnknownHostException unknown) {
      return false;
    }
  }

  private boolean hasFailingState(Instance instance) {
    return ask("status/services/" + Http.escape(instance.name()))
        .orElse(new Json(null))
        .each("instances")
        .filter(each -> instance.key().equals(each.text("host_id") + "/" + each.text("instance")))
        .anyMatch(each -> FAILING.contains(each.text("state")));
  }

  private synchronized CompletableFuture<Boolean> shared(
      String key, Duration kept, BooleanSupplier find) {
    var verdict = verdicts.get(key);
    if (verdict == null || (verdict.isDone() && verdict.join().kept().isOver())) {
      if (verdicts.size() == VERDICTS_MAX) verdicts.clear();
      verdict =
          CompletableFuture.supplyAsync(
              () -> new Verdict(find.getAsBoolean(), TimeLimit.after(kept)),
              work -> Session.thread(work).start());
      verdicts.put(key, verdict);
    }
    return verdict.thenApply(Verdict::value);
  }

  /** Empty if the daemon is away. After another failure, the status has no fields. */
  private Optional<Json> ask(String path) {
    try {
      var limit = TimeLimit.after(ANSWER_TIME_MAX);
      return Optional.of(lookups.session.http.request("GET", path, null, limit, Duration.ZERO));
    } catch (RuntimeException failure) {
      if (!hasWarned.getAndSet(true)) BackgroundLog.warn("cannot read the status: " + failure);
      boolean isAway =
          failure instanceof Refused no ? no.status == 503 : failure instanceof Unavailable;
      return isAway ? Optional.empty() : Optional.of(new Json(null));
    }
  }
}
