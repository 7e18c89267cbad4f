#if NET
using System;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>One connection of .NET's HTTP client. Http keeps the pool, because that of .NET has
  /// no limit for idle connections. One task uses it. Dispose ends that task's waits.</summary>
  internal sealed class Connection : IDisposable {
    // The daemon refuses a large body early, and .NET reads no answer after a failed write.
    private const int UnannouncedBytesMax = 64 << 10;
    // A key such as ".." must reach the daemon as it is.
    private static readonly UriCreationOptions Verbatim =
      new() { DangerousDisablePathAndQueryCanonicalization = true };
    private readonly byte[] buffer = new byte[72 << 10]; // The largest value, with its heads.
    private readonly HttpMessageInvoker client;
    private readonly string prefix;
    private volatile Socket socket;
    private volatile bool isDisposed;
    private HttpResponseMessage answer;
    private Stream content;

    public Connection(Target target) {
      (Target, prefix) = (target, target.Origin.GetLeftPart(UriPartial.Path).TrimEnd('/'));
      client = new(new SocketsHttpHandler {
        ActivityHeadersPropagator = null,
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        MaxConnectionsPerServer = 1,
        PooledConnectionIdleTimeout = TimeSpan.FromMilliseconds(Http.IdleMsMax),
        SslOptions = { CertificateChainPolicy = target.Trust?.Policy() },
        ConnectCallback = Connect,
      });
    }

    public Target Target { get; }
    public bool WasSent { get; private set; }
    public bool IsReusable => !isDisposed; // The handler replaces a socket that was closed.

    public string Header(string name) => answer.Headers.NonValidated.TryGetValues(name, out var all)
      || answer.Content.Headers.NonValidated.TryGetValues(name, out all) ? all.ToString() : "";

    public void Dispose() {
      isDisposed = true;
      socket?.Dispose();
      client.Dispose();
    }

    /// <summary>Sends a request, and returns the status of the answer.</summary>
    public async Task<int> Send(
      string method, string path, string type, byte[] body, CancellationToken token) {
      using var request = new HttpRequestMessage(new(method), new Uri(prefix + path, Verbatim));
      request.Headers.Accept.Add(new("application/json"));
      if (Target.Token != null) request.Headers.Authorization = new("Bearer", Target.Token);
      // .NET silently repeats a request without content, so an empty body is content too.
      request.Content = new TrackedContent(this, body);
      request.Content.Headers.ContentType = new(type);
      if (body.Length > UnannouncedBytesMax) request.Headers.ExpectContinue = true;
      answer?.Dispose();
      WasSent = false;
      try { answer = await client.SendAsync(request, token); }
      catch (HttpRequestException error) when (error.InnerException != null) {
        throw error.InnerException; // Only its message names the cause.
      }
      content = await answer.Content.ReadAsStreamAsync(token);
      return (int)answer.StatusCode;
    }

    /// <summary>The next bytes of the body, valid until the next call; none at its end.</summary>
    public async Task<ArraySegment<byte>> Read() => new(buffer, 0, await content.ReadAsync(buffer));

    private async ValueTask<Stream> Connect(
      SocketsHttpConnectionContext context, CancellationToken token) {
      var path = Target.SocketPath;
      EndPoint place = path == null ? context.DnsEndPoint : new UnixDomainSocketEndPoint(path);
      socket = path == null ? new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
        : new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
      if (isDisposed) socket.Dispose(); // Dispose may have missed the new socket.
      await socket.ConnectAsync(place, token);
      if (path == null) PortOwner.Check(socket, Target.TokenFile);
      return new NetworkStream(socket, ownsSocket: true);
    }

    // .NET reports a failed write like a lost answer, so the content flushes the request itself.
    private sealed class TrackedContent(Connection owner, byte[] body) : HttpContent {
      protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext context) {
        owner.WasSent = true;
        try {
          await stream.WriteAsync(body);
          await stream.FlushAsync();
        }
        catch (IOException) when (!owner.isDisposed) { owner.WasSent = false; throw; }
      }

      protected override bool TryComputeLength(out long length) {
        length = body.Length;
        return true;
      }
    }
  }
}
#endif
