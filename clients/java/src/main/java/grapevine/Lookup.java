package grapevine;

import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.NoAnswer;
import grapevine.GrapevineException.NotSent;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.stream.Stream;

/** A copy of the chosen instances of a service. Equal lookups of a client share it. */
public final class Lookup extends Part {
  final ServiceList list;
  private final Lookups lookups;
  private volatile boolean isClosed;

  /**
   * Sends one request. It throws {@link NotSent} or {@link NoAnswer} if the instance has failed.
   */
  @FunctionalInterface
  public interface Attempt<T, E extends Exception> {
    T run(Instance instance) throws E, InterruptedException;
  }

  /** Which requests a call may send to another instance. */
  public enum Repeat {
    /** Only those that were not sent. */
    UNSENT,
    /** Also those without an answer, because a second one does no harm. */
    IDEMPOTENT
  }

  Lookup(Lookups lookups, ServiceList list) {
    super(list);
    this.lookups = lookups;
    this.list = list;
  }

  /**
   * Equal lookups stay open. It does not wait for the daemon, because handlers of requests use it.
   */
  @Override
  public void close() {
    synchronized (lock) {
      if (isClosed) return;
      isClosed = true;
      lock.notifyAll();
    }
    lookups.release(list);
  }

  public List<Instance> instances() {
    return list.use().balancer.instances();
  }

  /** True while the daemon does not keep the list current. The last list stays in use. */
  public boolean isStale() {
    return isClosed || list.isStale();
  }

  /** By their weights. */
  public Optional<Instance> random() {
    return list.use().balancer.random();
  }

  /** As {@link #random}, but without the instances that have failed, unless all have. */
  public Optional<Instance> pick() {
    return list.use().balancer.pick(List.of(), System.nanoTime());
  }

  /** Picks and calls avoid this instance for ten seconds. */
  public void failed(Instance instance) {
    list.balancer.failed(instance, System.nanoTime());
  }

  /** A call with the timeout of the client. */
  public <T, E extends Exception> T call(Repeat repeat, Attempt<T, E> attempt) throws E {
    return call(repeat, session.http.timeout, attempt);
  }

  /**
   * Runs the attempt on this thread with a picked instance, and with others while that fails and is
   * safe. The timeout ends the wait for the first list, and no further attempt begins after it.
   *
   * @throws GrapevineException.NoInstance if the list is empty and current
   * @throws GrapevineException.Unavailable if there is no list, or it is empty and stale
   */
  public <T, E extends Exception> T call(Repeat repeat, Duration timeout, Attempt<T, E> attempt)
      throws E {
    var attempts = new Attempts(list, repeat == Repeat.IDEMPOTENT, TimeLimit.after(timeout));
    if (list.version == 0) until(() -> list.version > 0, timeout);
    if (isClosed) throw new Closed();
    for (Instance instance = attempts.first(); ; ) {
      try {
        if (Thread.interrupted()) throw new InterruptedException();
        T result = attempt.run(instance);
        list.balancer.succeeded(instance);
        return result;
      } catch (NotSent | NoAnswer failure) {
        if (Thread.currentThread().isInterrupted()) throw failure;
        instance = attempts.after(instance, failure).orElseThrow(() -> failure);
      } catch (InterruptedException interruption) {
        throw GrapevineException.interrupted(interruption);
      }
    }
  }

  /**
   * A call that blocks no thread. Cancelling it cancels the running attempt. So does the timeout,
   * and the call then fails with a TimeoutException.
   */
  public <T> CompletableFuture<T> callAsync(
      Repeat repeat, Duration timeout, Function<Instance, ? extends CompletionStage<T>> attempt) {
    if (isClosed) return CompletableFuture.failedFuture(new Closed());
    return new AsyncCall<T>(list, attempt)
        .start(repeat == Repeat.IDEMPOTENT, TimeLimit.after(timeout));
  }

  /** One of those on the host with the shortest round trip. */
  public Optional<Instance> nearest() {
    var found = instances();
    long best = found.stream().mapToLong(Lookup::distance).min().orElse(0);
    return new Balancer.Weighted(found.stream().filter(each -> distance(each) == best).toList())
        .draw();
  }

  /** The same as {@code grapevine owners KEY --service NAME}, in every language. */
  public Optional<Instance> owner(String key) {
    return list.use().owners.of(key);
  }

  /** Waits for at least so many instances. False after the timeout, or when it is closed. */
  public boolean await(int count, Duration timeout) {
    return until(() -> list.balancer.instances().size() >= count, timeout);
  }

  /** The instances now and after each change, until the lookup is closed. */
  public Stream<List<Instance>> changes() {
    return Stream.iterate(versionAfter(0), Objects::nonNull, this::versionAfter)
        .map(seen -> instances());
  }

  private Long versionAfter(long seen) {
    return until(() -> list.version != seen, FOREVER) ? list.version : null;
  }

  @Override
  boolean until(BooleanSupplier isDone, Duration timeout) {
    return list.until(() -> isClosed || isDone.getAsBoolean(), timeout) && !isClosed;
  }

  private static long distance(Instance instance) {
    return instance.rttUs() == null ? Long.MAX_VALUE : instance.rttUs();
  }
}
