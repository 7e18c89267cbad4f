using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using static System.Uri;

namespace Grapevine {
  /// <summary>Uses one overlay of the daemon of this host. Threads can share it.</summary>
  public sealed class GrapevineClient : IDisposable {
    private readonly Session session;
    private readonly Publishers publishers;
    private readonly PublishQueue publishQueue;

    /// <summary>Fails only for wrong options: the daemon need not run yet.</summary>
    public GrapevineClient(ClientOptions options = null) {
      session = new Session { Http = new Http(options ?? new ClientOptions()), Report = Report };
      session.ReportLostEvents = ReportLostEvents;
      Lookups = new LookupTable(session);
      var routes = new EventRoutes(session);
      publishers = new Publishers { Routes = routes, Report = ReportLostEvents };
      publishQueue = new PublishQueue(routes);
    }

    internal LookupTable Lookups { get; }

    /// <summary>Failures in the background. Without a handler they go to Console.Error.</summary>
    public event EventHandler<Exception> Failed;

    /// <summary>Flushes its publishers, deregisters its instances, and ends all else. With the
    /// exception that has ended the application's work, the instances count as crashed.</summary>
    public Task CloseAsync(Exception cause = null) => CloseAsync(cause, CancellationToken.None);

    /// <summary>The token ends only the waiting: the client is closed in any case.</summary>
    public async Task CloseAsync(Exception cause, CancellationToken token) {
      var flushed = publishers.Close();
      var closed = flushed.ContinueWith(_ => session.Close(cause), TaskScheduler.Default).Unwrap();
      await Deadline.Never(token).Wait(flushed).ConfigureAwait(false);
      await Within(token).Wait(closed).ConfigureAwait(false);
    }

    public void Dispose() => CloseAsync().GetAwaiter().GetResult();

    /// <summary>Waits until the daemon has all registrations and subscriptions.</summary>
    public Task ReadyAsync(CancellationToken token = default) =>
      Task.Run(() => session.Ready(Within(token)), token);

    /// <summary>Calls any route. A path without a leading / is below the overlay.</summary>
    public Task<Json> RequestAsync(string method, string path, object body = null,
      CancellationToken token = default) =>
      Discovery.IsWord(method) && Discovery.IsWord(path)
        ? Send(method.ToUpperInvariant(), path, body, answer => answer, Within(token))
        : throw new ArgumentException("the path has wrong characters; escape them with %");

    /// <summary>Returns the event's id. Calls keep their order. Subscribers get the events in
    /// after first.</summary>
    public async Task<string> PublishAsync(string topic, byte[] payload,
      IEnumerable<string> after = null, CancellationToken token = default) {
      var sent = publishQueue.Add(topic, payload, after?.ToArray(), Within(token));
      return await sent.ConfigureAwait(false);
    }

    public Task<string> PublishAsync(string topic, string text, CancellationToken token = default)
      => PublishAsync(topic, Encoding.UTF8.GetBytes(text), null, token);

    /// <summary>For many events whose ids you do not need.</summary>
    public Publisher CreatePublisher() => publishers.Open();

    public Task<Subscription> SubscribeAsync(Filter filter, CancellationToken token = default) =>
      session.Add(new Subscription(filter), token);

    public Task<Registration> RegisterAsync(Service service, CancellationToken token = default) =>
      session.Add(new Registration(service), token);

    /// <summary>Keeps a copy of the available instances that have all these tags.</summary>
    public Task<Lookup> LookupAsync(string name, IEnumerable<string> tags = null,
      CancellationToken token = default) => Lookups.Open(name, tags, token);

    /// <summary>Answers queries. The token of answer ends when the sender stops waiting.</summary>
    public Task<Part> ServeAsync(string name, Func<Message, CancellationToken, Task<byte[]>> answer,
      CancellationToken token = default) =>
      session.Add<Part>(new Handler { Wanted = Named(name), Answer = answer }, token);

    /// <summary>Asks the members that match where, such as "dc=fra". Default: 2 seconds.</summary>
    public Task<QueryResult> AskAsync(string name, byte[] payload, IEnumerable<string> where = null,
      TimeSpan? timeout = null, CancellationToken token = default) {
      var ms = Support.Ms(timeout) ?? 2000;
      var body = new { name, payload_base64 = payload, filter = where, timeout_ms = ms };
      return Send("POST", "queries", body, it => new QueryResult { Data = it }, Within(token), ms);
    }

    public Task<Member[]> GetMembersAsync(CancellationToken token = default) =>
      Send("GET", "members", null, it => it["members"].Map(Member.Of), Within(token));

    /// <summary>The record of the member with this name or id, or of this one.</summary>
    public Task<IReadOnlyDictionary<string, string>> GetRecordAsync(
      string member = null, CancellationToken token = default) =>
      Send("GET", member == null ? "record" : $"members/{EscapeDataString(member)}/record", null,
        it => it["items"].ToRecord(), Within(token));

    public Task SetRecordAsync(string key, string value, CancellationToken token = default) =>
      OnKey("PUT", "record/", key, new { value }, token);

    public Task DeleteRecordAsync(string key, CancellationToken token = default) =>
      OnKey("DELETE", "record/", key, null, token);

    /// <summary>A key of the shared map, or null.</summary>
    public async Task<Entry> GetAsync(string key, CancellationToken token = default) {
      var deadline = Within(token);
      var first = await ReadKey(RawEntries.PathOf(key), deadline).ConfigureAwait(false);
      return first == null ? null : await Whole(first, deadline).ConfigureAwait(false);
    }

    /// <summary>Waits for the present keys with the prefix, and keeps a copy current.</summary>
    public Task<FollowedKeys> FollowAsync(string prefix, CancellationToken token = default) =>
      Task.Run(() => new FollowedKeys(prefix).Open(session, Within(token)), token);

    /// <summary>Waits up to a second until this client's followed keys have the write.</summary>
    public async Task<Entry> PutAsync(string key, byte[] value, TimeSpan? ttl = null,
      CancellationToken token = default) {
      var deadline = Within(token);
      // The entry must not change with the caller's array.
      var own = (byte[])value?.Clone() ?? throw new ArgumentNullException(nameof(value));
      var path = $"state/{EscapeDataString(key)}?with_value=0"
        + (ttl.HasValue ? $"&ttl_ms={Support.Ms(ttl)}" : "");
      var sent = Send("PUT", path, new RawBody(own), head => new Entry(head, own), deadline);
      var written = await sent.ConfigureAwait(false);
      await FollowedKeys.AwaitWrite(session, key, written.Version, deadline).ConfigureAwait(false);
      return written;
    }

    public Task<Entry> AddAsync(string key, long amount, CancellationToken token = default) =>
      OnKey("PUT", "state/", key,
        amount < 0 ? new { subtract = -amount } : (object)new { add = amount }, token);

    public Task<Entry> ChangeSetAsync(string key, IEnumerable<string> add,
      IEnumerable<string> remove = null, CancellationToken token = default) =>
      OnKey("PUT", "state/", key, new { elements_add = add, elements_remove = remove }, token);

    public Task DeleteAsync(string key, CancellationToken token = default) =>
      OnKey("DELETE", "state/", key, null, token);

    /// <summary>All keys of the shared map that begin with the prefix, sorted.</summary>
    public async Task<IReadOnlyList<Entry>> GetEntriesAsync(
      string prefix = "", CancellationToken token = default) {
      var (found, after) = (new List<Entry>(), "");
      var path = $"state?raw=1&limit=1000&prefix={EscapeDataString(prefix)}&after=";
      var deadline = Within(token);
      do {
        var page = await ReadRaw(path + after, deadline).ConfigureAwait(false);
        foreach (var first in page["entries"].Items) {
          var entry = await Whole(first, deadline).ConfigureAwait(false);
          if (entry != null) found.Add(entry);
        }
        after = EscapeDataString(page["next"].Text ?? "");
      } while (after != "");
      return found;
    }

    private static Dictionary<string, object> Named(string name) =>
      new Dictionary<string, object> { { "name", name } };

    private Deadline Within(CancellationToken token) => session.Http.NewDeadline(token);

    private Task<T> Send<T>(string method, string path, object body, Func<Json, T> read,
      Deadline deadline, long extraMs = 0) => Task.Run(async () =>
        read(await session.Http.Request(method, path, body, deadline, extraMs)));

    private Task<Json> ReadRaw(string path, Deadline deadline) =>
      Task.Run(() => session.Http.Request("GET", path, null, deadline, parse: RawEntries.Parse));

    // Null if the key does not exist.
    private async Task<Json> ReadKey(string path, Deadline deadline) {
      try { return await ReadRaw(path, deadline).ConfigureAwait(false); }
      catch (RefusedException no) when (no.Status == 404 && no.Field == "key") { return null; }
    }

    // Reads the further pages of a set, which can be deleted or replaced meanwhile.
    private async Task<Entry> Whole(Json page, Deadline deadline) {
      if (page["element_count"].Number <= page["elements"].Items.Count)
        return RawEntries.EntryOf(page);
      var path = RawEntries.PathOf(page["key"].Text) + "&elements_after=";
      var all = new List<Json>();
      while (page["elements"].Items.Count > 0) {
        all.AddRange(page["elements"].Items);
        var next = ReadKey(path + EscapeDataString(all.Last().Text), deadline);
        if ((page = await next.ConfigureAwait(false)) == null) return null;
      }
      if (page["type"].Text != "set") return RawEntries.EntryOf(page);
      var fields = page.Fields.ToDictionary(each => each.Key, each => each.Value);
      fields["elements"] = new Json(all);
      fields["element_count"] = new Json((long)all.Count);
      return Entry.Of(new Json(fields));
    }

    private async Task<Entry> OnKey(
      string method, string map, string key, object body, CancellationToken token) {
      var sent = Send(method, map + EscapeDataString(key), body, Entry.Of, Within(token));
      try { return await sent.ConfigureAwait(false); }
      catch (RefusedException no) when (no.Status == 404 && no.Field == "key") { return null; }
    }

    // A program often ends right after closing, before the thread pool would write the line.
    private void ReportLostEvents(Exception error) {
      if (Failed == null) Console.Error.WriteLine($"grapevine: {error.Message}");
      else Report(error);
    }

    // On the thread pool, so that a handler can block or close the client.
    private void Report(Exception error) => Task.Run(() => {
      if (Failed == null) Console.Error.WriteLine($"grapevine: {error.Message}");
      try { Failed?.Invoke(this, error); }
      catch (Exception thrown) { Console.Error.WriteLine($"grapevine: Failed threw {thrown}"); }
    });
  }
}
