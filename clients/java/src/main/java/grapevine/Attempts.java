package grapevine;

import grapevine.GrapevineException.NoAnswer;
import grapevine.GrapevineException.NoInstance;
import grapevine.GrapevineException.NotSent;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Decides which instances one call tries. One thread at a time may use it. */
final class Attempts {
  private static final int ATTEMPTS_MAX = 10;
  private static final int REPETITIONS_MAX = 2;
  private final ServiceList list;
  private final boolean isIdempotent;
  private final TimeLimit limit;
  private final List<String> tried = new ArrayList<>();
  private int repetitionCount;

  Attempts(ServiceList list, boolean isIdempotent, TimeLimit limit) {
    this.list = list;
    this.isIdempotent = isIdempotent;
    this.limit = limit;
  }

  Instance first() {
    if (list.error != null) throw list.error;
    if (list.version == 0) throw list.unknown();
    list.use().balancer.countCall();
    return note(list.balancer.pick(tried, System.nanoTime()))
        .orElseThrow(() -> list.isStale() ? list.unknown() : new NoInstance(list.key.service()));
  }

  /** The next instance, or none if the call ends with this failure. */
  Optional<Instance> after(Instance instance, Throwable failure) {
    if (failure instanceof NotSent) return afterNotSent(instance);
    return failure instanceof NoAnswer ? afterNoAnswer(instance) : Optional.empty();
  }

  Optional<Instance> afterNotSent(Instance instance) {
    return note(replace(instance));
  }

  Optional<Instance> afterNoAnswer(Instance instance) {
    var next = replace(instance);
    return next.isPresent() && chargeRepetition(instance) ? note(next) : Optional.empty();
  }

  /** False if a request that this instance may have received must not be sent again. */
  boolean chargeRepetition(Instance instance) {
    if (!isIdempotent || repetitionCount == REPETITIONS_MAX) return false;
    if (!list.balancer.chargeRepetition(instance)) return false;
    repetitionCount++;
    return true;
  }

  private Optional<Instance> replace(Instance failed) {
    list.balancer.failed(failed, System.nanoTime());
    if (tried.size() == ATTEMPTS_MAX || limit.isOver()) return Optional.empty();
    return list.balancer.pick(tried, System.nanoTime());
  }

  private Optional<Instance> note(Optional<Instance> next) {
    next.ifPresent(instance -> tried.add(instance.key()));
    return next;
  }
}
