using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Has one list for each name and set of tags, as long as somebody uses it.</summary>
  internal sealed class LookupTable {
    private const int RecentNamesMax = 128; // Half of the parts that a session can have.
    private readonly Dictionary<string, ServiceList> lists = new Dictionary<string, ServiceList>();
    // The client keeps these, because IHttpClientFactory replaces its handlers every two minutes,
    // and a new one would have no list while the daemon is away.
    private readonly Dictionary<string, ServiceList> recent = new Dictionary<string, ServiceList>();
    private readonly Session session;
    private readonly ListFolder folder;
    private long uses;

    public LookupTable(Session session) {
      this.session = session;
      folder = new ListFolder(session);
#if NET
      Known = new KnownNames(this);
#endif
    }

    public Session Session => session;
#if NET
    public KnownNames Known { get; }
#endif

    public async Task<Lookup> Open(string name, IEnumerable<string> tags, CancellationToken token) {
      token.ThrowIfCancellationRequested();
      var deadline = session.Http.NewDeadline(token);
      var list = Acquire(name, tags?.Distinct().OrderBy(tag => tag, StringComparer.Ordinal));
      try {
        Func<bool> isDone = () =>
          list.IsKnown || list.Error != null || (session.Id == null && !list.IsHeld);
        if (!list.IsKnown) {
          await deadline.Wait(Task.WhenAny(list.Adding, list.Known)).ConfigureAwait(false);
          await list.Watch.Until(isDone, deadline).ConfigureAwait(false);
        }
        if (list.Error != null) throw list.Error;
        return new Lookup(this, list);
      }
      catch { Release(list); throw; }
    }

    /// <summary>The list stays after Release while its name is among the latest.</summary>
    public ServiceList AcquireRecent(string name) {
      lock (lists) {
        if (!recent.TryGetValue(name, out var list) || list.Error != null) {
          if (list == null && recent.Count == RecentNamesMax)
            list = recent.Values.OrderBy(each => each.Error == null ? each.LastUse : 0).First();
          if (list != null && recent.Remove(list.Service)) Release(list);
          recent[name] = list = Acquire(name, null);
        }
        list.LastUse = ++uses;
        list.Users++;
        return list;
      }
    }

    public void Release(ServiceList list) {
      lock (lists) {
        if (--list.Users > 0) return;
        if (lists.TryGetValue(list.Key, out var latest) && latest == list) lists.Remove(list.Key);
        session.Abandon(list);
      }
    }

    /// <summary>It opens no lookup.</summary>
    public bool HasInstances(string name) {
      lock (lists) return recent.TryGetValue(name, out var it) && it.Current.Available.Length > 0;
    }

    public bool HasSaved(string name) => folder.Has(Json.Write(Wanted(name, null)));

    private static Dictionary<string, object> Wanted(string name, IEnumerable<string> sortedTags) {
      var tags = sortedTags?.ToArray() ?? Array.Empty<string>();
      return new Dictionary<string, object> { { "name", name }, { "tags", tags } };
    }

    private ServiceList Acquire(string name, IEnumerable<string> sortedTags) {
      var wanted = Wanted(name, sortedTags);
      var key = Json.Write(wanted);
      lock (lists) {
        if (!lists.TryGetValue(key, out var list) || list.Error != null) {
          lists[key] = list = new ServiceList(wanted, new SavedList(folder, key)) { Key = key };
          list.Adding = session.BeginAdding(list);
          list.TakeSavedLater();
        }
        list.Users++;
        return list;
      }
    }
  }
}
