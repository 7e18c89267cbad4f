using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using PartsByName = System.Collections.Concurrent.ConcurrentDictionary<string, Grapevine.Part>;

namespace Grapevine {
  /// <summary>The one stream of a client. It is restored with its parts after failures.</summary>
  internal sealed class Session {
    private const int SilenceMsMax = 45000; // Then the stream counts as lost.
    private const int FirstAttemptMs = 2000; // A working daemon answers within this time.
    private static readonly int[] CleanCodes = { 0, 130, 143 }; // Also after SIGINT and SIGTERM.
    private readonly PartsByName parts = new PartsByName();
    private readonly Watch watch = new Watch(); // Guards the next five.
    private Task running;
    private Deadline firstAttempt; // How long parts wait for the first attempt to open the stream.
    private Exception failure;
    private bool isReady;
    private int lateParts; // Their callers have stopped waiting for the daemon.
    private readonly object order = new object();
    private Task lastChange = Task.CompletedTask; // Changes run in order, and own the rest.
    private Connection stream;
    private int partCount, failures;
    private volatile bool isClosed, hasPartsWithoutStream;

    public Http Http { get; set; }
    public Action<Exception> Report { get; set; }
    public Action<Exception> ReportLostEvents { get; set; } // For a program that may end next.
    public string Id { get; private set; } // Null while there is no stream.
    public Heartbeat Heartbeat { get; private set; } // Of the latest stream.
    public bool HasWaitingParts => hasPartsWithoutStream || lateParts > 0;
    public IEnumerable<FollowedKeys> Copies => parts.Values.OfType<FollowedKeys>();

    public async Task Ready(Deadline deadline) {
      Start();
      await AwaitAttempt(deadline);
      if (!await watch.Until(() => (isReady && lateParts == 0) || isClosed, deadline))
        throw new UnavailableException("not connected", failure);
      if (isClosed) throw Support.Closed();
    }

    public Task<T> Add<T>(T part, CancellationToken token) where T : Part => Task.Run(async () => {
      var adding = BeginAdding(part);
      try {
        if (!await Http.NewDeadline(token).Wait(adding)) AddLater(part, adding);
      }
      catch (OperationCanceledException) { Abandon(part); throw; }
      if (part.Error != null) throw part.Error;
      return part;
    }, token);

    /// <summary>The task does not fail: a refusal ends the part.</summary>
    public Task BeginAdding(Part part) {
      (part.Session, part.Name) = (this, $"{Interlocked.Increment(ref partCount)}");
      return Task.Run(async () => {
        try {
          Start();
          await AwaitAttempt(firstAttempt);
          await Change(async () => {
            if (isClosed || part.Error != null) throw Support.Closed();
            await Put(parts[part.Name] = part);
            hasPartsWithoutStream = Id == null;
            if (failure != null) part.StreamFailed(failure);
          });
        }
        catch (Exception error) { part.End(error); }
      });
    }

    /// <summary>Puts the part if the daemon lacks it. Throws a refusal, which ends it.</summary>
    public Task Attach(Part part, CancellationToken token) =>
      Http.NewDeadline(token).Wait(Change(() => Put(part)));

    /// <summary>Ends the part at once. The task ends when the daemon has deleted it.</summary>
    public Task Remove(Part part, Exception cause) {
      part.End(Support.Closed());
      return Change(() => Delete(part, cause));
    }

    public void Abandon(Part part) => Remove(part, null);

    /// <summary>Keeps the part until a daemon has deleted it, because a restarted daemon still
    /// lists the instance. Throws if none does so in time. The part ends in any case.</summary>
    public async Task Deregister(Registration part, Deadline deadline) {
      Func<Task> attempt = async () => {
        if (parts.ContainsKey(part.Name)) await SendDeletion(part, null);
        else if (part.Error == null) part.IsDeleted = true; // It was never put.
        if (part.IsDeleted) End(part, Support.Closed());
      };
      try {
        while (await deadline.Wait(Change(attempt)) && part.Error == null && !deadline.IsOver)
          await watch.Until(() => isReady || isClosed, deadline);
      }
      finally { Abandon(part); }
      if (!part.IsDeleted)
        throw new UnavailableException("the daemon has not deregistered the instance", failure);
    }

    public async Task Close(Exception cause) {
      await Change(async () => {
        foreach (var part in parts.Values) await Delete(part, cause);
        watch.Update(() => isClosed = true);
      });
      Http.Dispose(); // Not within the change: it can run the application's continuations.
    }

    private void Start() {
      lock (watch) {
        if (running != null) return;
        firstAttempt = new Deadline(FirstAttemptMs, CancellationToken.None);
        running = Task.Run(Run, CancellationToken.None);
      }
    }

    // Waits for the first attempt to open the stream.
    private async Task AwaitAttempt(Deadline deadline) {
      Exception last = null;
      await watch.Until(() => (last = failure) != null || isReady || isClosed, deadline);
      if (isClosed) throw Support.Closed();
      if (Support.HasStatus(last, 400, 401, 403)) throw last;
    }

    private void AddLater(Part part, Task adding) {
      watch.Update(() => lateParts++);
      adding.ContinueWith(_ => {
        watch.Update(() => lateParts--);
        if (part.Error is RefusedException) Report(part.Error);
      }, TaskScheduler.Default);
    }

    private Task<Json> Send(string method, string path, Json body = null) =>
      Http.Once(method, path, body, Http.NewDeadline(CancellationToken.None));

    // Requests about parts cannot be cancelled, as their outcome would be unknown.
    private Task Change(Func<Task> change) {
      var pool = TaskScheduler.Default;
      lock (order) return lastChange = lastChange.ContinueWith(_ => change(), pool).Unwrap();
    }

    private async Task Put(Part part) {
      var body = Id == null || !parts.ContainsKey(part.Name) ? null : part.Claim(Id);
      if (body == null) return;
      var path = $"sessions/{Id}/{part.Route}/{part.Name}";
      if (part is Subscription) path += "?batches=1";
      try { part.Accept(await Send("PUT", path, body)); }
      catch (GrapevineException error) {
        var isLost = Support.HasStatus(error, 0, 401, 404, 429) && !Support.IsUnknownRoute(error);
        if (isLost || Support.StatusOf(error) >= 500) Drop(error);
        else if (End(part, error)) throw;
      }
    }

    private Task Delete(Part part, Exception cause) =>
      End(part, Support.Closed()) ? SendDeletion(part, cause) : Task.CompletedTask;

    private async Task SendDeletion(Part part, Exception cause) {
      if (Id == null) return;
      var path = $"sessions/{Id}/parts/{part.Name}";
      // All hosts see the reason, so it omits the message, which can hold secrets.
      var query = cause == null || !(part is Registration) ? ""
        : "?failure=" + Uri.EscapeDataString($"threw {cause.GetType().Name}");
      try {
        await Send("DELETE", path + query);
        part.IsDeleted = true;
      }
      catch (GrapevineException error) { Drop(error); } // That ends the part too.
    }

    private bool End(Part part, Exception reason) {
      part.End(reason);
      return parts.TryRemove(part.Name, out part);
    }

    private void Drop(Exception error) {
      Heartbeat?.End();
      stream?.Dispose();
      if (!isClosed && error.Message != failure?.Message) Report(error);
      foreach (var part in parts.Values) part.StreamFailed(error);
      watch.Update(() => { Id = null; isReady = false; failure = error; });
      // A lookup waits for its first list only while there is a stream.
      foreach (var list in parts.Values.OfType<ServiceList>()) list.Watch.Update(() => { });
    }

    private async Task Run() {
      EventHandler atExit = (sender, empty) => {
        if (!CleanCodes.Contains(Environment.ExitCode)) return;
        foreach (var part in parts.Values.OfType<Registration>()) part.Dispose();
      };
      AppDomain.CurrentDomain.ProcessExit += atExit;
      while (!isClosed) {
        Http.Reset();
        var token = CancellationToken.None;
        try { await Http.Once("POST", "sessions", null, Http.NewDeadline(token), Follow); }
        catch (Exception error) {
          Heartbeat?.End(); // The change can wait behind a request.
          await Change(() => Task.Run(() => Drop(error)));
        }
        await watch.Until(() => isClosed, new Deadline(Support.PauseMs(failures++), token));
      }
      AppDomain.CurrentDomain.ProcessExit -= atExit;
    }

    private async Task<Json> Follow(Connection connection, CancellationTokenSource limit) {
      using (var parser = new ItemParser()) {
        for (ArraySegment<byte> piece; (piece = await connection.Read()).Count > 0;) {
          limit.CancelAfter(SilenceMsMax);
          Heartbeat?.Hear();
          foreach (var item in parser.Feed(piece)) await Dispatch(item, connection);
        }
      }
      throw new IOException("the connection was lost");
    }

    private Task Dispatch(StreamItem next, Connection connection) {
      var item = next.Data;
      if (item["type"].Text == "session") return Change(() => Restore(item, connection));
      if (item["type"].Text == "ended")
        throw new UnavailableException($"the daemon has ended the stream: {item["reason"]}");
      if (parts.TryGetValue(item["subscription"].Text ?? "", out var part)) part.Deliver(next);
      return Task.CompletedTask;
    }

    private async Task Restore(Json first, Connection connection) {
      (Id, stream) = (first["id"].Text, connection);
      Heartbeat = new Heartbeat(first["heartbeat_ms"].Number);
      foreach (var part in parts.Values) {
        try { await Put(part); }
        catch (RefusedException refused) { Report(refused); }
      }
      if (Id == null) return;
      hasPartsWithoutStream = false;
      failures = 0;
      watch.Update(() => { isReady = true; failure = null; });
    }
  }

  /// <summary>Whether one stream still brings lines.</summary>
  internal sealed class Heartbeat {
    private readonly long silenceMsMax;
    private long heardAtMs = (long)Deadline.NowMs;
    private volatile bool hasEnded;

    public Heartbeat(long intervalMs) { silenceMsMax = 3 * intervalMs; }

    public long HeardAtMs => Volatile.Read(ref heardAtMs);
    public bool IsSilent => hasEnded || Deadline.NowMs - HeardAtMs > silenceMsMax;
    public void End() => hasEnded = true;

    public void Hear() {
      if (!hasEnded) Volatile.Write(ref heardAtMs, (long)Deadline.NowMs);
    }
  }
}
