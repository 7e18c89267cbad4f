using System;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using PartsByName = System.Collections.Concurrent.ConcurrentDictionary<string, Grapevine.Part>;

namespace Grapevine {
  /// <summary>The one stream of a client. It is restored with its parts after failures.</summary>
  internal sealed class Session {
    private const int SilenceMsMax = 45000; // Three heartbeats.
    private const int LineBytesMax = 64 << 20;
    private static readonly int[] CleanCodes = { 0, 130, 143 }; // Also after SIGINT and SIGTERM.
    private readonly PartsByName parts = new PartsByName();
    private readonly Watch watch = new Watch(); // Guards the next three.
    private Task running;
    private Exception failure;
    private bool isReady;
    private readonly object order = new object();
    private Task lastChange = Task.CompletedTask; // Changes run in order, and own the rest.
    private Connection stream;
    private int partCount, failures;
    private volatile bool isClosed;

    public Http Http { get; set; }
    public Action<Exception> Report { get; set; }
    public string Id { get; private set; } // Null while there is no stream.
    public bool HasWaitingParts { get; private set; } // Added while the daemon was away.

    /// <summary>Waits for the first attempt to open the stream.</summary>
    public async Task Start(CancellationToken token) {
      lock (watch) running = running ?? Task.Run(Run, CancellationToken.None);
      Exception last = null;
      await watch.Until(() => (last = failure) != null || isReady || isClosed, token);
      if (isClosed) throw Support.Closed();
      if (Support.HasStatus(last, 400, 401, 403)) throw last;
    }

    public async Task Ready(CancellationToken token) {
      await Start(token);
      if (!await watch.Until(() => isReady || isClosed, token, Http.TimeoutMs))
        throw new UnavailableException("not connected", failure);
      if (isClosed) throw Support.Closed();
    }

    public Task<T> Add<T>(T part, CancellationToken token) where T : Part => Task.Run(async () => {
      await Start(token);
      await Change(async () => {
        if (isClosed) throw Support.Closed();
        part.Session = this;
        await Put(parts[part.Name = $"{++partCount}"] = part);
        HasWaitingParts = Id == null;
      });
      return part;
    });

    /// <summary>Puts the part if the daemon lacks it. Throws a refusal, which ends it.</summary>
    public Task Attach(Part part) => Change(() => Put(part));
    public Task Remove(Part part, Exception cause) => Change(() => Delete(part, cause));

    public async Task Close(Exception cause) {
      await Change(async () => {
        foreach (var part in parts.Values) await Delete(part, cause);
        watch.Update(() => isClosed = true);
      });
      Http.Dispose(); // Not within the change: it can run the application's continuations.
    }

    // Requests about parts cannot be cancelled, as their outcome would be unknown.
    private Task Change(Func<Task> change) {
      var pool = TaskScheduler.Default;
      lock (order) return lastChange = lastChange.ContinueWith(_ => change(), pool).Unwrap();
    }

    private async Task Put(Part part) {
      var body = Id == null ? null : part.Claim(Id);
      if (body == null) return;
      var path = $"sessions/{Id}/{part.Route}/{part.Name}";
      try { part.Accept(await Http.Once("PUT", path, body, CancellationToken.None)); }
      catch (GrapevineException error) {
        if (Support.StatusOf(error) >= 500 || Support.HasStatus(error, 0, 401, 404, 429))
          Drop(error);
        else if (End(part, error)) throw;
      }
    }

    private async Task Delete(Part part, Exception cause) {
      if (!End(part, Support.Closed()) || Id == null) return;
      var path = $"sessions/{Id}/parts/{part.Name}";
      // All hosts see the reason, so it omits the message, which can hold secrets.
      var query = cause == null || !(part is Registration) ? ""
        : "?failure=" + Uri.EscapeDataString($"threw {cause.GetType().Name}");
      try {
        try { await Http.Once("DELETE", path + query, null, CancellationToken.None); }
        catch (RefusedException older) when (older.Status == 400 && query != "") {
          await Http.Once("DELETE", path, null, CancellationToken.None);
        }
      }
      catch (GrapevineException error) { Drop(error); } // That ends the part too.
    }

    private bool End(Part part, Exception reason) {
      part.End(reason);
      return parts.TryRemove(part.Name, out part);
    }

    private void Drop(Exception error) {
      stream?.Dispose();
      if (!isClosed && error.Message != failure?.Message) Report(error);
      watch.Update(() => { Id = null; isReady = false; failure = error; });
    }

    private async Task Run() {
      EventHandler atExit = (sender, empty) => {
        if (!CleanCodes.Contains(Environment.ExitCode)) return;
        foreach (var part in parts.Values.OfType<Registration>()) part.Dispose();
      };
      AppDomain.CurrentDomain.ProcessExit += atExit;
      while (!isClosed) {
        Http.Reset();
        try { await Http.Once("POST", "sessions", null, CancellationToken.None, 0, Follow); }
        catch (Exception error) { await Change(() => Task.Run(() => Drop(error))); }
        await watch.Until(() => isClosed, CancellationToken.None, Support.PauseMs(failures++));
      }
      AppDomain.CurrentDomain.ProcessExit -= atExit;
    }

    // A last line without its end was cut, and will come again.
    private async Task<Json> Follow(Connection connection, CancellationTokenSource limit) {
      var line = new MemoryStream();
      for (ArraySegment<byte> piece; (piece = await connection.Read()).Count > 0;) {
        limit.CancelAfter(SilenceMsMax);
        for (int at = piece.Offset, end = at + piece.Count, stop; at < end; at = stop + 1) {
          stop = Array.IndexOf(piece.Array, (byte)'\n', at, end - at);
          line.Write(piece.Array, at, (stop < 0 ? end : stop) - at);
          if (line.Length > LineBytesMax) throw new IOException("an item is too long");
          if (stop < 0) break;
          var text = Support.Utf8(line.ToArray());
          line.SetLength(0);
          if (text.StartsWith("data: ", StringComparison.Ordinal))
            await Dispatch(Json.Parse(text.Substring(6)), connection);
        }
      }
      throw new IOException("the connection was lost");
    }

    private Task Dispatch(Json item, Connection connection) {
      if (item["type"].Text == "session") return Change(() => Restore(item, connection));
      if (item["type"].Text == "ended")
        throw new UnavailableException($"the daemon has ended the stream: {item["reason"]}");
      if (parts.TryGetValue(item["subscription"].Text ?? "", out var part)) part.Deliver(item);
      return Task.CompletedTask;
    }

    private async Task Restore(Json first, Connection connection) {
      (Id, stream) = (first["id"].Text, connection);
      foreach (var part in parts.Values) {
        try { await Put(part); }
        catch (RefusedException refused) { Report(refused); }
      }
      if (Id == null) return;
      (HasWaitingParts, failures) = (false, 0);
      watch.Update(() => { isReady = true; failure = null; });
    }
  }
}
