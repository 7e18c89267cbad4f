using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>What a request does after the status 429.</summary>
  internal enum WhenBusy { Wait, Fail }

  /// <summary>A body that is sent as it is, not as JSON.</summary>
  internal sealed class RawBody {
    public RawBody(byte[] bytes) { Bytes = bytes; }

    public byte[] Bytes { get; }
  }

  /// <summary>Reads a good answer that is not JSON.</summary>
  internal delegate Json AnswerParser(ArraySegment<byte> body);

  /// <summary>Sends requests to the daemon, and has the rules for repeating them.</summary>
  internal sealed class Http : IDisposable {
    public const int IdleMsMax = 30000; // The daemon closes a connection after 60 seconds.
    private const int IdleConnectionsMax = 8;
    private const int PresizedBytesMax = 8 << 20; // A longer answer gets memory as it arrives.
    private readonly CancellationTokenSource life = new CancellationTokenSource();
    private readonly Stack<Connection> idle = new Stack<Connection>(); // Also guards target.
    private Target target;
    private string overlay;

    public Http(ClientOptions options) {
      Discovery = new Discovery(options);
      (overlay, TimeoutMs) = (Discovery.Overlay, Support.Ms(options.Timeout).Value);
      if (TimeoutMs <= 0 || TimeoutMs > 1 << 30)
        throw new ArgumentException("the timeout must be above 0, and at most 12 days");
    }

    public Discovery Discovery { get; }
    public long TimeoutMs { get; }
    public CancellationToken Life => life.Token;
    public Deadline NewDeadline(CancellationToken token) => new Deadline(TimeoutMs, token);

    public void Dispose() {
      life.Cancel(); // Also ends the requests that are running.
      Reset();
    }

    // Makes the next request look for the daemon and the token again.
    public void Reset() {
      lock (idle) { for (target = null; idle.Count > 0;) idle.Pop().Dispose(); }
    }

    /// <summary>Repeats a request until the timeout, while that cannot repeat its effect.</summary>
    public async Task<Json> Request(string method, string path, object body, Deadline deadline,
      long extraMs = 0, WhenBusy whenBusy = WhenBusy.Wait, AnswerParser parse = null) {
      var hasNewToken = false;
      for (var failures = 0; ; failures++) {
        try { return await Once(method, path, body, deadline.Plus(extraMs), parse: parse); }
        catch (GrapevineException error) when (!Support.IsInDoubt(error)) {
          var status = Support.StatusOf(error);
          if (status == 429 && whenBusy == WhenBusy.Fail) throw;
          if (status == 0 || status == 401) Reset();
          var mayRepeat = status == 0
            ? !((UnavailableException)error).WasSent || method == "GET"
            : status == 429 || status == 503 || (status == 401 && !hasNewToken);
          hasNewToken |= status == 401;
          var asked = status == 429 ? ((RefusedException)error).RetryAfterMs : 0;
          var pause = Math.Max(asked, Support.PauseMs(failures));
          if (!mayRepeat || asked > deadline.LeftMs) throw;
          await deadline.Pause(pause);
          if (deadline.IsOver) throw;
        }
      }
    }

    /// <summary>A good answer goes to read, with the source that limits its time.</summary>
    public async Task<Json> Once(
      string method, string path, object body, Deadline deadline,
      Func<Connection, CancellationTokenSource, Task<Json>> read = null,
      AnswerParser parse = null) {
      var raw = (body as EventBatch)?.ToArray() ?? (body as RawBody)?.Bytes;
      var type = raw == null ? "application/json" : "application/octet-stream";
      var content = raw ?? Encoding.UTF8.GetBytes(body == null ? "" : Json.Write(body));
      if (path[0] != '/')
        path = $"/v1/overlays/{Uri.EscapeDataString(overlay ?? await Overlay(deadline))}/{path}";
      var isComplete = false;
      Connection connection = null;
      var limit = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, Life);
      try {
        limit.Token.ThrowIfCancellationRequested();
        if (deadline.IsOver) throw new TimeoutException("gave up");
        limit.CancelAfter(deadline.LeftMs);
        connection = CheckOut();
        using (limit.Token.Register(connection.Dispose)) {
          var status = await connection.Send(method, path, type, content, limit.Token);
          if (status < 300 && read != null) return await read(connection, limit);
          var answer = await ReadAnswer(connection, status < 300 ? parse : null);
          isComplete = true;
          if (status < 300) return answer;
          var refused = new RefusedException(status, answer, connection.Header("retry-after"));
          if (status != 504) throw refused;
          throw new UnavailableException(refused.Message) { WasSent = true, IsInDoubt = true };
        }
      }
      catch (Exception error) when (!(error is GrapevineException)) {
        deadline.Token.ThrowIfCancellationRequested();
        var wasSent = connection?.WasSent == true;
        if (life.IsCancellationRequested && !wasSent) throw Support.Closed();
        if (limit.IsCancellationRequested && !life.IsCancellationRequested && read == null)
          await deadline.Pause(deadline.LeftMs); // The timer may have been early.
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
        target = target ?? Discovery.Find();
        return idle.Count > 0 ? idle.Pop() : new Connection(target);
      }
    }

    private static int RoomFor(string contentLength) =>
      uint.TryParse(contentLength, out var bytes) ? (int)Math.Min(bytes, PresizedBytesMax) : 0;

    private static async Task<Json> ReadAnswer(Connection connection, AnswerParser parse) {
      var content = new MemoryStream(RoomFor(connection.Header("content-length")));
      for (ArraySegment<byte> piece; (piece = await connection.Read()).Count > 0;)
        content.Write(piece.Array, piece.Offset, piece.Count);
      var body = new ArraySegment<byte>(content.GetBuffer(), 0, (int)content.Length);
      if (parse != null) return parse(body);
      var text = Encoding.UTF8.GetString(body.Array, 0, body.Count);
      var type = connection.Header("content-type");
      var isJson = type.Contains("/json") || type.Contains("+json");
      return text == "" ? Json.Null : isJson ? Json.Parse(text) : new Json(text);
    }

    private async Task<string> Overlay(Deadline deadline) {
      Json list;
      try { list = await Once("GET", "/v1/overlays", null, deadline); }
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
}
