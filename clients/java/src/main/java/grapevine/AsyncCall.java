package grapevine;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** One run of {@link Lookup#callAsync}. */
final class AsyncCall<T> {
  private final CompletableFuture<T> result = new CompletableFuture<>();
  private final ServiceList list;
  private final Function<Instance, ? extends CompletionStage<T>> function;

  AsyncCall(ServiceList list, Function<Instance, ? extends CompletionStage<T>> function) {
    this.list = list;
    this.function = function;
  }

  CompletableFuture<T> start(boolean isIdempotent, TimeLimit limit) {
    var attempts = new Attempts(list, isIdempotent, limit);
    list.whenListed(
        limit,
        result,
        () -> {
          try {
            attempt(attempts, attempts.first());
            result.orTimeout(limit.nanosLeft(), TimeUnit.NANOSECONDS);
          } catch (GrapevineException failure) {
            result.completeExceptionally(failure);
          }
        });
    return result;
  }

  static Throwable unwrap(Throwable failure) {
    boolean isWrapped = failure instanceof CompletionException && failure.getCause() != null;
    return isWrapped ? failure.getCause() : failure;
  }

  private void attempt(Attempts attempts, Instance instance) {
    // Within thenCompose, a function that throws is the same as one whose future fails.
    CompletableFuture.completedFuture(instance)
        .thenCompose(this::apply)
        .whenComplete(
            (value, failure) -> {
              if (result.isDone()) return;
              if (failure == null) {
                list.balancer.succeeded(instance);
                result.complete(value);
                return;
              }
              var next = attempts.after(instance, unwrap(failure));
              if (next.isPresent()) attempt(attempts, next.get());
              else result.completeExceptionally(unwrap(failure));
            });
  }

  private CompletableFuture<T> apply(Instance instance) {
    var running = function.apply(instance).toCompletableFuture();
    result.whenComplete(
        (value, failure) -> {
          if (!running.isDone()) running.cancel(true);
        });
    return running;
  }
}
