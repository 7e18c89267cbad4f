package grapevine;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds out whether the host of an instance is lost, by connecting to it. HttpClient hides its
 * sockets, so TCP's own timeouts cannot be set.
 */
final class HostProbes {
  private static final int CONNECT_MS_MAX = 1250; // TCP repeats a lost packet after one second.
  private static final Duration INTERVAL = Duration.ofMillis(500);
  private final Map<String, CompletableFuture<Boolean>> running = new ConcurrentHashMap<>();

  /**
   * All attempts at one address share a probe. For a living host it takes the interval, so the
   * caller can ask again at once.
   */
  CompletableFuture<Boolean> isLost(Instance instance) {
    var result = new CompletableFuture<Boolean>();
    var earlier = running.putIfAbsent(instance.authority(), result);
    if (earlier != null) return earlier;
    Session.thread(() -> probe(instance, result)).start();
    return result;
  }

  private void probe(Instance instance, CompletableFuture<Boolean> result) {
    var next = TimeLimit.after(INTERVAL);
    // The second connection does not wait for the first, because callers wait for the verdict.
    var first = new CompletableFuture<Boolean>();
    Session.thread(() -> first.complete(isSilent(instance))).start();
    next.sleep();
    boolean isLost = false;
    if (first.getNow(true)) {
      isLost = isSilent(instance) && first.join();
      if (!isLost) next.plus(INTERVAL).sleep();
    }
    running.remove(instance.authority());
    result.complete(isLost);
  }

  private static boolean isSilent(Instance instance) {
    int port = instance.port() == 0 ? 80 : instance.port();
    try (var socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(new InetSocketAddress(instance.address(), port), CONNECT_MS_MAX);
      return false;
    } catch (SocketTimeoutException | NoRouteToHostException silence) {
      return true;
    } catch (IOException failure) {
      // The JDK has no type for a network without a route.
      if (String.valueOf(failure.getMessage()).contains("unreachable")) return true;
      boolean isRefusal = failure instanceof ConnectException;
      if (!isRefusal) BackgroundLog.warn("cannot probe " + instance.authority() + ": " + failure);
      return false;
    }
  }
}
