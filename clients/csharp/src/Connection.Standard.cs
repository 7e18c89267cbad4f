#if !NET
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
  /// <summary>HTTP/1.1 on one socket, as HttpClient has no Unix sockets in .NET Standard 2.0.
  /// One task uses it. Dispose ends the waits of that task.</summary>
  internal sealed class Connection : IDisposable {
    private const int HeadBytesMax = 64 << 10;
    private readonly byte[] buffer = new byte[72 << 10]; // The largest value, with its heads.
    private readonly Dictionary<string, string> headers = new Dictionary<string, string>();
    private readonly Stopwatch silence = new Stopwatch();
    private volatile Socket socket;
    private Stream stream;
    private Uri uri;
    private int start, end;
    private long left; // Of the body or the chunk. Negative: until the connection ends.
    private bool isChunked;

    public Connection(Target target) { Target = target; }

    public Target Target { get; }
    public bool WasSent { get; private set; }
    public string Header(string name) => headers.TryGetValue(name, out var text) ? text : "";

    // An idle connection that is readable was closed by the other side.
    public bool IsReusable => Header("connection") != "close"
      && silence.ElapsedMilliseconds < Http.IdleMsMax && !socket.Poll(0, SelectMode.SelectRead);

    public void Dispose() {
      socket?.Dispose();
      stream?.Dispose();
    }

    private async Task Open(CancellationToken token) {
      var (isUnix, trust) = (Target.SocketPath != null, Target.Trust);
      uri = Target.Origin;
      var places = isUnix ? new EndPoint[] { new UnixPath { Path = Target.SocketPath } }
        : await Resolve(token);
      for (var at = 0; stream == null; at++) {
        try { await Connect(places[at], token); }
        catch (SocketException) when (at + 1 < places.Length) { socket?.Dispose(); }
      }
      if (isUnix) return;
      socket.NoDelay = true;
      PortOwner.Check(socket, Target.TokenFile);
      if (uri.Scheme != "https") return;
      var tls = trust == null ? new SslStream(stream) : new SslStream(stream, false,
        (sender, shown, chain, errors) => trust.Accepts(uri.IdnHost, shown, chain));
      stream = tls;
      await tls.AuthenticateAsClientAsync(uri.IdnHost);
    }

    /// <summary>Sends a request, and returns the status of the answer.</summary>
    public async Task<int> Send(
      string method, string path, string type, byte[] body, CancellationToken token) {
      if (stream == null) await Open(token);
      WasSent = true;
      var bytes = Encoding.UTF8.GetBytes(
        $"{method} {uri.AbsolutePath.TrimEnd('/')}{path} HTTP/1.1\r\nHost: {uri.Authority}"
        + (Target.Token == null ? "" : $"\r\nAuthorization: Bearer {Target.Token}")
        + $"\r\nAccept: application/json\r\nContent-Type: {type}"
        + $"\r\nContent-Length: {body.Length}\r\n\r\n");
      Array.Resize(ref bytes, bytes.Length + body.Length);
      body.CopyTo(bytes, bytes.Length - body.Length);
      try { await stream.WriteAsync(bytes, 0, bytes.Length, token); }
      catch (IOException) when (!token.IsCancellationRequested) {
        WasSent = false;
        // The daemon refuses a large body early, so there can be an answer to read.
        if (socket.Available == 0) throw;
      }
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
#endif
