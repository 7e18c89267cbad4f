package grapevine;

import java.io.IOException;
import java.net.ConnectException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpTimeoutException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** One request to one instance, which another thread can cancel. */
final class HttpAttempt<T> {
  final Instance instance;
  final AtomicBoolean isProbed = new AtomicBoolean(); // A probe of its host is running.
  volatile boolean hasHead;
  volatile boolean isHostLost;
  private final HttpClient client;
  private final HttpHop<T> hop;
  private final HttpBody body; // Null if the request has none.
  private volatile CompletableFuture<?> future;
  private volatile boolean isCancelled;
  private Thread blocked;
  private boolean hasInterrupted;

  HttpAttempt(HttpClient client, HttpHop<T> hop, Instance instance) {
    this.client = client;
    this.hop = hop;
    this.instance = instance;
    body = hop.request.bodyPublisher().map(HttpBody::new).orElse(null);
  }

  /**
   * The JDK's sendAsync changes threads twice more than its send, and with two processors it starts
   * a thread for each answer. So a blocking caller uses send, which only an interruption can end.
   */
  HttpResponse<T> send(BodyHandler<T> handler) throws IOException, InterruptedException {
    var request = hop.addressedTo(instance, body);
    synchronized (this) {
      if (isCancelled) throw new CancellationException();
      blocked = Thread.currentThread();
    }
    try {
      return client.send(request, handler);
    } catch (InterruptedException interruption) {
      synchronized (this) {
        if (!hasInterrupted || Thread.currentThread().isInterrupted()) throw interruption;
        hasInterrupted = false;
        blocked = null;
      }
      throw new CancellationException();
    } finally {
      synchronized (this) {
        blocked = null;
        if (hasInterrupted) Thread.interrupted(); // The application must not see our interruption.
      }
    }
  }

  CompletableFuture<HttpResponse<T>> sendAsync(BodyHandler<T> handler) {
    try {
      if (isCancelled) throw new CancellationException();
      var running = client.sendAsync(hop.addressedTo(instance, body), handler, hop.pushes);
      future = running;
      if (isCancelled) running.cancel(true);
      return running;
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  void cancel() {
    synchronized (this) {
      if (isCancelled) return;
      isCancelled = true;
      hasInterrupted = blocked != null && !blocked.isInterrupted();
      if (hasInterrupted) blocked.interrupt();
    }
    if (future != null && !future.isDone()) future.cancel(true);
  }

  /** The JDK may connect again after it has sent the request, so the type alone proves nothing. */
  boolean isNotSent(Throwable failure) {
    return isConnectFailure(failure) && (body == null || !body.hasBegun);
  }

  boolean isFailureOfInstance(Throwable failure) {
    if (body != null && body.hasFailed) return false;
    if (failure instanceof HttpTimeoutException) return isConnectFailure(failure);
    return failure instanceof IOException;
  }

  private static boolean isConnectFailure(Throwable failure) {
    return failure instanceof ConnectException || failure instanceof HttpConnectTimeoutException;
  }
}
