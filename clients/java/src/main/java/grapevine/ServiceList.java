package grapevine;

import grapevine.GrapevineException.Unavailable;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The part that equal lookups share. */
final class ServiceList extends Part {
  final Key key;
  final Balancer balancer = new Balancer();
  // One for each running call. They run after each change and at the end, and must not block.
  final Set<Runnable> listeners = ConcurrentHashMap.newKeySet();
  volatile List<Instance> available = List.of(); // With those that this host avoids.
  volatile long version;
  long lookupCount; // Guarded by the lock of Lookups.
  private final Map<String, Instance> byKey = new TreeMap<>();
  private final Set<String> avoided = new HashSet<>();
  private final AtomicBoolean hasWarned = new AtomicBoolean();
  private volatile String listedIn = ""; // The id of the session that has brought the list.

  record Key(String service, Set<String> tags) {}

  ServiceList(Session session, Key key) {
    super(session, "lookups", Map.of("name", key.service(), "tags", key.tags()));
    this.key = key;
  }

  boolean isStale() {
    return error != null || !session.isLive(listedIn);
  }

  /** Each use of the list goes through here, so that a stale one is logged. */
  ServiceList use() {
    if (isStale() && error == null && !hasWarned.getAndSet(true)) {
      Session.warn("the list of '" + key.service() + "' is stale: the daemon does not update it");
    }
    return this;
  }

  Unavailable unknown() {
    String message = "the daemon has sent no current list of '" + key.service() + "'";
    return new Unavailable(message, session.failure, false);
  }

  /**
   * Runs the action when there is a list, the part has ended, or the time is over. It does not run
   * if the call has ended before.
   */
  void whenListed(TimeLimit limit, CompletableFuture<?> call, Runnable action) {
    if (version > 0) {
      action.run();
      return;
    }
    var ended = new CompletableFuture<Void>();
    Runnable listener = () -> ended.complete(null);
    listeners.add(listener);
    if (version > 0 || error != null) listener.run();
    call.whenComplete((value, failure) -> listener.run());
    ended
        .completeOnTimeout(null, limit.nanosLeft(), TimeUnit.NANOSECONDS)
        .thenRunAsync(
            () -> {
              listeners.remove(listener);
              if (!call.isDone()) action.run();
            });
  }

  @Override
  void take(Json item) {
    if (!item.text("type").equals("instances")) return;
    if (item.is("is_whole")) byKey.clear();
    item.each("removed").forEach(removed -> byKey.remove(removed.text()));
    for (Json changed : item.each("changed").toList()) {
      Instance instance = changed.as(Instance.class);
      byKey.put(instance.key(), instance);
      if (changed.is("is_avoided")) avoided.add(instance.key());
      else avoided.remove(instance.key());
    }
    avoided.retainAll(byKey.keySet());
    available = List.copyOf(byKey.values());
    balancer.update(available.stream().filter(each -> !avoided.contains(each.key())).toList());
    listedIn = session.id;
    hasWarned.set(false);
    version++;
    listeners.forEach(Runnable::run);
  }

  @Override
  void silenceEnded() {
    if (!isStale()) hasWarned.set(false);
  }

  @Override
  void end(GrapevineException reason) {
    super.end(reason);
    listeners.forEach(Runnable::run);
  }
}
