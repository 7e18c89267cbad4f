package grapevine;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.PushPromiseHandler;
import java.net.http.HttpResponse.ResponseInfo;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import javax.net.ssl.SSLSession;

/** One request of a chain of redirects. Its cookies and its answer use the name of the service. */
final class HttpHop<T> {
  private static final int HOPS_MAX = 5; // As in the JDK.
  private static final Set<String> IDEMPOTENT =
      Set.of("GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE");
  private static final Set<Integer> REDIRECTS = Set.of(301, 302, 303, 307, 308);
  private static final Set<String> PRIVATE_HEADERS =
      Set.of("authorization", "cookie", "origin", "referer", "host");
  private static final boolean MAY_SET_HOST = maySetHost();
  private static final Pattern WITH_PORT =
      Pattern.compile("(?i)((?:https?:)?//([^/?#:]+)):(\\d{1,5})([/?#].*|)");
  final HttpRequest request;
  final BodyHandler<T> handler;
  final PushPromiseHandler<T> pushes; // May be null.
  private final HttpClient settings;
  TimeLimit limit;
  boolean isService; // It is set before the request is sent.
  private HttpResponse<T> previous;
  private URI answeredAt; // With the address of the instance.
  private int number = 1;

  private record Head(int statusCode, HttpHeaders headers, HttpClient.Version version)
      implements ResponseInfo {}

  private record Answer<T>(
      int statusCode,
      HttpRequest request,
      Optional<HttpResponse<T>> previousResponse,
      HttpHeaders headers,
      T body,
      Optional<SSLSession> sslSession,
      URI uri,
      HttpClient.Version version)
      implements HttpResponse<T> {
    @Override
    public String toString() {
      return "(" + request.method() + " " + uri + ") " + statusCode;
    }
  }

  HttpHop(
      HttpClient settings,
      HttpRequest request,
      BodyHandler<T> handler,
      PushPromiseHandler<T> pushes) {
    this.settings = settings;
    this.request = request;
    this.handler = Objects.requireNonNull(handler);
    this.pushes = pushes;
    limit = TimeLimit.after(request.timeout().orElse(Part.FOREVER));
  }

  boolean isRead() {
    return request.method().equals("GET") || request.method().equals("HEAD");
  }

  /** The request for an ordinary host, with the time that is left. */
  HttpRequest plainRequest() {
    var copy = HttpRequest.newBuilder(request, (name, value) -> true);
    return timeLeft().map(left -> copy.timeout(left).build()).orElse(request);
  }

  boolean isIdempotent() {
    return IDEMPOTENT.contains(request.method()) && HttpBody.isReplayable(request);
  }

  /** The request for one instance. The body is null if the request has none. */
  HttpRequest addressedTo(Instance instance, HttpBody body) throws IOException {
    URI uri = request.uri();
    URI address = at(instance.authority(), uri);
    if (!MAY_SET_HOST && settings.cookieHandler().isEmpty())
      return new AddressedRequest(request, address, body, timeLeft());
    var copy = HttpRequest.newBuilder(request, (name, value) -> true);
    if (MAY_SET_HOST && request.headers().firstValue("Host").isEmpty())
      copy.header("Host", uri.getHost());
    if (settings.cookieHandler().isPresent()) {
      for (var header :
          settings.cookieHandler().get().get(uri, request.headers().map()).entrySet()) {
        if (!header.getValue().isEmpty())
          copy.header(header.getKey(), String.join("; ", header.getValue()));
      }
    }
    return new AddressedRequest(copy.build(), address, body, timeLeft());
  }

  void storeCookies(HttpHeaders headers) throws IOException {
    if (settings.cookieHandler().isPresent())
      settings.cookieHandler().get().put(request.uri(), headers.map());
  }

  /** The head of an answer as the application sees it. */
  ResponseInfo byName(ResponseInfo head, Instance instance) {
    var headers = withoutPort(head.headers(), instance.port());
    return new Head(head.statusCode(), headers, head.version());
  }

  HttpResponse<T> answered(HttpResponse<T> response) {
    answeredAt = response.uri();
    var named = isService ? request : response.request();
    return new Answer<>(
        response.statusCode(),
        named,
        response.previousResponse().or(() -> Optional.ofNullable(previous)),
        isService ? withoutPort(response.headers(), answeredAt.getPort()) : response.headers(),
        response.body(),
        response.sslSession(),
        named.uri(),
        response.version());
  }

  /** Where an answer leads, or null if the caller gets it. */
  URI redirect(int status, HttpHeaders headers) {
    if (settings.followRedirects() == HttpClient.Redirect.NEVER || number == HOPS_MAX) return null;
    if (!REDIRECTS.contains(status) || !isService) return null;
    if (!becomesGet(status) && !HttpBody.isReplayable(request)) return null;
    try {
      URI base = request.uri().getRawPath().isEmpty() ? request.uri().resolve("/") : request.uri();
      var target = headers.firstValue("Location").map(base::resolve);
      return target
          .filter(uri -> uri.getHost() != null && uri.getScheme().matches("(?i)https?"))
          .orElse(null);
    } catch (IllegalArgumentException noUri) {
      return null;
    }
  }

  /** Null if this response is the last. */
  HttpHop<T> next(HttpResponse<T> response) {
    URI location = redirect(response.statusCode(), response.headers());
    if (location == null) return null;
    URI target = byName(location);
    boolean isSameOrigin =
        target.getScheme().equalsIgnoreCase("http")
            && target.getHost().equalsIgnoreCase(request.uri().getHost())
            && portOf(target) == 80;
    var copy =
        HttpRequest.newBuilder(
            request,
            (name, value) ->
                isSameOrigin || !PRIVATE_HEADERS.contains(name.toLowerCase(Locale.ROOT)));
    if (becomesGet(response.statusCode())) copy.GET();
    timeLeft().ifPresent(copy::timeout);
    var next = new HttpHop<>(settings, copy.uri(target).build(), handler, pushes);
    next.limit = limit;
    next.previous = response;
    next.number = number + 1;
    return next;
  }

  /** A server that builds a redirect from the Host header names its address, and means itself. */
  private URI byName(URI location) {
    boolean isOfInstance =
        location.getScheme().equalsIgnoreCase("http")
            && location.getHost().equalsIgnoreCase(answeredAt.getHost())
            && portOf(location) == portOf(answeredAt);
    return isOfInstance && !MAY_SET_HOST ? at(request.uri().getRawAuthority(), location) : location;
  }

  /** A server such as nginx builds a Location from the name of the service and its own port. */
  private HttpHeaders withoutPort(HttpHeaders headers, int port) {
    var location = headers.firstValue("Location").map(WITH_PORT::matcher).orElse(null);
    if (location == null || !location.matches()) return headers;
    if (!location.group(2).equalsIgnoreCase(request.uri().getHost())) return headers;
    if (Integer.parseInt(location.group(3)) != port) return headers;
    var changed = new TreeMap<String, List<String>>(String.CASE_INSENSITIVE_ORDER);
    changed.putAll(headers.map());
    changed.put("Location", List.of(location.group(1) + location.group(4)));
    return HttpHeaders.of(changed, (name, value) -> true);
  }

  private static int portOf(URI uri) {
    return uri.getPort() < 0 ? 80 : uri.getPort();
  }

  private static URI at(String authority, URI uri) {
    String query = uri.getRawQuery() == null ? "" : "?" + uri.getRawQuery();
    return URI.create("http://" + authority + uri.getRawPath() + query);
  }

  private boolean becomesGet(int status) {
    // As in the JDK, 303 also turns a HEAD into a GET.
    return status == 303 || (status < 303 && request.method().equals("POST"));
  }

  private Optional<Duration> timeLeft() {
    // The JDK's timers round down to milliseconds, and must not end before the limit.
    return request.timeout().map(given -> limit.left().plusMillis(2));
  }

  /** The JDK allows it only with -Djdk.httpclient.allowRestrictedHeaders=host. */
  private static boolean maySetHost() {
    try {
      HttpRequest.newBuilder().header("Host", "web");
      return true;
    } catch (IllegalArgumentException restricted) {
      return false;
    }
  }
}
