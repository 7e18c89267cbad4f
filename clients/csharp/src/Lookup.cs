using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>The chosen instances of a service. Without any, pickers return null. Equal lookups
  /// of one client share their list, and what they know about failures.</summary>
  public sealed class Lookup : Part {
    private static readonly Random Dice = new Random();
    private readonly LookupTable table;
    private readonly ServiceList list;
    private Snapshot last; // Null until it is closed.
    private EventHandler<IReadOnlyList<Instance>> changed;
    private int untold; // Changes that Changed has not reported yet.

    internal Lookup(LookupTable table, ServiceList list) : base(list) {
      this.table = table;
      this.list = list;
    }

    /// <summary>Raised on the thread pool, one at a time. It may combine changes.</summary>
    public event EventHandler<IReadOnlyList<Instance>> Changed {
      add { lock (Watch) { changed += value; UpdateListeners(); } }
      remove { lock (Watch) { changed -= value; UpdateListeners(); } }
    }

    public IReadOnlyList<Instance> Instances => (last ?? list.Use()).Chosen;

    /// <summary>True while the daemon is away or silent. Pickers then use the last list.</summary>
    public bool IsStale => Error != null || list.Current.IsStale;

    /// <summary>Picks by their weights.</summary>
    public Instance Random() => ByWeight(Instances);

    /// <summary>Like Random, but avoids those that have failed, unless all have.</summary>
    public Instance Pick() {
      if (last != null) return Random();
      list.Use();
      return list.Balancer.Pick(Deadline.NowMs, null)?.Instance;
    }

    /// <summary>Makes Pick and CallAsync avoid the instance for ten seconds.</summary>
    public void Failed(Instance instance) => list.Balancer.Fail(instance.Key, Deadline.NowMs);

    /// <summary>Gives a picked instance to send. It tries another after a NotSentException, and if
    /// the call is idempotent, after a NoAnswerException. The token of send also ends with the
    /// timeout, by default that of the client; the call then throws a TimeoutException.</summary>
    public async Task<T> CallAsync<T>(Func<Instance, CancellationToken, Task<T>> send,
      bool isIdempotent = false, TimeSpan? timeout = null, CancellationToken token = default) {
      var deadline = timeout.HasValue ? Deadline.After(timeout.Value, token)
        : list.Session.Http.NewDeadline(token);
      await list.Require(this, deadline).ConfigureAwait(false);
      using (var limit = new CancellationTokenSource()) {
        var end = limit.Token;
        var call = new Call<T>(list, next => send(next.Instance, end), isIdempotent)
          .Run(deadline, end);
        try {
          if (await deadline.Wait(call).ConfigureAwait(false)) return call.Result;
          throw new TimeoutException($"the service '{list.Service}' has not answered in time");
        }
        finally { if (!call.IsCompleted) limit.Cancel(); }
      }
    }

    /// <summary>Picks one of those on the host with the shortest round trip.</summary>
    public Instance Nearest() => Instances.GroupBy(each => each.RttMicroseconds ?? long.MaxValue)
      .OrderBy(group => group.Key).Select(group => ByWeight(group.ToArray())).FirstOrDefault();

    /// <summary>Picks the same as `grapevine owners KEY --service NAME`.</summary>
    public Instance Owner(string key) => (last ?? list.Use()).Owners.Of(key);

    public Task WaitAsync(int count = 1, CancellationToken token = default) =>
      Until(() => list.Current.Chosen.Count >= count, token);

    // It does not wait for the daemon, because handlers of requests close lookups.
    internal override Task Close(Exception cause, CancellationToken token) {
      if (Interlocked.CompareExchange(ref last, list.Current, null) == null) {
        End(Support.Closed());
        lock (Watch) UpdateListeners();
        table.Release(list);
      }
      return Task.CompletedTask;
    }

    internal void Notify() {
      if (Interlocked.Increment(ref untold) == 1) Task.Run(() => Tell());
    }

    // The list refers only to lookups with a handler, so that the others can be collected.
    private void UpdateListeners() {
      if (changed != null && Error == null) list.Listeners.Add(this);
      else list.Listeners.Remove(this);
    }

    private void Tell() {
      for (var count = 1; count > 0; count = Interlocked.Add(ref untold, -count)) {
        try { changed?.Invoke(this, Instances); }
        catch (Exception error) { list.Session.Report(error); }
      }
    }

    private static Instance ByWeight(IReadOnlyList<Instance> instances) {
      int left;
      lock (Dice) left = Dice.Next(instances.Sum(each => each.Weight));
      return instances.FirstOrDefault(each => (left -= each.Weight) < 0);
    }
  }
}
