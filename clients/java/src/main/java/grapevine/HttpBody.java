package grapevine;

import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.Flow;

/** The body of one attempt. It shows whether sending has begun, and whether its source failed. */
final class HttpBody implements BodyPublisher {
  private static final BodyPublisher SAMPLE = BodyPublishers.ofString("x");
  // These can contain a publisher of the application, which may work only once.
  private static final List<Class<?>> WRAPPERS =
      List.of(
          BodyPublishers.fromPublisher(SAMPLE).getClass(),
          BodyPublishers.concat(SAMPLE, SAMPLE).getClass());
  volatile boolean hasBegun;
  volatile boolean hasFailed;
  private final BodyPublisher source;

  HttpBody(BodyPublisher source) {
    this.source = source;
  }

  /** True without a body, and for the JDK's publishers of a string, an array or a file. */
  static boolean isReplayable(HttpRequest request) {
    var body = request.bodyPublisher().orElse(null);
    if (body == null || body.contentLength() == 0) return true;
    boolean isOfJdk = body.getClass().getModule() == HttpRequest.class.getModule();
    return isOfJdk && body.contentLength() > 0 && !WRAPPERS.contains(body.getClass());
  }

  @Override
  public long contentLength() {
    hasBegun =
        true; // The JDK asks when it writes the head, and does not subscribe to an empty body.
    return source.contentLength();
  }

  @Override
  public void subscribe(Flow.Subscriber<? super ByteBuffer> target) {
    hasBegun = true;
    source.subscribe(
        new Flow.Subscriber<ByteBuffer>() {
          @Override
          public void onSubscribe(Flow.Subscription subscription) {
            target.onSubscribe(subscription);
          }

          @Override
          public void onNext(ByteBuffer bytes) {
            target.onNext(bytes);
          }

          @Override
          public void onError(Throwable failure) {
            hasFailed = true;
            target.onError(failure);
          }

          @Override
          public void onComplete() {
            target.onComplete();
          }
        });
  }
}
