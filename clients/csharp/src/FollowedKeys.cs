using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using EntriesByKey = System.Collections.Generic.Dictionary<string, Grapevine.Json>;

namespace Grapevine {
  /// <summary>A copy of the keys below a prefix. Reads use whole keys, and do not wait.</summary>
  public sealed class FollowedKeys : Part {
    private const int OwnWriteMs = 1000, OwnWriteIntervalMs = 20;
    private volatile EntriesByKey current; // Null at first. The Watch guards its content.
    // What ChangesAsync last saw of the keys that were written since.
    private EntriesByKey reported = new EntriesByKey();
    private volatile Heartbeat source; // Of the stream that keeps it current.
    private volatile RefusedException problem;

    internal FollowedKeys(string prefix) : base("keys") {
      Wanted = new Dictionary<string, object> { { "prefix", prefix } };
    }

    /// <summary>Sorted by key.</summary>
    public IReadOnlyList<Entry> Entries {
      get {
        Json[] all;
        lock (Watch) all = current.Values.ToArray();
        return all.Select(Entry.Of).OrderBy(each => each.Key, StringComparer.Ordinal).ToArray();
      }
    }

    /// <summary>True while the daemon does not keep the copy current.</summary>
    public bool IsStale => Error != null || source?.IsSilent != false;

    private string Prefix => (string)Wanted["prefix"] ?? "";

    /// <summary>Null for a missing key; ArgumentException for one outside the prefix.</summary>
    public Entry Get(string key) {
      if (IsBelowPrefix(key)) { lock (Watch) return Entry.Of(Find(current, key)); }
      throw new ArgumentException($"the key '{key}' is outside the followed prefix '{Prefix}'; "
        + $"give the whole key, such as '{Prefix}{key}'");
    }

    /// <summary>The value as UTF-8, or the fallback if the key has none.</summary>
    public string Text(string key, string fallback = "") =>
      Support.Utf8(Get(key)?.Value) ?? fallback;

    /// <summary>Waits for keys that differ from the last call; at first all do.</summary>
    public async Task<IReadOnlyList<KeyChange>> ChangesAsync(CancellationToken token = default) {
      while (true) {
        await Until(() => reported.Count > 0, token).ConfigureAwait(false);
        lock (Watch) {
          var keys = reported.Keys.Where(HasChanged);
          var found = keys.OrderBy(key => key, StringComparer.Ordinal).Select(ChangeOf).ToArray();
          reported = new EntriesByKey(); // An emptied one would keep its size.
          if (found.Length > 0) return found;
        }
      }
    }

    internal async Task<FollowedKeys> Open(Session session, Deadline deadline) {
      try {
        await deadline.Wait(session.BeginAdding(this));
        await Watch.Until(IsAnswered, deadline);
      }
      catch (OperationCanceledException) { session.Abandon(this); throw; }
      if (current != null) return this;
      var error = Error ?? problem as Exception
        ?? new UnavailableException("no keys have arrived; check that the daemon runs");
      session.Abandon(this);
      throw error;
    }

    /// <summary>Waits until the current copies have this write or a newer one.</summary>
    internal static async Task AwaitWrite(
      Session session, string key, string version, Deadline ofCaller) {
      var deadline = ofCaller.AtMost(OwnWriteMs);
      try {
        foreach (var copy in session.Copies) {
          if (!copy.IsBelowPrefix(key)) continue;
          // Versions have no order, and the copy can skip one that was replaced.
          while (!await copy.AwaitVersion(key, version, deadline).ConfigureAwait(false))
            version = await LatestVersion(session.Http, key, deadline).ConfigureAwait(false);
        }
      }
      catch (Exception error) when (error is GrapevineException
        || error is OperationCanceledException || error is ObjectDisposedException) {
        // The write has succeeded, so these end only the wait.
      }
    }

    internal override void Deliver(Json item) {
      if (item["type"].Text == "stale") {
        var sent = item["problem"];
        var why = new RefusedException((int)sent["status"].Number, sent, null);
        Watch.Update(() => { source = null; problem = why; });
        if (current != null)
          Session.Report(new UnavailableException("followed keys are stale", why));
      }
      if (item["type"].Text != "keys") return;
      Watch.Update(() => {
        current = current ?? new EntriesByKey();
        if (item["is_whole"].IsTrue) {
          foreach (var key in current.Keys.ToArray()) Remove(key);
        }
        foreach (var key in item["removed"].Items) Remove(key.Text);
        foreach (var entry in item["changed"].Items) Put(entry["key"].Text, entry);
        source = Session.Heartbeat;
      });
    }

    private void Put(string key, Json entry) {
      if (!reported.ContainsKey(key)) reported[key] = Find(current, key);
      current[key] = entry;
    }

    private void Remove(string key) {
      if (!reported.ContainsKey(key)) reported[key] = Find(current, key);
      current.Remove(key);
      if (reported[key].IsNull) reported.Remove(key); // Keys that come and go must not accumulate.
    }

    // A missing key has the version null.
    private Task<bool> AwaitVersion(string key, string version, Deadline deadline) => Watch.Until(
      () => IsStale || Get(key)?.Version == version, deadline.AtMost(OwnWriteIntervalMs));

    private static async Task<string> LatestVersion(Http http, string key, Deadline deadline) {
      var path = RawEntries.PathOf(key);
      var sent = Task.Run(() => http.Once("GET", path, null, deadline, parse: RawEntries.Parse));
      try { return (await sent.ConfigureAwait(false))["version"].Text; }
      catch (RefusedException no) when (no.Status == 404 && no.Field == "key") { return null; }
    }

    private static Json Find(EntriesByKey entries, string key) =>
      entries.TryGetValue(key, out var found) ? found : Json.Null;

    private bool IsBelowPrefix(string key) =>
      key?.StartsWith(Prefix, StringComparison.Ordinal) == true;

    private bool IsAnswered() =>
      Error != null || current != null || (problem != null && problem.Status != 503);

    private bool HasChanged(string key) {
      Json old = Find(reported, key), now = Find(current, key);
      return old != now && old.ToString() != now.ToString();
    }

    private KeyChange ChangeOf(string key) {
      var data = new EntriesByKey { { "key", new Json(key) }, { "entry", Find(current, key) } };
      return new KeyChange { Data = new Json(data) };
    }
  }
}
