using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>The instances at one time, with the stream that has brought them.</summary>
  internal sealed class Snapshot {
    public Snapshot(Instance[] available, Heartbeat source) {
      (Available, Source) = (available, source);
      Owners = new Owners(available);
      Chosen = Array.AsReadOnly(available.Where(each => !each.IsAvoided).ToArray());
    }

    public Instance[] Available { get; } // Also those that are avoided.
    public IReadOnlyList<Instance> Chosen { get; }
    public Owners Owners { get; }
    public Heartbeat Source { get; } // Null before the first list.
    public bool IsStale => Source == null || Source.IsSilent;
  }

  /// <summary>The part that equal lookups share.</summary>
  internal sealed class ServiceList : Part {
    private const int FirstListMs = 1000, RestartMs = 4000;
    // All lookups of a process share one wait for a daemon that may be restarting.
    private static long restartEndMs;
    private readonly long createdAtMs = (long)Deadline.NowMs;
    private volatile bool isHeld;
    private readonly TaskCompletionSource<bool> known =
      new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SavedList saved;
    private readonly object changing = new object(); // The saved list must not follow the daemon's.
    private bool hasReadSaved, isFromDaemon;
    private volatile Snapshot current = new Snapshot(Array.Empty<Instance>(), null);
    private readonly HashSet<string> failing = new HashSet<string>(); // The keys of instances.
    private long reportedSilence; // When the silence of the last warning began.

    public ServiceList(Dictionary<string, object> wanted, SavedList saved) : base("lookups") {
      Wanted = new Dictionary<string, object>(wanted) { { "with_failing", true } };
      this.saved = saved;
    }

    public string Service => (string)Wanted["name"];
    public Snapshot Current => current;
    public bool IsKnown => current.Source != null;
    public bool IsHeld => isHeld; // Nobody has followed the saved list, so it waits for the daemon.
    public Task Known => known.Task;
    public Balancer Balancer { get; } = new Balancer(new Random());
    public HashSet<Lookup> Listeners { get; } = new HashSet<Lookup>();

    // These four belong to the LookupTable.
    public string Key { get; set; }
    public Task Adding { get; set; }
    public long Users { get; set; }
    public long LastUse { get; set; }

    /// <summary>False for an instance that drains.</summary>
    public bool IsFailing(Instance instance) {
      lock (Watch) return failing.Contains(instance.Key);
    }

    /// <summary>The current list. Warns once in each silence that it is stale.</summary>
    public Snapshot Use() {
      saved.NoteUse();
      var list = current;
      if (list.Source == null || !list.IsStale || Error != null) return list;
      var silence = list.Source.HeardAtMs;
      if (Interlocked.Exchange(ref reportedSilence, silence) != silence) Session.Report(Stale());
      return list;
    }

    /// <summary>Waits for the first list. Throws without one, or if the user has ended.</summary>
    public async Task Require(Part user, Deadline deadline) {
      deadline.Token.ThrowIfCancellationRequested();
      if (!IsKnown)
        await Watch.Until(() => IsKnown || user.Error != null, deadline).ConfigureAwait(false);
      if (user.Error != null) throw user.Error;
      if (!IsKnown) {
        throw new UnavailableException(
          $"the daemon has sent no list of '{Service}'; check that it runs and has joined");
      }
    }

    public UnavailableException Stale() => new UnavailableException(
      $"the list of '{Service}' is stale, because the daemon is away or silent");

    /// <summary>Takes the saved list if the daemon sends none within a second.</summary>
    public void TakeSavedLater() =>
      Task.Delay(FirstListMs).ContinueWith(_ => TakeSaved(), TaskScheduler.Default);

    internal override void Deliver(Json item) {
      if (item["type"].Text == "failing") Watch.Update(() => TakeFailing(item));
      if (item["type"].Text != "instances") return;
      lock (changing) {
        var found = current.Available.Where(each => isFromDaemon && !item["is_whole"].IsTrue)
          .ToDictionary(each => each.Key);
        isFromDaemon = true;
        foreach (var key in item["removed"].Items) found.Remove(key.Text);
        foreach (var each in item["changed"].Map(data => new Instance { Data = data }))
          found[each.Key] = each;
        var sorted = found.OrderBy(each => each.Key, StringComparer.Ordinal);
        var next = new Snapshot(sorted.Select(each => each.Value).ToArray(), Session.Heartbeat);
        // This is first, because a short program may end as soon as it has the list.
        saved.Save(next.Available);
        Publish(next);
      }
    }

    internal override void StreamFailed(Exception reason) {
      if (Support.HasStatus(reason, 401, 403)) saved.Delete();
      else if (Support.HasStatus(reason, 400) || Error != null) return;
      else if (isFromDaemon) saved.MarkFollowed();
      else TakeSaved();
    }

    internal override void End(Exception reason) {
      if (reason is RefusedException) saved.Delete();
      base.End(reason);
    }

    private void TakeFailing(Json item) {
      if (item["is_whole"].IsTrue) failing.Clear();
      failing.ExceptWith(item["removed"].Items.Select(key => key.Text));
      failing.UnionWith(item["added"].Items.Select(key => key.Text));
    }

    private void TakeSaved() {
      lock (changing) {
        if (IsKnown || Error != null || hasReadSaved) return;
        hasReadSaved = true;
        var holdMs = saved.IsUnfollowed() ? HoldMs() : 0;
        if (holdMs <= 0) { LoadSaved(); return; }
        isHeld = true;
        if (Session.Http.TimeoutMs / 2 >= RestartMs) saved.MarkWait();
        Task.Delay(holdMs).ContinueWith(_ => EndHold(), TaskScheduler.Default);
      }
    }

    // The caller keeps half of its time for the saved list.
    private int HoldMs() {
      var fullEndMs = Math.Min(createdAtMs, (long)Deadline.NowMs - saved.WaitedMs()) + RestartMs;
      Interlocked.CompareExchange(ref restartEndMs, fullEndMs, 0);
      var ownEndMs = Math.Min(fullEndMs, createdAtMs + Session.Http.TimeoutMs / 2);
      var endMs = Math.Min(Interlocked.Read(ref restartEndMs), ownEndMs);
      return (int)Math.Max(0, endMs - Deadline.NowMs);
    }

    private void EndHold() {
      LoadSaved();
      Watch.Update(() => isHeld = false);
    }

    private void LoadSaved() {
      lock (changing) {
        if (IsKnown || Error != null) return;
        var instances = saved.Load();
        if (instances.Length == 0) return;
        var source = new Heartbeat(0);
        source.End(); // No stream updates this list, so it is stale.
        Publish(new Snapshot(instances, source));
      }
    }

    private void Publish(Snapshot next) {
      Balancer.Update(next.Chosen);
      Watch.Update(() => {
        current = next;
        foreach (var lookup in Listeners) lookup.Notify();
      });
      known.TrySetResult(true);
    }
  }
}
