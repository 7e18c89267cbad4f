using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>What a client keeps over restarts of the daemon, until it is disposed.</summary>
  public abstract class Part : IDisposable {
    internal Part(string route) { Route = route; }

    /// <summary>Null until it has ended; then ObjectDisposedException or a refusal.</summary>
    public Exception Error { get; private set; }
    internal Watch Watch { get; } = new Watch(); // Guards the state, also that of subclasses.
    internal Session Session { get; set; }
    internal string Route { get; }
    internal string Name { get; set; }
    internal string AttachedTo { get; set; } // The id of the session that has it.
    internal Dictionary<string, object> Wanted { get; set; }

    /// <summary>With a cause, an instance counts as crashed.</summary>
    public Task CloseAsync(Exception cause = null) => Session.Remove(this, cause);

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

    internal virtual bool Prepare() => true;
    internal virtual void Accept(Json answer) { }
    internal abstract void Deliver(Json item);
    internal void End(Exception reason) => Watch.Update(() => Error = Error ?? reason);

    internal Task Until(Func<bool> isDone, CancellationToken token) => Task.Run(async () => {
      await Watch.Until(() => Error != null || isDone(), token);
      if (Error != null) throw Error;
    }, token);
  }

  /// <summary>Items in order, for one reader: call either ReadAsync or RunAsync.</summary>
  public sealed class Subscription : Part {
    private readonly Queue<Json> unread = new Queue<Json>(); // The daemon limits it.
    private readonly Dictionary<string, string> position = new Dictionary<string, string>();

    internal Subscription(Filter filter) : base("subscriptions") {
      var others = filter.Members || filter.Records || filter.Keys.Union(filter.Services).Any();
      Wanted = new Dictionary<string, object> {
        { "topics", filter.Topics.ToArray() }, { "members", filter.Members },
        { "events", filter.Topics.Count > 0 || !others }, { "records", filter.Records },
        { "state", filter.Keys.ToArray() }, { "services", filter.Services.ToArray() },
        { "from", filter.FromOldest ? "oldest" : null },
      };
      Advance(filter.Cursor);
    }

    /// <summary>Raised for each item while RunAsync runs, in the context of its caller.</summary>
    public event EventHandler<Item> Received;

    /// <summary>The position after the last item that you have got.</summary>
    public string Cursor { get { lock (Watch) return string.Join(",", position.Values); } }

    /// <summary>The next item, or null when it is closed. Cancelling loses no item.</summary>
    public async Task<Item> ReadAsync(CancellationToken token = default) {
      while (!(Error is ObjectDisposedException)) {
        token.ThrowIfCancellationRequested();
        Item item;
        lock (Watch) item = Poll();
        if (item != null) return item;
        if (AttachedTo != Session.Id) await Session.Attach(this).ConfigureAwait(false);
        try { await Until(() => unread.Count > 0, token).ConfigureAwait(false); }
        catch (ObjectDisposedException) { break; }
      }
      return null;
    }

    /// <summary>Raises Received until it is closed. An exception there ends the task.</summary>
    public async Task RunAsync(CancellationToken token = default) {
      for (Item item; (item = await ReadAsync(token)) != null;) Received?.Invoke(this, item);
    }

    internal override void Deliver(Json item) => Watch.Update(() => unread.Enqueue(item));
    internal override void Accept(Json answer) =>
      Watch.Update(() => Advance(position.Count == 0 ? answer["cursor"].Text : null));

    internal override bool Prepare() {
      if (position.Count > 0) { Wanted["cursor"] = Cursor; Wanted["from"] = null; }
      return unread.Count == 0;
    }

    private Item Poll() {
      while (unread.Count > 0) {
        var data = unread.Dequeue();
        var type = data["type"].Text;
        if (type == "position" || type == "paused") position.Clear();
        if (type == "paused") AttachedTo = null;
        Advance(data["cursor"].Text);
        var item = type == "event" ? new PublishedEvent() : type == "gap" ? new Gap()
          : type == "missed" || type == "state_reload" ? new Missed()
          : type == "member" ? new MemberChange() : type == "record" ? new RecordChange()
          : type == "state" ? new KeyChange()
          : type == "service" ? (Item)new ServiceChange() : null;
        if (item == null) continue;
        item.Data = data;
        return item;
      }
      return null;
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
        try { await Session.Http.Request("POST", path, body, CancellationToken.None); }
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
    private bool mustEnd, isRemoved;

    internal Registration(Service service) : base("registrations") {
      Wanted = Json.Parse(Json.Of(service.Body()).ToString()).Fields
        .ToDictionary(field => field.Key, field => (object)field.Value);
      Wanted["status"] = NameOf(service.Status);
    }

    public async Task ReportAsync(Health status, string output = "") {
      if (Error != null) throw Error;
      var name = NameOf(status);
      lock (Watch) { Wanted["status"] = name; Wanted["output"] = output; AttachedTo = null; }
      await Session.Attach(this).ConfigureAwait(false);
    }

    /// <summary>Ends when an operator asks the instance to end, or deregisters it.</summary>
    public Task WaitForDrainAsync(CancellationToken token = default) => Until(() => mustEnd, token);

    /// <summary>Leaves all lists, then waits for a fixed time.</summary>
    public Task DrainForAsync(TimeSpan wait, CancellationToken token = default) =>
      Task.Run(async () => { await CloseAsync(); await Task.Delay(wait, token); }, token);

    /// <summary>Leaves all lists, then waits until the readers have the new list. If the
    /// daemon cannot confirm that, it reports the reason and waits one second.</summary>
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
      await CloseAsync();
      var path = $"services/{Uri.EscapeDataString(((Json)Wanted["name"]).Text)}/confirm";
      try {
        // Without a stream, a daemon that has restarted may still list the instance.
        if (Session.Id == null) throw new UnavailableException("there is no connection");
        var body = new { drain = true, wait_ms = ms };
        return new DrainResult { Data = await Session.Http.Once("POST", path, body, token, ms) };
      }
      catch (Exception error) when (!(error is OperationCanceledException)) {
        Session.Report(new UnavailableException("the drain cannot be confirmed", error));
        await Task.Delay(UnconfirmedMs, token);
        return new DrainResult { Data = Json.Null };
      }
    }
  }

  /// <summary>The chosen instances of a service. Without any, pickers return null.</summary>
  public sealed class Lookup : Part {
    private static readonly Random Dice = new Random();
    private Instance[] available = Array.Empty<Instance>(); // Also those that are avoided.
    private int untold; // Changes that Changed has not reported yet.

    internal Lookup() : base("lookups") { }

    /// <summary>Raised on the thread pool, one at a time. It may combine changes.</summary>
    public event EventHandler<IReadOnlyList<Instance>> Changed;

    public IReadOnlyList<Instance> Instances { get; private set; } = Array.Empty<Instance>();
    internal bool HasFirstItem { get; private set; }

    /// <summary>Picks by their weights.</summary>
    public Instance Random() => ByWeight(Instances);

    /// <summary>Picks one of those on the host with the shortest round trip.</summary>
    public Instance Nearest() => Instances.GroupBy(each => each.RttMicroseconds ?? long.MaxValue)
      .OrderBy(group => group.Key).Select(group => ByWeight(group.ToArray())).FirstOrDefault();

    /// <summary>Picks the same as `grapevine owners KEY --service NAME`.</summary>
    public Instance Owner(string key) =>
      available.OrderByDescending(each => Score(Hash(key), each)).FirstOrDefault();

    public Task WaitAsync(int count = 1, CancellationToken token = default) =>
      Until(() => Instances.Count >= count, token);

    internal override void Deliver(Json item) {
      if (item["type"].Text != "instances") return;
      var found = available.Where(each => !item["is_whole"].IsTrue).ToDictionary(KeyOf);
      foreach (var key in item["removed"].Items) found.Remove(key.Text);
      foreach (var each in item["changed"].Map(data => new Instance { Data = data }))
        found[KeyOf(each)] = each;
      available = found.Values.OrderBy(KeyOf, StringComparer.Ordinal).ToArray();
      var chosen = Array.AsReadOnly(available.Where(each => !each.IsAvoided).ToArray());
      Watch.Update(() => { Instances = chosen; HasFirstItem = true; });
      if (Interlocked.Increment(ref untold) == 1) Task.Run(() => Tell());
    }

    private void Tell() {
      for (var count = 1; count > 0; count = Interlocked.Add(ref untold, -count)) {
        try { Changed?.Invoke(this, Instances); }
        catch (Exception error) { Session.Report(error); }
      }
    }

    private static string KeyOf(Instance instance) => $"{instance.HostId}/{instance.Id}";

    private static Instance ByWeight(IReadOnlyList<Instance> instances) {
      int left;
      lock (Dice) left = Dice.Next(instances.Sum(each => each.Weight));
      return instances.FirstOrDefault(each => (left -= each.Weight) < 0);
    }

    private static ulong Score(ulong key, Instance instance) {
      var own = Hash(KeyOf(instance));
      return Enumerable.Range(0, instance.Weight)
        .Max(draw => Scatter(key ^ Scatter(own + (ulong)draw)));
    }

    // FNV-1a, scattered.
    private static ulong Hash(string text) => Scatter(Encoding.UTF8.GetBytes(text)
      .Aggregate(0xcbf29ce484222325, (hash, next) => (hash ^ next) * 0x100000001b3));

    // One step of splitmix64.
    private static ulong Scatter(ulong value) {
      value += 0x9e3779b97f4a7c15;
      value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9;
      value = (value ^ value >> 27) * 0x94d049bb133111eb;
      return value ^ value >> 31;
    }
  }
}
