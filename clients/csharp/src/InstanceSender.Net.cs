#if NET
using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Sends requests to one address, whatever their URL, and classifies failures. The URL
  /// keeps the service's name, so Host header, cookies, credentials and TLS use it.</summary>
  internal sealed class InstanceSender : IDisposable {
    private const int ConnectMsMax = 2000; // Enough for one lost packet.
    // The requests that have not found a kept connection.
    private readonly ConditionalWeakTable<HttpRequestMessage, object> connected = new();
    private readonly SocketsHttpHandler settings;
    private readonly Instance instance;
    private readonly HttpMessageInvoker client;
    private readonly HostProbe probe;
    private int users;

    public InstanceSender(SocketsHttpHandler settings, Instance instance) {
      (this.settings, this.instance) = (settings, instance);
      var copy = new SocketsHttpHandler();
      // By reflection, so that the settings of later versions of .NET are kept too.
      foreach (var each in typeof(SocketsHttpHandler).GetProperties().Where(it => it.CanWrite))
        each.SetValue(copy, each.GetValue(settings));
      copy.UseProxy = copy.AllowAutoRedirect = false;
      copy.ConnectCallback = Connect;
      client = new(copy);
      probe = new(Open);
    }

    public bool IsIdle => Volatile.Read(ref users) == 0;
    public long LastUse { get; private set; }

    public void Dispose() => client.Dispose(); // Answers that have begun can still be read.

    /// <summary>It is not idle until the next Attempt has ended.</summary>
    public void Reserve(long use) {
      Interlocked.Increment(ref users);
      LastUse = use;
    }

    /// <summary>An instance that has left the list may be draining, so its attempt ends early only
    /// if its host is lost, or if isReplaceable says so. The key is that of the instance in the
    /// list.</summary>
    public async Task<HttpResponseMessage> Attempt(ServiceList list, string key,
      HttpRequestMessage request, bool mayResend, Func<bool> isReplaceable, Action whenCut,
      CancellationToken token) {
      using var end = CancellationTokenSource.CreateLinkedTokenSource(token);
      var sending = Send(request, mayResend, end.Token);
      string reason = null;
      while (!sending.IsCompleted && reason == null) {
        var changed = list.Watch.NextChange(() => false); // First, so that no change is missed.
        var lost = list.Balancer.Has(key) ? null
          : probe.IsLost(PortFor(request.RequestUri.Port), list.Session.Report);
        if (lost != null && isReplaceable()) {
          reason = "it fails its checks";
          whenCut();
        } else await Task.WhenAny(sending, changed, lost ?? changed).ConfigureAwait(false);
        if (lost is { IsCompleted: true, Result: true }) reason = "its host is lost";
      }
      if (reason != null) end.Cancel();
      try { return await sending.ConfigureAwait(false); }
      catch (OperationCanceledException) when (reason != null && !token.IsCancellationRequested) {
        throw new NoAnswerException(new HttpRequestException($"{instance.Authority}: {reason}"));
      }
    }

    private async Task<HttpResponseMessage> Send(
      HttpRequestMessage request, bool mayResend, CancellationToken token) {
      try {
        for (; ; mayResend = false) {
          try {
            var answer = await client.SendAsync(request, token).ConfigureAwait(false);
            RemovePort(request.RequestUri, answer);
            return answer.StatusCode != HttpStatusCode.ServiceUnavailable ? answer
              : throw new NoAnswerException { Refusal = answer };
          }
          catch (HttpRequestException error) when (IsBrokenConnection(error)) {
            // A healthy instance may close a kept connection just when the request is on its way.
            if (!mayResend || connected.Remove(request)) throw new NoAnswerException(error);
          }
        }
      }
      catch (Exception error) when (IsOfConnecting(error)) { throw new NotSentException(error); }
      finally { Interlocked.Decrement(ref users); }
    }

    // A server such as nginx builds a Location from the name of the service and its own port.
    private void RemovePort(Uri origin, HttpResponseMessage answer) {
      if (answer.Headers.Location is not Uri place || !Uri.TryCreate(origin, place, out var target))
        return;
      if (target.Host == origin.Host && target.Port == instance.Port && !target.IsDefaultPort)
        answer.Headers.Location = new(target.GetComponents(
          UriComponents.AbsoluteUri & ~UriComponents.Port, UriFormat.UriEscaped));
    }

    private int PortFor(int ofScheme) => instance.Port == 0 ? ofScheme : instance.Port;

    private static bool IsOfConnecting(Exception error) =>
      error is OperationCanceledException { InnerException: TimeoutException } // ConnectTimeout.
      || (error as HttpRequestException)?.HttpRequestError is HttpRequestError.ConnectionError
        or HttpRequestError.SecureConnectionError or HttpRequestError.NameResolutionError;

    // Another IOException comes from the caller's content, and is no fault of the instance.
    private static bool IsBrokenConnection(HttpRequestException error) => !IsOfConnecting(error)
      && (error.InnerException is HttpIOException || error.GetBaseException() is SocketException
        || error.HttpRequestError is HttpRequestError.ResponseEnded
          or HttpRequestError.InvalidResponse);

    private async ValueTask<Stream> Connect(
      SocketsHttpConnectionContext context, CancellationToken token) {
      connected.AddOrUpdate(context.InitialRequestMessage, null);
      using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
      if (settings.ConnectTimeout == Timeout.InfiniteTimeSpan) limit.CancelAfter(ConnectMsMax);
      try {
        return await Open(PortFor(context.DnsEndPoint.Port), limit.Token).ConfigureAwait(false);
      }
      catch (OperationCanceledException) {
        token.ThrowIfCancellationRequested();
        throw new SocketException((int)SocketError.TimedOut);
      }
    }

    private async Task<Stream> Open(int port, CancellationToken token) {
      if (settings.ConnectCallback == null)
        return await OpenSocket(port, token).ConfigureAwait(false);
      var context = await ContextAt(port).ConfigureAwait(false);
      return await settings.ConnectCallback(context, token).ConfigureAwait(false);
    }

    private async Task<Stream> OpenSocket(int port, CancellationToken token) {
      var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
      try {
        await socket.ConnectAsync(instance.Address, port, token).ConfigureAwait(false);
        return new NetworkStream(socket, ownsSocket: true);
      }
      catch { socket.Dispose(); throw; }
    }

    // The user's callback needs a context with the instance's address, and only a handler can
    // make one. This handler stops before it connects.
    private async Task<SocketsHttpConnectionContext> ContextAt(int port) {
      SocketsHttpConnectionContext made = null;
      using var maker = new HttpMessageInvoker(new SocketsHttpHandler {
        UseProxy = false,
        ActivityHeadersPropagator = null,
        ConnectCallback = (context, token) => { made = context; throw new IOException(); },
      });
      var place = new UriBuilder("http", instance.Address, port).Uri;
      try { await maker.SendAsync(new(HttpMethod.Get, place), default).ConfigureAwait(false); }
      catch (HttpRequestException) when (made != null) { }
      return made;
    }
  }

  /// <summary>The senders for the addresses that were used last.</summary>
  internal sealed class SenderTable(SocketsHttpHandler settings) : IDisposable {
    private const int SendersMax = 1024; // Beyond it, only those with a running request are kept.
    private readonly Dictionary<string, InstanceSender> senders = new();
    private long uses;
    private bool isDisposed;

    public InstanceSender Reserve(Instance instance) {
      lock (senders) {
        ObjectDisposedException.ThrowIf(isDisposed, typeof(GrapevineHandler));
        if (!senders.TryGetValue(instance.Authority, out var sender)) {
          var idle = senders.Where(each => each.Value.IsIdle).OrderBy(each => each.Value.LastUse);
          foreach (var (address, old) in idle.Take(senders.Count + 1 - SendersMax).ToList()) {
            senders.Remove(address);
            old.Dispose();
          }
          senders[instance.Authority] = sender = new(settings, instance);
        }
        sender.Reserve(++uses);
        return sender;
      }
    }

    public void Dispose() {
      lock (senders) {
        isDisposed = true;
        foreach (var sender in senders.Values) sender.Dispose();
      }
    }
  }
}
#endif
