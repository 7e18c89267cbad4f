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
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * The attempts of one request to a service, one at a time. An instance that has left the list may
 * be draining, so its attempt ends early only if a probe finds that its host is lost, or if it is a
 * read and the instance fails its checks.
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
  private final HostProbes probes;
  private final CompletableFuture<HttpResponse<T>> result = new CompletableFuture<>();
  private final List<HttpAttempt<T>> begun = new ArrayList<>();
  // The attempt whose answer counts, or null. The stream's thread reads it without the lock.
  private volatile HttpAttempt<T> running;
  private final Runnable listener = this::probeIfUnlisted;
  private boolean isCommitted; // No further attempt may follow the one that is running.
  // Failing checks end one attempt at most, because the request may be their cause.
  private volatile boolean wasCut;

  /**
   * It closes the lookup at its end. The timeout bounds the wait for a list if the request has
   * none.
   */
  HttpCall(HttpClient client, HostProbes probes, HttpHop<T> hop, Lookup lookup, Duration timeout) {
    this.client = client;
    this.probes = probes;
    this.hop = hop;
    list = lookup.list;
    firstInstances = list.balancer.instances();
    listLimit = hop.request.timeout().isPresent() ? hop.limit : TimeLimit.after(timeout);
    attempts = new Attempts(list, hop.isIdempotent(), hop.limit);
    list.listeners.add(listener);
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
    list.limitHold(listLimit);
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
    running = attempt;
    if (result.isDone()) attempt.cancel();
    else if (list.balancer.instances() != firstInstances) probeIfUnlisted(); // It may have left.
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

  private void probeIfUnlisted() {
    var attempt = running;
    if (attempt == null || list.balancer.isListed(attempt.instance)) return;
    if (hop.isRead() && !attempt.hasHead && !wasCut && list.isFailing(attempt.instance)) {
      // Not on the stream's thread, which holds the lock of the list.
      result
          .defaultExecutor()
          .execute(
              () -> {
                if (replaceUnanswered(attempt)) attempt.cancel();
              });
    }
    if (attempt.isProbed.getAndSet(true)) return;
    probes.isLost(attempt.instance).thenAcceptAsync(isLost -> probed(attempt, isLost));
  }

  private synchronized boolean replaceUnanswered(HttpAttempt<T> attempt) {
    if (running != attempt || attempt.hasHead || wasCut) return false;
    attempts.afterNoAnswer(attempt.instance).ifPresent(this::startLater);
    wasCut = running != attempt;
    return wasCut;
  }

  private void probed(HttpAttempt<T> attempt, boolean isLost) {
    if (running != attempt) return;
    if (isLost) {
      attempt.isHostLost = true;
      attempt.cancel();
    } else {
      attempt.isProbed.set(false);
      probeIfUnlisted();
    }
  }

  private synchronized BodySubscriber<T> subscriber(HttpAttempt<T> attempt, ResponseInfo head) {
    attempt.hasHead = true;
    if (head.statusCode() == 503 && running == attempt) {
      attempts.afterNoAnswer(attempt.instance).ifPresent(this::startLater);
    }
    if (running != attempt) return BodySubscribers.replacing(null);
    BodySubscriber<T> subscriber = null;
    try {
      hop.storeCookies(head.headers());
      boolean isRedirect = hop.redirect(head.statusCode(), head.headers()) != null;
      subscriber =
          isRedirect
              ? BodySubscribers.replacing(null)
              : hop.handler.apply(hop.byName(head, attempt.instance));
      return subscriber;
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    } finally {
      isCommitted = subscriber == null || !BUFFERING.contains(subscriber.getClass());
    }
  }

  private void ended(HttpAttempt<T> attempt, HttpResponse<T> response, Throwable failure) {
    if (failure != null && attempt.isHostLost) {
      failure = new IOException("the host of " + attempt.instance.authority() + " is lost");
    }
    synchronized (this) {
      if (running != attempt) return;
      running = null;
      if (failure == null) {
        if (response.statusCode() != 503) list.balancer.succeeded(attempt.instance);
        begun.remove(attempt); // Its body may still be streaming.
      } else if (!isCommitted && attempt.isFailureOfInstance(failure)) {
        after(attempt, failure).ifPresent(this::startLater);
        if (running != null) return;
      }
    }
    if (failure == null) result.complete(response);
    else result.completeExceptionally(failure);
  }

  private Optional<Instance> after(HttpAttempt<T> attempt, Throwable failure) {
    if (attempt.isNotSent(failure)) return attempts.afterNotSent(attempt.instance);
    var next = attempts.afterNoAnswer(attempt.instance);
    if (next.isPresent() || begun.size() > 1 || attempt.hasHead || hop.limit.isOver()) return next;
    // The only instance may have closed an idle connection. The JDK then repeats GET and HEAD.
    if (attempt.isHostLost || hop.isRead()) return next;
    return Optional.of(attempt.instance).filter(attempts::chargeRepetition);
  }

  private synchronized List<HttpAttempt<T>> abandon() {
    running = null;
    return List.copyOf(begun);
  }
}
