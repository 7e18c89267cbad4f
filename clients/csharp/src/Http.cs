using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Sends requests to the daemon, and has the rules for repeating them.</summary>
  internal sealed class Http : IDisposable {
    private const int IdleConnectionsMax = 8;
    private readonly CancellationTokenSource life = new CancellationTokenSource();
    private readonly Stack<Connection> idle = new Stack<Connection>(); // Also guards target.
    private readonly Discovery discovery;
    private Tuple<string, string> target;
    private string overlay;

    public Http(ClientOptions options) {
      discovery = new Discovery(options);
      (overlay, TimeoutMs) = (discovery.Overlay, Support.Ms(options.Timeout).Value);
      if (TimeoutMs <= 0 || TimeoutMs > 1 << 30)
        throw new ArgumentException("the timeout must be above 0, and at most 12 days");
    }

    public long TimeoutMs { get; }
    public CancellationToken Life => life.Token;

    public void Dispose() {
      life.Cancel(); // Also ends the requests that are running.
      Reset();
    }

    // Makes the next request look for the daemon and the token again.
    public void Reset() {
      lock (idle) { for (target = null; idle.Count > 0;) idle.Pop().Dispose(); }
    }

    /// <summary>Repeats a request until the timeout, while that cannot repeat its effect.</summary>
    public async Task<Json> Request(
      string method, string path, object body, CancellationToken token, long extraMs = 0) {
      var (clock, hasNewToken) = (Stopwatch.StartNew(), false);
      for (var failures = 0; ; failures++) {
        try { return await Once(method, path, body, token, extraMs); }
        catch (GrapevineException error) {
          var status = Support.StatusOf(error);
          if (status == 0 || status == 401) Reset();
          var mayRepeat = status == 0
            ? !((UnavailableException)error).WasSent || method == "GET"
            : status == 429 || status == 503 || (status == 401 && !hasNewToken);
          hasNewToken |= status == 401;
          var asked = status == 429 ? ((RefusedException)error).RetryAfterMs : 0;
          var pause = Math.Max(asked, Support.PauseMs(failures));
          if (!mayRepeat || clock.ElapsedMilliseconds + pause > TimeoutMs) throw;
          await new Watch().Until(() => false, token, pause);
        }
      }
    }

    /// <summary>A good answer goes to read, with the source that limits its time.</summary>
    public async Task<Json> Once(
      string method, string path, object body, CancellationToken token, long extraMs = 0,
      Func<Connection, CancellationTokenSource, Task<Json>> read = null) {
      var content = body == null ? "" : Json.Write(body);
      if (path[0] != '/')
        path = $"/v1/overlays/{Uri.EscapeDataString(overlay ?? await Overlay(token))}/{path}";
      bool wasSent = false, isComplete = false;
      Connection connection = null;
      var limit = CancellationTokenSource.CreateLinkedTokenSource(token, Life);
      try {
        limit.Token.ThrowIfCancellationRequested();
        limit.CancelAfter(TimeSpan.FromMilliseconds(TimeoutMs + extraMs));
        connection = CheckOut();
        using (limit.Token.Register(connection.Dispose)) {
          await connection.Open(discovery.Trust, limit.Token);
          wasSent = true;
          var status = await connection.Send(method, path, content);
          if (status < 300 && read != null) return await read(connection, limit);
          var answer = await ReadAnswer(connection);
          isComplete = true;
          return status < 300 ? answer
            : throw new RefusedException(status, answer, connection.Header("retry-after"));
        }
      }
      catch (Exception error) when (!(error is GrapevineException)) {
        token.ThrowIfCancellationRequested();
        if (life.IsCancellationRequested && !wasSent) throw Support.Closed();
        var cause = limit.IsCancellationRequested ? new TimeoutException("gave up") : error;
        throw new UnavailableException("no answer from the daemon", cause) { WasSent = wasSent };
      }
      finally {
        lock (idle) {
          var isWanted = isComplete && ReferenceEquals(connection.Target, target)
            && !limit.IsCancellationRequested && idle.Count < IdleConnectionsMax;
          if (isWanted) idle.Push(connection); else connection?.Dispose();
        }
        limit.Dispose();
      }
    }

    private Connection CheckOut() {
      lock (idle) {
        while (idle.Count > 0 && !idle.Peek().IsReusable) idle.Pop().Dispose();
        target = target ?? discovery.Find();
        return idle.Count > 0 ? idle.Pop() : new Connection { Target = target };
      }
    }

    private static async Task<Json> ReadAnswer(Connection connection) {
      var content = new MemoryStream();
      for (ArraySegment<byte> piece; (piece = await connection.Read()).Count > 0;)
        content.Write(piece.Array, piece.Offset, piece.Count);
      var (text, type) = (Support.Utf8(content.ToArray()), connection.Header("content-type"));
      var isJson = type.Contains("/json") || type.Contains("+json");
      return text == "" ? Json.Null : isJson ? Json.Parse(text) : new Json(text);
    }

    private async Task<string> Overlay(CancellationToken token) {
      Json list;
      try { list = await Once("GET", "/v1/overlays", null, token); }
      catch (UnavailableException error) {
        error.WasSent = false; // The caller's own request was not.
        throw;
      }
      var names = list["overlays"].Map(each => each["name"].Text);
      if (names.Length == 1) return overlay = names[0];
      if (names.Length == 0) throw new UnavailableException("no overlay; create or join one");
      var detail = $"the daemon has the overlays {string.Join(", ", names)}";
      var cure = "name one in the option Overlay, or in GRAPEVINE_OVERLAY";
      var why = Json.Parse(Json.Write(new { detail, cure, field = "overlay" }));
      throw new RefusedException(400, why, "");
    }
  }

  /// <summary>HTTP/1.1 on one socket, as HttpClient has no Unix sockets in .NET Standard 2.0.
  /// One task uses it. Dispose ends the waits of that task.</summary>
  internal sealed class Connection : IDisposable {
    private const int HeadBytesMax = 64 << 10;
    private const int IdleMsMax = 30000; // The daemon closes a connection after 60 seconds.
    private readonly byte[] buffer = new byte[16 << 10];
    private readonly Dictionary<string, string> headers = new Dictionary<string, string>();
    private readonly Stopwatch silence = new Stopwatch();
    private volatile Socket socket;
    private Stream stream;
    private Uri uri;
    private int start, end;
    private long left; // Of the body or the chunk. Negative: until the connection ends.
    private bool isChunked;

    public Tuple<string, string> Target { get; set; }
    public string Header(string name) => headers.TryGetValue(name, out var text) ? text : "";

    // An idle connection that is readable was closed by the other side.
    public bool IsReusable => Header("connection") != "close"
      && silence.ElapsedMilliseconds < IdleMsMax && !socket.Poll(0, SelectMode.SelectRead);

    public void Dispose() {
      socket?.Dispose();
      stream?.Dispose();
    }

    public async Task Open(Trust trust, CancellationToken token) {
      if (stream != null) return;
      var isUnix = Target.Item1.StartsWith("unix:", StringComparison.Ordinal);
      uri = new Uri(isUnix ? "http://localhost" : Target.Item1);
      var places = isUnix ? new EndPoint[] { new UnixPath { Path = Target.Item1.Substring(5) } }
        : await Resolve(token);
      for (var at = 0; stream == null; at++) {
        try { await Connect(places[at], token); }
        catch (SocketException) when (at + 1 < places.Length) { socket?.Dispose(); }
      }
      if (!isUnix) socket.NoDelay = true;
      if (uri.Scheme != "https") return;
      var tls = trust == null ? new SslStream(stream) : new SslStream(stream, false,
        (sender, shown, chain, errors) => trust.Accepts(uri.IdnHost, shown, chain));
      stream = tls;
      await tls.AuthenticateAsClientAsync(uri.IdnHost);
    }

    /// <summary>Sends a request, and returns the status of the answer.</summary>
    public async Task<int> Send(string method, string path, string body) {
      var bytes = Encoding.UTF8.GetBytes(
        $"{method} {uri.AbsolutePath.TrimEnd('/')}{path} HTTP/1.1\r\nHost: {uri.Authority}"
        + (Target.Item2 == null ? "" : $"\r\nAuthorization: Bearer {Target.Item2}")
        + "\r\nAccept: application/json\r\nContent-Type: application/json"
        + $"\r\nContent-Length: {Encoding.UTF8.GetByteCount(body)}\r\n\r\n{body}");
      try { await stream.WriteAsync(bytes, 0, bytes.Length); }
      catch (IOException) { } // The daemon refuses a large body early: read its answer.
      var head = (await ReadUntil("\r\n\r\n")).ToLowerInvariant().Split('\n');
      var status = Convert.ToInt32(head[0].Trim().Split(' ')[1], 10);
      headers.Clear();
      foreach (var pair in head.Skip(1).Select(line => line.Split(':')))
        headers[pair[0]] = pair.Last().Trim();
      var isEmpty = status == 204 || method == "HEAD";
      isChunked = !isEmpty && Header("transfer-encoding") != "";
      var length = Header("content-length");
      left = isEmpty || isChunked ? 0 : length == "" ? -1 : Convert.ToInt64(length, 10);
      return status;
    }

    /// <summary>The next bytes of the body, valid until the next call; none at its end.</summary>
    public async Task<ArraySegment<byte>> Read() {
      if (isChunked && left == 0) {
        var line = await ReadUntil("\r\n");
        if (line == "") line = await ReadUntil("\r\n"); // That was the end of a chunk.
        left = Convert.ToInt64(line.Split(';')[0], 16);
        isChunked = left > 0;
        while (!isChunked && await ReadUntil("\r\n") != "") { }
      }
      if (left != 0 && start == end) await Fill(mayEnd: left < 0);
      var count = (int)(left < 0 ? end - start : Math.Min(left, end - start));
      (left, start) = (left - count, start + count);
      return new ArraySegment<byte>(buffer, start - count, count);
    }

    private async Task<EndPoint[]> Resolve(CancellationToken token) {
      var found = Dns.GetHostAddressesAsync(uri.IdnHost);
      await await Task.WhenAny(found, Task.Delay(Timeout.Infinite, token));
      return found.Result.Select(each => (EndPoint)new IPEndPoint(each, uri.Port)).ToArray();
    }

    private async Task Connect(EndPoint place, CancellationToken token) {
      socket = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
      token.ThrowIfCancellationRequested(); // Dispose may have missed the new socket.
      await Task.Factory.FromAsync(socket.BeginConnect, socket.EndConnect, place, null);
      stream = new NetworkStream(socket);
    }

    private async Task<string> ReadUntil(string mark) {
      var text = new StringBuilder();
      for (var matched = 0; matched < mark.Length; text.Append((char)buffer[start++])) {
        if (text.Length >= HeadBytesMax) throw new IOException("the answer is not HTTP");
        if (start == end) await Fill(mayEnd: false);
        matched = buffer[start] == mark[matched] ? matched + 1 : 0;
      }
      return text.ToString(0, text.Length - mark.Length);
    }

    private async Task Fill(bool mayEnd) {
      end = await stream.ReadAsync(buffer, start = 0, buffer.Length);
      silence.Restart();
      if (end == 0 && !mayEnd) throw new IOException("the connection was lost");
    }

    private sealed class UnixPath : EndPoint {
      public string Path { get; set; }
      public override AddressFamily AddressFamily => AddressFamily.Unix;
      public override EndPoint Create(SocketAddress socketAddress) => this;

      public override SocketAddress Serialize() {
        var bytes = Encoding.UTF8.GetBytes(Path + "\0");
        var address = new SocketAddress(AddressFamily.Unix, 2 + bytes.Length);
        for (var at = 0; at < bytes.Length; at++) address[2 + at] = bytes[at];
        return address;
      }
    }
  }
}
