#if NET
using System;
using System.IO;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Finds out whether the host of an instance is lost, by connecting to it. TCP's own
  /// timeouts cannot be set on every stream that a ConnectCallback may return.</summary>
  internal sealed class HostProbe(Func<int, CancellationToken, Task<Stream>> connect) {
    private const int ConnectMsMax = 1250; // TCP repeats a lost first packet after one second.
    private const int IntervalMs = 500;
    private readonly object guard = new();
    private Task<bool> running;

    /// <summary>All attempts share a probe. For a living host it takes the interval, so the caller
    /// can ask again at once.</summary>
    public Task<bool> IsLost(int port, Action<Exception> report) {
      lock (guard) {
        if (running is not { IsCompleted: false }) running = Task.Run(() => Probe(port, report));
        return running;
      }
    }

    // The second connection does not wait for the first, because callers wait for the verdict.
    private async Task<bool> Probe(int port, Action<Exception> report) {
      var first = IsSilent(port, report);
      await Task.Delay(IntervalMs);
      if (first is { IsCompleted: true, Result: false }) return false;
      var next = Task.Delay(IntervalMs);
      if (await IsSilent(port, report) && await first) return true;
      await next;
      return false;
    }

    private async Task<bool> IsSilent(int port, Action<Exception> report) {
      using var limit = new CancellationTokenSource(ConnectMsMax);
      try {
        await (await connect(port, limit.Token)).DisposeAsync();
        return false;
      }
      catch (OperationCanceledException) { return true; }
      catch (Exception error) {
        var code = (error.GetBaseException() as SocketException)?.SocketErrorCode;
        if (code is SocketError.TimedOut or SocketError.HostUnreachable or SocketError.HostDown
          or SocketError.NetworkUnreachable) return true;
        if (code != SocketError.ConnectionRefused)
          report(new IOException($"cannot probe an instance: {error.Message}", error));
        return false;
      }
    }
  }
}
#endif
