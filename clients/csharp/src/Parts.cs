using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>What a client keeps over restarts of the daemon, until it is disposed.</summary>
  public abstract class Part : IDisposable {
    private readonly Part shared; // The part that the daemon has in place of this one.
    private volatile Exception ending;

    internal Part(string route) { Route = route; Watch = new Watch(); }
    internal Part(Part shared) { this.shared = shared; Watch = shared.Watch; }

    /// <summary>Null until it has ended; then ObjectDisposedException or a refusal.</summary>
    public Exception Error => ending ?? shared?.Error;
    internal Watch Watch { get; } // Guards the state, also that of subclasses.
    internal Session Session { get; set; }
    internal string Route { get; }
    internal string Name { get; set; }
    internal string AttachedTo { get; set; } // The id of the session that has it.
    internal bool IsDeleted { get; set; } // No daemon has it any more.
    internal Dictionary<string, object> Wanted { get; set; }

    /// <summary>With a cause, an instance counts as crashed.</summary>
    public Task CloseAsync(Exception cause = null) => Close(cause, CancellationToken.None);

    /// <summary>The token ends only the waiting: the part is closed in any case.</summary>
    public Task CloseAsync(Exception cause, CancellationToken token) => Close(cause, token);

    public void Dispose() {
      CloseAsync().GetAwaiter().GetResult();
      GC.SuppressFinalize(this);
    }

    // The body to put; null if the session has the part, or must not get it now.
    internal Json Claim(string sessionId) {
      lock (Watch) {
        if (Error != null || AttachedTo == sessionId || !Prepare()) return null;
        AttachedTo = sessionId;
        return Json.Of(Wanted);
      }
    }

    internal virtual Task Close(Exception cause, CancellationToken token) =>
      Session.Http.NewDeadline(token).Wait(Session.Remove(this, cause));
    internal virtual bool Prepare() => true;
    internal virtual void Accept(Json answer) { }
    internal virtual void Deliver(StreamItem item) => Deliver(item.Data);
    internal virtual void Deliver(Json item) { }
    internal virtual void StreamFailed(Exception reason) { }
    internal virtual void End(Exception reason) => Watch.Update(() => ending = Error ?? reason);

    internal Task Until(Func<bool> isDone, CancellationToken token) => Task.Run(async () => {
      await Watch.Until(() => Error != null || isDone(), Deadline.Never(token));
      if (Error != null) throw Error;
    }, token);
  }

  /// <summary>Items in order, for one reader: call either ReadAsync or RunAsync.</summary>
  public sealed class Subscription : Part {
    private readonly Queue<StreamItem> unread = new Queue<StreamItem>(); // The daemon limits it.
    private readonly Dictionary<string, string> position = new Dictionary<string, string>();
    private readonly LossLog losses;
    private ReceivedBatch batch; // Not null while a part of a batch has been read.

    internal Subscription(Filter filter) : base("subscriptions") {
      var others = filter.Members || filter.Records || filter.Keys.Union(filter.Services).Any();
      if (filter.HasList && filter.Topics.Count == 0 && !others) {
        throw new ArgumentException(
          "the lists of the subscription are empty; name something, or '>' for all topics");
      }
      Wanted = new Dictionary<string, object> {
        { "topics", filter.Topics.ToArray() }, { "members", filter.Members },
        { "events", filter.Topics.Count > 0 || !others }, { "records", filter.Records },
        { "state", filter.Keys.ToArray() }, { "services", filter.Services.ToArray() },
        { "from", filter.FromOldest ? "oldest" : null },
      };
      losses = new LossLog(filter.Topics.ToArray());
      Advance(filter.Cursor);
    }

    /// <summary>Raised for each item while RunAsync runs, in the context of its caller.</summary>
    public event EventHandler<Item> Received;

    /// <summary>The position after the last item that you have got.</summary>
    public string Cursor {
      get {
        lock (Watch) {
          Advance(batch?.Cursor);
          return string.Join(",", position.Values);
        }
      }
    }

    private bool HasUnread => batch != null || unread.Count > 0;

    /// <summary>The next item, or null when it is closed. Cancelling loses no item.</summary>
    public async Task<Item> ReadAsync(CancellationToken token = default) {
      while (!(Error is ObjectDisposedException)) {
        token.ThrowIfCancellationRequested();
        Item item;
        lock (Watch) item = Poll();
        if (item != null) return item;
        if (AttachedTo != Session.Id) await Session.Attach(this, token).ConfigureAwait(false);
        try { await Until(() => HasUnread, token).ConfigureAwait(false); }
        catch (ObjectDisposedException) { break; }
      }
      return null;
    }

    /// <summary>Raises Received until it is closed. An exception there ends the task.</summary>
    public async Task RunAsync(CancellationToken token = default) {
      for (Item item; (item = await ReadAsync(token)) != null;) Received?.Invoke(this, item);
    }

    internal override void Deliver(StreamItem item) {
      if (item.Data["type"].Text == "gap")
        losses.Add(item.Data["last"].Number - item.Data["first"].Number + 1, Session.Report);
      Watch.Update(() => unread.Enqueue(item));
    }

    internal override void End(Exception reason) {
      losses.Flush(Session.ReportLostEvents);
      base.End(reason);
    }

    internal override void Accept(Json answer) =>
      Watch.Update(() => Advance(position.Count == 0 ? answer["cursor"].Text : null));

    internal override bool Prepare() {
      if (position.Count > 0) { Wanted["cursor"] = Cursor; Wanted["from"] = null; }
      return !HasUnread;
    }

    private Item Poll() {
      Item item = null;
      while (item == null && HasUnread)
        item = batch == null ? ReadItem(unread.Dequeue()) : ReadFromBatch();
      return item;
    }

    private Item ReadItem(StreamItem next) {
      var type = next.Data["type"].Text;
      if (type == "position" || type == "paused") position.Clear();
      if (type == "paused") AttachedTo = null;
      Advance(next.Data["cursor"].Text);
      if (next.Events != null) batch = new ReceivedBatch(next.Data, next.Events);
      var item = type == "event" ? new PublishedEvent() : type == "gap" ? new Gap()
        : type == "missed" || type == "state_reload" ? new Missed()
        : type == "member" ? new MemberChange() : type == "record" ? new RecordChange()
        : type == "state" ? new KeyChange()
        : type == "service" ? (Item)new ServiceChange() : null;
      if (item != null) item.Data = next.Data;
      return item;
    }

    private PublishedEvent ReadFromBatch() {
      var item = batch.Next();
      if (batch.IsAtEnd) { Advance(batch.Cursor); batch = null; }
      return item;
    }

    private void Advance(string cursor) {
      foreach (var entry in (cursor ?? "").Split(',').Where(each => each != ""))
        position[entry.Split(':')[0]] = entry;
    }
  }

  /// <summary>Answers the queries of one name on the thread pool.</summary>
  internal sealed class Handler : Part {
    private const int RunningQueriesMax = 64;
    private int running;

    public Handler() : base("handlers") { }
    public Func<Message, CancellationToken, Task<byte[]>> Answer { get; set; }

    internal override void Deliver(Json item) {
      if (item["type"].Text == "query") Task.Run(() => Reply(item["query"]));
    }

    private async Task Reply(Json query) {
      var limit = CancellationTokenSource.CreateLinkedTokenSource(Session.Http.Life);
      try {
        if (Interlocked.Increment(ref running) > RunningQueriesMax)
          throw new InvalidOperationException($"{RunningQueriesMax} queries are running");
        limit.CancelAfter((int)query["timeout_ms"].Number);
        var payload = await Answer(new Message { Data = query }, limit.Token);
        var body = new { payload_base64 = payload };
        var path = $"queries/{query["id"].Text}/answer";
        var deadline = Session.Http.NewDeadline(CancellationToken.None);
        try { await Session.Http.Request("POST", path, body, deadline); }
        catch (RefusedException late) when (late.Status == 404) { } // Nobody waits any more.
      }
      catch (Exception error) {
        Session.Report(new UnavailableException($"no answer to '{Wanted["name"]}'", error));
      }
      Interlocked.Decrement(ref running);
      limit.Dispose();
    }
  }

  /// <summary>An instance that is listed until it is disposed, or this process ends.</summary>
  public sealed class Registration : Part {
    private const int ConfirmMsMax = 120000; // The daemon refuses a longer wait.
    private const int UnconfirmedMs = 1000; // Lookups learn of a change within half of this.
    private const int AnswerMs = 2000; // A working daemon answers within this time.
    private bool mustEnd, isRemoved;

    internal Registration(Service service) : base("registrations") {
      Wanted = Json.Parse(Json.Of(service.Body()).ToString()).Fields
        .ToDictionary(field => field.Key, field => (object)field.Value);
      Wanted["status"] = NameOf(service.Status);
    }

    public Task ReportAsync(Health status, string output = "") =>
      ReportAsync(status, output, CancellationToken.None);

    /// <summary>The token ends only the waiting: the daemon gets the status in any case.</summary>
    public async Task ReportAsync(Health status, string output, CancellationToken token) {
      if (Error != null) throw Error;
      var name = NameOf(status);
      lock (Watch) { Wanted["status"] = name; Wanted["output"] = output; AttachedTo = null; }
      await Session.Attach(this, token).ConfigureAwait(false);
    }

    /// <summary>Ends when an operator asks the instance to end, or deregisters it.</summary>
    public Task WaitForDrainAsync(CancellationToken token = default) => Until(() => mustEnd, token);

    /// <summary>Leaves all lists, then waits for a fixed time.</summary>
    public Task DrainForAsync(TimeSpan wait, CancellationToken token = default) =>
      Task.Run(async () => {
        var deadline = new Deadline(Math.Max(wait.TotalMilliseconds, AnswerMs), token);
        try { await Session.Deregister(this, deadline); }
        catch (UnavailableException error) { Session.Report(error); return; }
        await Deadline.After(wait, token).Pause(long.MaxValue);
      }, CancellationToken.None); // A drain that is cancelled still deletes the registration.

    /// <summary>Leaves all lists, then waits until the readers have the new list. Within the
    /// timeout, 30 seconds by default, it also waits for a daemon that restarts.</summary>
    public Task<DrainResult> DrainAsync(TimeSpan? timeout = null, CancellationToken token = default)
      => Task.Run(() => Drain(Math.Min(Support.Ms(timeout) ?? 30000, ConfirmMsMax), token));

    internal override bool Prepare() => !isRemoved;
    internal override void Deliver(Json item) => Watch.Update(() => {
      isRemoved |= item["type"].Text == "removed";
      mustEnd |= isRemoved || item["type"].Text == "drain";
    });

    private static string NameOf(Health status) => Enum.IsDefined(typeof(Health), status)
      ? status.ToString().ToLowerInvariant() : throw new ArgumentException("no such health");

    private async Task<DrainResult> Drain(long ms, CancellationToken token) {
      var deadline = new Deadline(ms, token);
      try {
        await Session.Deregister(this, deadline);
        return new DrainResult { Data = await Confirm(deadline) };
      }
      catch (Exception error) when (!(error is OperationCanceledException)) {
        Session.Report(new UnavailableException("the drain cannot be confirmed", error));
        await deadline.Pause(UnconfirmedMs);
        return new DrainResult { Data = Json.Null };
      }
    }

    private async Task<Json> Confirm(Deadline deadline) {
      var path = $"services/{Uri.EscapeDataString(((Json)Wanted["name"]).Text)}/confirm";
      for (var failures = 0; ; failures++) {
        var body = new { drain = true, wait_ms = deadline.LeftMs };
        try { return await Session.Http.Once("POST", path, body, deadline.Plus(AnswerMs)); }
        catch (GrapevineException error) {
          if (!Support.HasStatus(error, 0, 503) || Support.IsInDoubt(error)) throw;
          Session.Http.Reset();
          await deadline.Pause(Support.PauseMs(failures));
          if (deadline.IsOver) throw;
        }
      }
    }
  }
}
