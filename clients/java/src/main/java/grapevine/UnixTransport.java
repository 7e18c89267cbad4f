package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Unavailable;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.function.UnaryOperator;

/** For unix:PATH, which java.net.http cannot reach. It uses HTTP/1.0, which has no chunks. */
final class UnixTransport implements Transport {
  private static final int HEAD_BYTES_MAX = 64 << 10;
  // The daemon closes a connection after 60 seconds.
  private static final long IDLE_NANOS_MAX = Duration.ofSeconds(30).toNanos();
  private final Queue<Idle> idle = new ArrayBlockingQueue<>(8);

  private record Idle(SocketChannel channel, long since) {}

  @Override
  public Response send(Request request) throws IOException {
    SocketChannel channel = take(request.url());
    try {
      return Deadline.within(request.timeout(), channel, () -> exchange(channel, request));
    } catch (IOException | RuntimeException failure) {
      channel.close();
      throw failure;
    }
  }

  void closeIdle() {
    for (Idle each; (each = idle.poll()) != null; ) Deadline.close(each.channel);
  }

  private SocketChannel take(String url) {
    try {
      for (Idle each; (each = idle.poll()) != null; each.channel.close()) {
        if (isUsable(each)) return each.channel;
      }
      return SocketChannel.open(UnixDomainSocketAddress.of(url.substring("unix:".length())));
    } catch (IOException failure) {
      throw new Unavailable("cannot reach the daemon at " + url, failure, false);
    }
  }

  private static boolean isUsable(Idle kept) {
    try {
      // Nothing arrives on an idle connection but its end.
      kept.channel.configureBlocking(false);
      boolean isOpen = kept.channel.read(ByteBuffer.allocate(1)) == 0;
      kept.channel.configureBlocking(true);
      return isOpen && System.nanoTime() - kept.since < IDLE_NANOS_MAX;
    } catch (IOException reset) {
      return false;
    }
  }

  private Response exchange(SocketChannel channel, Request request) throws IOException {
    String target = URI.create(request.path()).toASCIIString();
    var head = new StringBuilder(request.method() + " " + target + " HTTP/1.0\r\n");
    request.headers().forEach((name, value) -> head.append(name + ": " + value + "\r\n"));
    head.append("host: localhost\r\nconnection: keep-alive\r\n");
    head.append("content-length: " + request.body().length + "\r\n\r\n");
    var output = Channels.newOutputStream(channel);
    output.write(head.toString().getBytes(UTF_8));
    output.write(request.body());

    var input = new BufferedInputStream(Channels.newInputStream(channel));
    var lines = readHead(input).toLowerCase(Locale.ROOT).strip().lines().toList();
    int status = Integer.parseInt(lines.get(0).split(" ")[1]);
    var headers = new HashMap<String, String>();
    for (String line : lines.subList(1, lines.size())) {
      String[] field = line.split(":", 2);
      headers.put(field[0], field[1].strip());
    }
    UnaryOperator<String> header = name -> headers.getOrDefault(name, "");
    boolean isEmpty = status == 204 || request.method().equals("HEAD");
    int length = isEmpty ? 0 : Integer.parseInt(headers.getOrDefault("content-length", "-1"));
    if (length < 0) return new Response(status, header, input);
    byte[] body = new byte[length];
    new DataInputStream(input).readFully(body);
    boolean isKept = header.apply("connection").equals("keep-alive");
    if (!isKept || !idle.offer(new Idle(channel, System.nanoTime()))) channel.close();
    return new Response(status, header, new ByteArrayInputStream(body));
  }

  private static String readHead(InputStream input) throws IOException {
    var head = new StringBuilder();
    while (head.indexOf("\r\n\r\n", head.length() - 4) < 0) {
      int letter = input.read();
      if (letter < 0 || head.length() > HEAD_BYTES_MAX) throw new IOException("no HTTP answer");
      head.append((char) letter);
    }
    return head.toString();
  }
}
