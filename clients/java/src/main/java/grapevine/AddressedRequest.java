package grapevine;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.time.Duration;
import java.util.Optional;

/** A request as one instance gets it. A builder would copy and check all headers several times. */
final class AddressedRequest extends HttpRequest {
  private final HttpRequest named;
  private final URI address;
  private final BodyPublisher body; // Null if the request has none.
  private final Optional<Duration> timeLeft;

  AddressedRequest(HttpRequest named, URI address, HttpBody body, Optional<Duration> timeLeft) {
    this.named = named;
    this.address = address;
    this.body = body;
    this.timeLeft = timeLeft;
  }

  @Override
  public URI uri() {
    return address;
  }

  @Override
  public Optional<BodyPublisher> bodyPublisher() {
    return Optional.ofNullable(body);
  }

  @Override
  public Optional<Duration> timeout() {
    return timeLeft;
  }

  @Override
  public String method() {
    return named.method();
  }

  @Override
  public HttpHeaders headers() {
    return named.headers();
  }

  @Override
  public boolean expectContinue() {
    return named.expectContinue();
  }

  @Override
  public Optional<HttpClient.Version> version() {
    return named.version();
  }
}
