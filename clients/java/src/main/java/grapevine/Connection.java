package grapevine;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;

/** A Unix socket, TCP or TLS. Closing it, or an interruption, ends a call of another thread. */
final class Connection implements Closeable {
  private static final int HEAD_BYTES_MAX = 64 << 10;
  private static final int OUTPUT_BYTES = 132 << 10; // A full batch and its head are one write.
  // The daemon closes a connection after 60 seconds.
  private static final long IDLE_NANOS_MAX = Duration.ofSeconds(30).toNanos();
  private static final Pattern STATUS_LINE = Pattern.compile("http/1\\.[01] \\d{3}.*");
  private final String url;
  private final SocketChannel channel;
  private Input input;
  private OutputStream output;
  private long answeredAt;

  Connection(String url) throws IOException {
    this.url = url;
    channel = isUnix() ? SocketChannel.open(StandardProtocolFamily.UNIX) : SocketChannel.open();
  }

  /** Without TLS if that is null. A failure closes the connection. */
  Connection connect(URI target, SSLContext tls, Path tokenFile, TimeLimit limit)
      throws IOException {
    try {
      if (isUnix()) {
        channel.connect(UnixDomainSocketAddress.of(url.substring("unix:".length())));
      } else {
        int port = target.getPort() >= 0 ? target.getPort() : tls == null ? 80 : 443;
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.connect(new InetSocketAddress(resolve(target.getHost(), limit), port));
        if (tokenFile != null) PortOwner.check(tokenFile, channel);
      }
      SSLSocket secure = tls == null ? null : shakeHands(tls, target.getHost());
      var sink = secure == null ? Channels.newOutputStream(channel) : secure.getOutputStream();
      output = new BufferedOutputStream(sink, OUTPUT_BYTES);
      input =
          new Input(secure == null ? Channels.newInputStream(channel) : secure.getInputStream());
      return this;
    } catch (IOException | RuntimeException failure) {
      close();
      throw failure;
    }
  }

  /** It bypasses TLS, whose own close can block. */
  @Override
  public void close() throws IOException {
    channel.close();
  }

  boolean isUsableFor(String wanted) {
    try {
      // Nothing arrives on an idle connection but its end.
      channel.configureBlocking(false);
      boolean isOpen = channel.read(ByteBuffer.allocate(1)) == 0;
      channel.configureBlocking(true);
      return isOpen && url.equals(wanted) && System.nanoTime() - answeredAt < IDLE_NANOS_MAX;
    } catch (IOException reset) {
      return false;
    }
  }

  void write(byte[] head, byte[] body) throws IOException {
    output.write(head);
    output.write(body);
    output.flush();
  }

  /** The headers in lower case, and the status as ":status". */
  Map<String, String> readHead() throws IOException {
    var lines = input.readUntil("\r\n\r\n").toLowerCase(Locale.ROOT).strip().lines().toList();
    if (lines.isEmpty() || !STATUS_LINE.matcher(lines.get(0)).matches()) {
      throw new IOException("no HTTP answer");
    }
    var headers = new HashMap<String, String>();
    for (String line : lines) {
      int colon = line.indexOf(':');
      if (colon >= 0) headers.put(line.substring(0, colon), line.substring(colon + 1).strip());
    }
    headers.put(":status", lines.get(0).substring(9, 12));
    if (lines.get(0).startsWith("http/1.0")) headers.putIfAbsent("connection", "close");
    answeredAt = System.nanoTime();
    return headers;
  }

  /** What follows the head. Closing it closes the connection. */
  InputStream body(boolean isChunked) {
    return new InputStream() {
      private int left; // Bytes of the current chunk; -1 after the last one.
      private boolean hasBegun;

      @Override
      public int read(byte[] bytes, int offset, int length) throws IOException {
        if (!isChunked || length == 0) return input.read(bytes, offset, length);
        if (left == 0) beginChunk();
        if (left < 0) return -1;
        int count = input.read(bytes, offset, Math.min(length, left));
        if (count < 0) throw new EOFException("the answer is cut");
        left -= count;
        return count;
      }

      @Override
      public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one) < 0 ? -1 : one[0] & 0xff;
      }

      @Override
      public void close() throws IOException {
        channel.close();
      }

      private void beginChunk() throws IOException {
        if (hasBegun) input.readUntil("\r\n");
        hasBegun = true;
        left = number(input.readUntil("\r\n").split(";", 2)[0].strip(), 16);
        if (left == 0) left = -1;
      }
    };
  }

  /** It is never negative. */
  static int number(String digits, int radix) throws IOException {
    try {
      return Integer.parseInt("+" + digits, radix);
    } catch (NumberFormatException wrong) {
      throw new IOException("no HTTP answer", wrong);
    }
  }

  /** Nothing can interrupt the system's resolver, so another thread waits for it. */
  private static InetAddress resolve(String host, TimeLimit limit) throws IOException {
    if (host.matches("[0-9.]+|\\[.*")) return InetAddress.getByName(host);
    var address = new FutureTask<>(() -> InetAddress.getByName(host));
    Session.thread(address).start();
    try {
      return address.get(limit.nanosLeft(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException failure) {
      throw new IOException("cannot resolve " + host, failure);
    } catch (InterruptedException interruption) {
      throw GrapevineException.interrupted(interruption);
    }
  }

  private boolean isUnix() {
    return url.startsWith("unix:");
  }

  private SSLSocket shakeHands(SSLContext tls, String host) throws IOException {
    var plain = channel.socket();
    String name = host.replaceAll("[\\[\\]]", "");
    var secure =
        (SSLSocket) tls.getSocketFactory().createSocket(plain, name, plain.getPort(), true);
    var parameters = secure.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    secure.setSSLParameters(parameters);
    secure.startHandshake();
    return secure;
  }

  /** Searches its buffer directly, because each call of read() takes a lock. */
  private static final class Input extends BufferedInputStream {
    Input(InputStream source) {
      super(source);
    }

    /** Reads ISO 8859-1 up to and including an end whose last character is a line feed. */
    String readUntil(String end) throws IOException {
      var text = new StringBuilder(256); // Enough for the daemon's usual head.
      while (true) {
        int letter = pos < count ? buf[pos++] & 0xff : read();
        if (letter < 0) throw new EOFException("the connection was closed");
        if (text.length() == HEAD_BYTES_MAX) throw new IOException("no HTTP answer");
        text.append((char) letter);
        if (letter == '\n' && text.indexOf(end, text.length() - end.length()) >= 0) {
          return text.toString();
        }
      }
    }
  }
}
