package grapevine;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Keeps a daemon's token from another user's program that has taken the daemon's port. */
final class PortOwner {
  private static final List<Path> TABLES =
      List.of(Path.of("/proc/net/tcp"), Path.of("/proc/net/tcp6"));
  private static final String LISTENING = "0A";

  private PortOwner() {}

  /** Throws if the token of this file must not go to the peer. */
  static void check(Path tokenFile, SocketChannel channel) throws IOException {
    var peer = (InetSocketAddress) channel.getRemoteAddress();
    var own = (InetSocketAddress) channel.getLocalAddress();
    String port = ":%04X ".formatted(peer.getPort());
    Path database = tokenFile.resolveSibling("state.db");
    if (!Files.exists(database) && Files.isRegularFile(tokenFile)) {
      database = tokenFile.toRealPath().resolveSibling("state.db");
    }
    if (!Files.exists(database) || !isLocal(peer.getAddress())) return;
    for (Path table : TABLES) {
      if (!Files.exists(table)) continue;
      String owner = Integer.toUnsignedString((Integer) Files.getAttribute(database, "unix:uid"));
      try (var lines = Files.newBufferedReader(table)) {
        for (String line; (line = lines.readLine()) != null; ) {
          if (!line.contains(port)) continue;
          String[] fields = line.strip().split(" +");
          if (!matches(fields[1], peer)) continue;
          // The other end of the connection counts too: a program can accept, and stop listening.
          if (!fields[3].equals(LISTENING) && !matches(fields[2], own)) continue;
          String user = fields[7];
          if (user.equals(owner) || user.equals("0") || user.equals(callingUser())) continue;
          throw new IOException(
              "the token is not sent, because the port belongs to user %s and the daemon to user %s"
                      .formatted(user, owner)
                  + "; stop that program, and start the daemon");
        }
      }
    }
  }

  private static boolean isLocal(InetAddress address) throws IOException {
    return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
  }

  /** The kernel prints an address as words of 32 bits in the byte order of the processor. */
  private static boolean matches(String entry, InetSocketAddress peer) throws IOException {
    int colon = entry.indexOf(':');
    if (Integer.parseInt(entry.substring(colon + 1), 16) != peer.getPort()) return false;
    var bytes = ByteBuffer.allocate(colon / 2).order(ByteOrder.nativeOrder());
    for (int at = 0; at < colon; at += 8) {
      bytes.putInt(Integer.parseUnsignedInt(entry, at, at + 8, 16));
    }
    var address = InetAddress.getByAddress(bytes.array());
    return address.isAnyLocalAddress() || address.equals(peer.getAddress());
  }

  static String callingUser() throws IOException {
    for (String line : Files.readAllLines(Path.of("/proc/self/status"), ISO_8859_1)) {
      if (line.startsWith("Uid:")) return line.split("\\s+")[2];
    }
    throw new IOException("/proc/self/status names no user");
  }
}
