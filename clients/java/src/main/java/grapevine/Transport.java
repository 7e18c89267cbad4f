package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Unavailable;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/**
 * Sends requests with HTTP/1.1. The client in java.net.http cannot reach a Unix socket, and in Java
 * 17 only the garbage collector can end its threads.
 */
final class Transport {
  // A refusal that has made a write fail has arrived already, so a short time is enough.
  private static final Duration EARLY_ANSWER_TIME = Duration.ofMillis(100);
  private static final int PRESIZED_BYTES_MAX = 8 << 20; // Nothing special in this value.
  private static final Pattern METHOD = Pattern.compile("[A-Za-z]+");
  private final Queue<Connection> idle = new ArrayBlockingQueue<>(8);
  private final String ca;
  private final Deadline deadline;
  private SSLContext trust; // Made at its first use, because that takes long.
  private volatile boolean isClosed;

  record Request(
      String method,
      String url,
      String path,
      Map<String, String> headers,
      byte[] body,
      Path tokenFile,
      TimeLimit limit) {}

  /** A header is "" if it is missing. Closing the body ends a read of another thread. */
  record Response(int status, UnaryOperator<String> header, InputStream body) {}

  /** A body that the transport has read to its end. */
  static final class WholeBody extends ByteArrayInputStream {
    WholeBody(byte[] bytes) {
      super(bytes);
    }

    byte[] bytes() {
      return buf;
    }
  }

  Transport(String ca, Deadline deadline) {
    this.ca = ca;
    this.deadline = deadline;
  }

  /** Throws {@link Unavailable} if the request was certainly not sent. */
  Response send(Request request) throws IOException {
    boolean isUnix = request.url().startsWith("unix:");
    URI target = URI.create((isUnix ? "http://localhost" : request.url()) + request.path());
    String ascii = target.toASCIIString();
    byte[] head = head(request, ascii.equals(target.toString()) ? target : URI.create(ascii));
    if (request.limit().isOver())
      throw new Unavailable("the time was over before the request was sent");
    Connection connection = take(request, target);
    try {
      return deadline.within(
          request.limit().left(), connection, () -> exchange(connection, head, request));
    } catch (IOException | RuntimeException failure) {
      connection.close();
      throw failure;
    }
  }

  void closeIdle() {
    for (Connection each; (each = idle.poll()) != null; ) Deadline.close(each);
  }

  /** Requests that are under way continue, and then close their connections. */
  void close() {
    isClosed = true;
    closeIdle();
  }

  private static byte[] head(Request request, URI target) {
    if (target.getHost() == null) {
      throw new IllegalArgumentException("the URL of the daemon has no valid host name");
    }
    if (!METHOD.matcher(request.method()).matches()) {
      throw new IllegalArgumentException("'" + request.method() + "' is no method of HTTP");
    }
    var head = new StringBuilder(request.method() + " " + target.getRawPath());
    if (target.getRawQuery() != null) head.append("?" + target.getRawQuery());
    head.append(" HTTP/1.1\r\nhost: " + target.getHost());
    if (target.getPort() >= 0) head.append(":" + target.getPort());
    for (var header : request.headers().entrySet()) {
      if (header.getValue().chars().anyMatch(Character::isISOControl)) {
        throw new IllegalArgumentException("the " + header.getKey() + " has a control character");
      }
      head.append("\r\n" + header.getKey() + ": " + header.getValue());
    }
    return (head + "\r\ncontent-length: " + request.body().length + "\r\n\r\n").getBytes(UTF_8);
  }

  private Connection take(Request request, URI target) {
    for (Connection each; (each = idle.poll()) != null; Deadline.close(each)) {
      if (each.isUsableFor(request.url())) return each;
    }
    SSLContext tls = target.getScheme().equals("https") ? trust() : null;
    try {
      var connection = new Connection(request.url());
      return deadline.within(
          request.limit().left(),
          connection,
          () -> connection.connect(target, tls, request.tokenFile(), request.limit()));
    } catch (IOException failure) {
      throw new Unavailable("cannot reach the daemon at " + request.url(), failure, false);
    }
  }

  private Response exchange(Connection connection, byte[] head, Request request)
      throws IOException {
    try {
      connection.write(head, request.body());
    } catch (IOException failure) {
      // An interruption also fails a write that was complete.
      if (Thread.currentThread().isInterrupted()) throw failure;
      try {
        // The daemon refuses a large body before it has read all of it.
        return deadline.within(
            EARLY_ANSWER_TIME, connection, () -> receive(connection, request.method()));
      } catch (IOException noAnswer) {
        throw new Unavailable("cannot write to the daemon at " + request.url(), failure, false);
      }
    }
    return receive(connection, request.method());
  }

  private Response receive(Connection connection, String method) throws IOException {
    var headers = connection.readHead();
    UnaryOperator<String> header = name -> headers.getOrDefault(name, "");
    int status = Connection.number(header.apply(":status"), 10);
    boolean isEmpty = status == 204 || status == 304 || method.equals("HEAD");
    boolean isChunked = header.apply("transfer-encoding").equals("chunked");
    if (!isEmpty && (isChunked || !headers.containsKey("content-length"))) {
      return new Response(status, header, connection.body(isChunked));
    }
    int length = isEmpty ? 0 : Connection.number(header.apply("content-length"), 10);
    byte[] body = readExactly(connection.body(false), length);
    if (header.apply("connection").equals("close") || !idle.offer(connection)) connection.close();
    if (isClosed) closeIdle();
    return new Response(status, header, new WholeBody(body));
  }

  /** A long body gets its memory only as it arrives. */
  private static byte[] readExactly(InputStream input, int length) throws IOException {
    byte[] body = new byte[Math.min(length, PRESIZED_BYTES_MAX)];
    for (int count = 0; count < length; ) {
      if (count == body.length) body = Arrays.copyOf(body, (int) Math.min(length, 2L * count));
      int more = input.read(body, count, body.length - count);
      if (more < 0) throw new EOFException("the answer is cut");
      count += more;
    }
    return body;
  }

  private synchronized SSLContext trust() {
    try {
      if (trust == null) trust = ca.isEmpty() ? SSLContext.getDefault() : readTrust();
      return trust;
    } catch (IOException | GeneralSecurityException failure) {
      throw new Unavailable("cannot read the certificates in " + ca, failure, false);
    }
  }

  private SSLContext readTrust() throws IOException, GeneralSecurityException {
    var store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null);
    try (var file = Files.newInputStream(Path.of(ca))) {
      for (var each : CertificateFactory.getInstance("X.509").generateCertificates(file)) {
        store.setCertificateEntry("ca" + store.size(), each);
      }
    }
    var managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    managers.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, managers.getTrustManagers(), null);
    return context;
  }
}
