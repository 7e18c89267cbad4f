package grapevine;

import grapevine.GrapevineException.Closed;
import java.io.IOException;
import java.net.Authenticator;
import java.net.CookieHandler;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.PushPromiseHandler;
import java.net.http.WebSocket;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;

/**
 * Sends a request for {@code http://web/orders} to an instance of the service web, and to another
 * one if that fails and a repetition is safe. A host with a dot, one with another port than the
 * default of its scheme, and localhost are no services. With the default port written out, the
 * daemon or a saved list must know the name, unless the daemon is away and the name does not
 * resolve. Threads can share it.
 */
@SuppressWarnings("exports") // Applications that do not use this class need no java.net.http.
public final class ServiceHttpClient extends HttpClient implements AutoCloseable {
  private static final int NAMES_MAX = 128; // Half of the parts that a session can have.
  private static final Duration CONNECT_TIME_MAX = Duration.ofSeconds(2);
  private final Client client;
  private final HttpClient plain;
  private final HttpClient direct;
  private final HostProbes probes = new HostProbes();
  private final Map<String, Lookup> recent = new LinkedHashMap<>(16, 0.75f, true);
  private boolean isClosed;

  /** The given HTTP client gets all other requests, and its settings apply to services too. */
  public ServiceHttpClient(Client client, HttpClient http) {
    this.client = client;
    plain = http;
    // This client follows no redirects: a failure to connect after one would look like a request
    // that was never sent. A proxy would hide such failures.
    var builder = newBuilder().version(http.version()).proxy(Builder.NO_PROXY);
    var shorter = http.connectTimeout().filter(time -> time.compareTo(CONNECT_TIME_MAX) < 0);
    builder.connectTimeout(shorter.orElse(CONNECT_TIME_MAX)).sslContext(http.sslContext());
    http.executor().ifPresent(builder::executor);
    http.authenticator().ifPresent(builder::authenticator);
    direct = builder.build();
  }

  @Override
  public <T> HttpResponse<T> send(HttpRequest request, BodyHandler<T> handler)
      throws IOException, InterruptedException {
    if (!mayBeService(request.uri())) return plain.send(request, handler);
    var hop = new HttpHop<>(plain, request, handler, null);
    while (true) {
      try {
        hop.isService = isService(hop).get();
      } catch (ExecutionException failed) {
        throw new IOException(failed.getCause());
      }
      var response =
          hop.answered(hop.isService ? call(hop).send() : plain.send(hop.plainRequest(), handler));
      hop = hop.next(response);
      if (hop == null) return response;
    }
  }

  @Override
  public <T> CompletableFuture<HttpResponse<T>> sendAsync(
      HttpRequest request, BodyHandler<T> handler) {
    return sendAsync(request, handler, null);
  }

  @Override
  public <T> CompletableFuture<HttpResponse<T>> sendAsync(
      HttpRequest request, BodyHandler<T> handler, PushPromiseHandler<T> pushes) {
    if (!mayBeService(request.uri())) return plain.sendAsync(request, handler, pushes);
    var result = new Cancellable<HttpResponse<T>>(null);
    follow(new HttpHop<>(plain, request, handler, pushes), result);
    return result;
  }

  /** Closes its lookups. Running requests continue, and the two given clients stay open. */
  @Override
  public synchronized void close() {
    isClosed = true;
    recent.values().forEach(Lookup::close);
    recent.clear();
  }

  @Override
  public Optional<CookieHandler> cookieHandler() {
    return plain.cookieHandler();
  }

  @Override
  public Optional<Duration> connectTimeout() {
    return plain.connectTimeout();
  }

  @Override
  public Redirect followRedirects() {
    return plain.followRedirects();
  }

  @Override
  public Optional<ProxySelector> proxy() {
    return plain.proxy();
  }

  @Override
  public SSLContext sslContext() {
    return plain.sslContext();
  }

  @Override
  public SSLParameters sslParameters() {
    return plain.sslParameters();
  }

  @Override
  public Optional<Authenticator> authenticator() {
    return plain.authenticator();
  }

  @Override
  public Version version() {
    return plain.version();
  }

  @Override
  public Optional<Executor> executor() {
    return plain.executor();
  }

  @Override
  public WebSocket.Builder newWebSocketBuilder() {
    return plain.newWebSocketBuilder();
  }

  /** The request keeps half of its time. */
  private CompletableFuture<Boolean> isService(HttpHop<?> hop) {
    URI uri = hop.request.uri();
    boolean isPossible = mayBeService(uri);
    if (!isPossible || uri.getPort() < 0) return CompletableFuture.completedFuture(isPossible);
    return client
        .lookups
        .known
        .has(uri.getHost().toLowerCase(Locale.ROOT))
        .completeOnTimeout(false, hop.limit.nanosLeft() / 2, TimeUnit.NANOSECONDS);
  }

  private static boolean mayBeService(URI uri) {
    String host = uri.getHost();
    if (host == null) return false;
    int port = uri.getPort();
    if (port >= 0 && port != ("https".equalsIgnoreCase(uri.getScheme()) ? 443 : 80)) return false;
    return !host.contains(".") && !host.contains(":") && !host.equalsIgnoreCase("localhost");
  }

  private <T> void follow(HttpHop<T> hop, CompletableFuture<HttpResponse<T>> result) {
    isService(hop)
        .thenAccept(
            isService -> {
              hop.isService = isService;
              if (!result.isDone()) sendHop(hop, result);
            })
        .whenComplete(
            (nothing, failure) -> {
              if (failure != null) result.completeExceptionally(failure);
            });
  }

  private <T> void sendHop(HttpHop<T> hop, CompletableFuture<HttpResponse<T>> result) {
    try {
      var running =
          hop.isService
              ? call(hop).sendAsync()
              : plain.sendAsync(hop.plainRequest(), hop.handler, hop.pushes);
      result.whenComplete(
          (response, failure) -> {
            if (!running.isDone()) running.cancel(true);
          });
      running
          .thenApply(hop::answered)
          .thenAccept(
              response -> {
                var next = hop.next(response);
                if (next == null) result.complete(response);
                else if (!result.isDone()) follow(next, result);
              })
          .whenComplete(
              (nothing, failure) -> {
                if (failure != null) result.completeExceptionally(failure);
              });
    } catch (IOException failure) {
      result.completeExceptionally(new CompletionException(failure));
    }
  }

  private <T> HttpCall<T> call(HttpHop<T> hop) throws IOException {
    String name = hop.request.uri().getHost().toLowerCase(Locale.ROOT);
    if (!hop.request.uri().getScheme().equalsIgnoreCase("http")) {
      throw new IOException(
          "cannot call the service '"
              + name
              + "' with https: HttpClient would verify the address and not the name; use http, or a"
              + " name of DNS");
    }
    try {
      return new HttpCall<>(direct, probes, hop, open(name), client.timeout());
    } catch (Closed closed) {
      throw new IOException("the client is closed", closed);
    }
  }

  /** Each call has a lookup of its own, so it continues if its name is displaced. */
  private synchronized Lookup open(String name) {
    if (isClosed) throw new Closed();
    Lookup kept = recent.get(name);
    if (kept == null || kept.list.error != null) {
      kept = client.lookups.open(name, List.of());
      recent.put(name, kept);
      if (recent.size() > NAMES_MAX) recent.remove(recent.keySet().iterator().next()).close();
    }
    return client.lookups.share(kept.list);
  }

  /** As with the JDK's client, cancelling a derived future cancels the request. */
  private static final class Cancellable<T> extends CompletableFuture<T> {
    private final CompletableFuture<?> source;

    Cancellable(CompletableFuture<?> source) {
      this.source = source;
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      return new Cancellable<>(source == null ? this : source);
    }

    @Override
    public boolean cancel(boolean mayInterrupt) {
      boolean isCancelled = super.cancel(mayInterrupt);
      if (source != null && mayInterrupt) source.cancel(true);
      return isCancelled;
    }
  }
}
