package grapevine;

import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/** The part that equal lookups share. */
final class ServiceList extends Part {
  private static final Duration FIRST_LIST_TIME = Duration.ofSeconds(1);
  private static final Duration RESTART_TIME = Duration.ofSeconds(4);
  // All lookups of a process share one wait for a daemon that may be restarting.
  private static final AtomicReference<TimeLimit> RESTART_LIMIT = new AtomicReference<>();
  final Key key;
  volatile boolean isHeld; // Nobody has followed the saved list, so it waits for the daemon.
  private TimeLimit holdLimit = TimeLimit.after(RESTART_TIME);
  private boolean isFullWait; // The latest caller has time for the whole wait.
  final Balancer balancer = new Balancer();
  // One for each running call. They run after each change and at the end, and must not block.
  final Set<Runnable> listeners = ConcurrentHashMap.newKeySet();
  volatile Owners owners = new Owners(List.of()); // With those that this host avoids.
  volatile long version;
  long lookupCount; // Guarded by the lock of Lookups.
  private final Map<String, Listed> byKey = new TreeMap<>();
  private final Set<String> failing = ConcurrentHashMap.newKeySet(); // The keys of instances.
  private final SavedList saved;
  private boolean hasReadSaved;
  private Future<?> savedTimer; // Null unless it has been set.
  private final AtomicBoolean hasWarned = new AtomicBoolean();
  private volatile String listedIn = ""; // The id of the session that has brought the list.

  record Key(String service, Set<String> tags) {}

  private record Listed(Instance instance, Json sent) {}

  ServiceList(Session session, Key key, SavedList saved) {
    super(
        session,
        "lookups",
        Map.of("name", key.service(), "tags", key.tags(), "with_failing", true));
    this.key = key;
    this.saved = saved;
  }

  boolean isStale() {
    return error != null || !session.isLive(listedIn);
  }

  /** False for an instance that drains. */
  boolean isFailing(Instance instance) {
    return failing.contains(instance.key());
  }

  /** Each use of the list goes through here, so that a stale one is logged and its file is kept. */
  ServiceList use() {
    if (isStale() && error == null && !hasWarned.getAndSet(true)) {
      Session.warn("the list of '" + key.service() + "' is stale: the daemon does not update it");
    }
    saved.noteUse();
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
    limitHold(limit);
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

  /** Takes the saved list if the daemon sends none within a second. */
  void takeSavedLater() {
    synchronized (lock) {
      if (version > 0 || error != null || isHeld) return;
      savedTimer = session.http.deadline.after(FIRST_LIST_TIME, this::takeSaved);
    }
  }

  /** Leaves the caller half of its time for the saved list. */
  void limitHold(TimeLimit limit) {
    synchronized (lock) {
      Duration half = limit.left().dividedBy(2);
      isFullWait = half.compareTo(RESTART_TIME) >= 0;
      holdLimit = holdLimit.atMost(half);
      if (isHeld && version == 0 && error == null) hold();
    }
  }

  @Override
  void take(Json item) {
    if (item.text("type").equals("failing")) takeFailing(item);
    if (!item.text("type").equals("instances")) return;
    if (item.is("is_whole") || listedIn.isEmpty()) byKey.clear();
    item.each("removed").forEach(removed -> byKey.remove(removed.text()));
    item.each("changed").forEach(this::add);
    // This is first, because a short program may end as soon as it has the list.
    saved.save(byKey.values().stream().map(Listed::sent).toList());
    publish(session.id);
  }

  @Override
  void streamFailed(int status) {
    if (status == 401 || status == 403) saved.save(List.of());
    else if (status == 400 || error != null || session.http.isClosed) return;
    else if (listedIn.isEmpty()) takeSaved();
    else saved.markFollowed();
  }

  @Override
  boolean isUsable() {
    return version > 0;
  }

  @Override
  void silenceEnded() {
    if (!isStale()) hasWarned.set(false);
  }

  @Override
  void end(GrapevineException reason) {
    if (reason instanceof Refused) saved.save(List.of());
    synchronized (lock) {
      super.end(reason);
      if (savedTimer != null) savedTimer.cancel(false);
    }
    listeners.forEach(Runnable::run);
  }

  private void takeFailing(Json item) {
    if (item.is("is_whole")) failing.clear();
    item.each("removed").map(Json::text).forEach(failing::remove);
    item.each("added").map(Json::text).forEach(failing::add);
    // Before the first list, a listener would take this for its arrival.
    if (version > 0) listeners.forEach(Runnable::run);
  }

  private void takeSaved() {
    synchronized (lock) {
      if (version > 0 || error != null || hasReadSaved) return;
      if (saved.isUnfollowed()) {
        holdLimit = holdLimit.atMost(RESTART_TIME.minus(saved.waited()));
        RESTART_LIMIT.compareAndSet(null, holdLimit);
        holdLimit = holdLimit.atMost(RESTART_LIMIT.get().left());
        if (!holdLimit.isOver()) {
          hold();
          return;
        }
      }
      hasReadSaved = true;
      saved.load().forEach(this::add);
      if (!byKey.isEmpty()) publish("");
      isHeld = false;
      lock.notifyAll();
    }
    session.wakeCallers();
  }

  private void hold() {
    isHeld = true;
    if (isFullWait) saved.markWait();
    if (savedTimer != null) savedTimer.cancel(false);
    savedTimer = session.http.deadline.after(holdLimit.left(), this::takeSaved);
  }

  private void add(Json sent) {
    Instance instance = sent.as(Instance.class);
    byKey.put(instance.key(), new Listed(instance, sent));
  }

  private void publish(String streamId) {
    owners = new Owners(byKey.values().stream().map(Listed::instance).toList());
    var chosen = byKey.values().stream().filter(each -> !each.sent().is("is_avoided"));
    balancer.update(chosen.map(Listed::instance).toList());
    listedIn = streamId;
    hasWarned.set(false);
    version++;
    listeners.forEach(Runnable::run);
  }
}
