package grapevine;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodySubscriber;
import java.net.http.HttpResponse.BodySubscribers;
import java.net.http.HttpResponse.ResponseInfo;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * The attempts of one request to a service. HttpClient has no options for TCP's timeouts. So when
 * an instance leaves the list, a second attempt of a read begins beside the first, and the earlier
 * answer counts. A write may be repeated, but two attempts of it must not overlap.
 */
final class HttpCall<T> {
  // The application sees nothing of these before the body is complete, so a repetition is safe.
  private static final List<Class<?>> BUFFERING =
      List.of(BodySubscribers.ofByteArray().getClass(), BodySubscribers.discarding().getClass());
  private final HttpClient client;
  private final HttpHop<T> hop;
  private final ServiceList list;
  private final List<Instance> firstInstances; // Each change of the list replaces them.
  private final TimeLimit listLimit;
  private final Attempts attempts;
  private final boolean mayOverlap;
  private final CompletableFuture<HttpResponse<T>> result = new CompletableFuture<>();
  private final List<HttpAttempt<T>> begun = new ArrayList<>();
  // Those whose answer can still count. The stream's thread reads it without the lock.
  private final List<HttpAttempt<T>> running = new CopyOnWriteArrayList<>();
  private final Runnable listener = this::listChanged;
  private boolean isCommitted; // No further attempt may follow the one that is running.

  /**
   * It closes the lookup at its end. The timeout bounds the wait for a list if the request has
   * none.
   */
  HttpCall(HttpClient client, HttpHop<T> hop, Lookup lookup, Duration timeout) {
    this.client = client;
    this.hop = hop;
    list = lookup.list;
    firstInstances = list.balancer.instances();
    listLimit = hop.request.timeout().isPresent() ? hop.limit : TimeLimit.after(timeout);
    attempts = new Attempts(list, hop.isIdempotent(), hop.limit);
    mayOverlap = hop.isIdempotent() && !List.of("PUT", "DELETE").contains(hop.request.method());
    if (mayOverlap) list.listeners.add(listener);
    result.whenComplete(
        (response, failure) -> {
          list.listeners.remove(listener);
          lookup.close();
          abandon().forEach(HttpAttempt::cancel);
        });
  }

  HttpResponse<T> send() throws IOException, InterruptedException {
    try {
      if (Thread.interrupted()) throw new InterruptedException();
      if (list.version == 0) awaitList();
      var attempt = first();
      try {
        ended(attempt, attempt.send(head -> subscriber(attempt, head)), null);
      } catch (IOException | RuntimeException failure) {
        ended(attempt, null, failure);
      }
      return result.get();
    } catch (ExecutionException failed) {
      if (failed.getCause() instanceof IOException failure) throw failure;
      if (failed.getCause() instanceof IllegalArgumentException failure) throw failure;
      throw new IOException(failed.getCause());
    } finally {
      result.cancel(true);
    }
  }

  CompletableFuture<HttpResponse<T>> sendAsync() {
    list.whenListed(
        listLimit,
        result,
        () -> {
          try {
            start(first());
          } catch (IOException failure) {
            result.completeExceptionally(failure);
          }
        });
    return result;
  }

  private void awaitList() throws InterruptedException {
    synchronized (list.lock) {
      while (list.version == 0 && list.error == null && !listLimit.isOver()) {
        TimeUnit.NANOSECONDS.timedWait(list.lock, listLimit.nanosLeft());
      }
    }
  }

  private synchronized HttpAttempt<T> first() throws IOException {
    try {
      return prepare(attempts.first());
    } catch (GrapevineException cause) {
      IOException failure =
          listLimit.isOver()
              ? new HttpConnectTimeoutException(cause.getMessage())
              : new ConnectException(cause.getMessage());
      failure.initCause(cause);
      throw failure;
    }
  }

  private HttpAttempt<T> prepare(Instance instance) {
    var attempt = new HttpAttempt<>(client, hop, instance);
    begun.add(attempt);
    running.add(attempt);
    if (result.isDone()) attempt.cancel();
    else if (list.balancer.instances() != firstInstances) listChanged(); // It may have left.
    return attempt;
  }

  private void start(HttpAttempt<T> attempt) {
    attempt
        .sendAsync(head -> subscriber(attempt, head))
        .whenComplete((response, failure) -> ended(attempt, response, AsyncCall.unwrap(failure)));
  }

  /** For callers that hold the lock: an attempt can end at once, and run the application's code. */
  private void startLater(Instance instance) {
    var attempt = prepare(instance);
    result.defaultExecutor().execute(() -> start(attempt));
  }

  private void listChanged() {
    if (!mayOverlap || running.isEmpty() || isAnyListed()) return;
    result.defaultExecutor().execute(this::startBeside);
  }

  private synchronized void startBeside() {
    if (isCommitted || running.isEmpty() || isAnyListed()) return;
    attempts.afterNoAnswer(running.get(0).instance).ifPresent(this::startLater);
  }

  private boolean isAnyListed() {
    for (var each : running) {
      if (list.balancer.isListed(each.instance)) return true;
    }
    return false;
  }

  private synchronized BodySubscriber<T> subscriber(HttpAttempt<T> attempt, ResponseInfo head) {
    attempt.hasHead = true;
    if (head.statusCode() == 503 && running.contains(attempt)) {
      attempts.afterNoAnswer(attempt.instance).ifPresent(this::startLater);
      if (running.size() > 1) running.remove(attempt);
    }
    if (!running.contains(attempt)) return BodySubscribers.replacing(null);
    BodySubscriber<T> subscriber = null;
    try {
      hop.storeCookies(head.headers());
      boolean isRedirect = hop.redirect(head.statusCode(), head.headers()) != null;
      subscriber = isRedirect ? BodySubscribers.replacing(null) : hop.handler.apply(head);
      return subscriber;
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    } finally {
      if (subscriber == null || !BUFFERING.contains(subscriber.getClass())) {
        isCommitted = true;
        running.retainAll(List.of(attempt));
      }
    }
  }

  private void ended(HttpAttempt<T> attempt, HttpResponse<T> response, Throwable failure) {
    synchronized (this) {
      if (!running.remove(attempt)) return;
      if (failure == null) {
        if (response.statusCode() != 503) list.balancer.succeeded(attempt.instance);
        begun.remove(attempt); // Its body may still be streaming.
      } else if (!isCommitted && attempt.isFailureOfInstance(failure)) {
        if (isAnyListed()) list.balancer.failed(attempt.instance, System.nanoTime());
        else after(attempt, failure).ifPresent(this::startLater);
        if (!running.isEmpty()) return;
      }
      running.clear();
    }
    if (failure == null) result.complete(response);
    else result.completeExceptionally(failure);
  }

  private Optional<Instance> after(HttpAttempt<T> attempt, Throwable failure) {
    if (attempt.isNotSent(failure)) return attempts.afterNotSent(attempt.instance);
    var next = attempts.afterNoAnswer(attempt.instance);
    if (next.isPresent() || begun.size() > 1 || attempt.hasHead || hop.limit.isOver()) return next;
    // The only instance may have closed an idle connection. The JDK then repeats GET and HEAD.
    if (List.of("GET", "HEAD").contains(hop.request.method())) return next;
    return Optional.of(attempt.instance).filter(attempts::chargeRepetition);
  }

  private synchronized List<HttpAttempt<T>> abandon() {
    running.clear();
    return List.copyOf(begun);
  }
}
