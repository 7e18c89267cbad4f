#if NET
using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Asks the daemon's status for what a list does not say. The routes of services would
  /// count the handler as a reader, for which drains wait. The first failure is
  /// reported.</summary>
  internal sealed class DaemonStatus(LookupTable lookups) {
    private const int AnswerMsMax = 1000, KnownMs = 2000;
    private const int FailingMs = 250; // Half the interval of a probe.
    private const int VerdictsMax = 128; // At the limit, all are dropped.
    private readonly Dictionary<string, Task<(bool Value, double UntilMs)>> verdicts = new();
    private int hasReported;

    /// <summary>It opens no lookup: the daemon would report an ordinary host as a service that
    /// callers lack.</summary>
    public Task<bool> Knows(string name) => lookups.HasInstances(name) ? Task.FromResult(true)
      : Shared(name, KnownMs, async () => lookups.HasSaved(name) || await IsService(name));

    /// <summary>False for an instance that drains.</summary>
    public Task<bool> IsFailing(Instance instance) => Shared(instance.Key, FailingMs, async () =>
      (await Ask($"status/services/{Uri.EscapeDataString(instance.Name)}"))?["instances"].Items
        .Any(each => each["host_id"].Text == instance.HostId && each["instance"].Text == instance.Id
          && each["state"].Text is "failing" or "flapping") == true);

    private async Task<bool> IsService(string name) {
      if (await Ask("status") is Json status) {
        return status["services"].Items
          .Any(each => name.Equals(each["name"].Text, StringComparison.OrdinalIgnoreCase));
      }
      // A request to a host without an address would fail, so it waits for the daemon instead.
      try { return (await Dns.GetHostAddressesAsync(name)).Length == 0; }
      catch (Exception error) when (error is SocketException or ArgumentException) { return true; }
    }

    private async Task<bool> Shared(string key, int keptMs, Func<Task<bool>> find) {
      Task<(bool Value, double UntilMs)> verdict;
      lock (verdicts) {
        if (!verdicts.TryGetValue(key, out verdict)
          || (verdict.IsCompleted && Deadline.NowMs >= verdict.Result.UntilMs)) {
          if (verdicts.Count == VerdictsMax) verdicts.Clear();
          verdicts[key] = verdict = Task.Run(async () => (await find(), Deadline.NowMs + keptMs));
        }
      }
      return (await verdict.ConfigureAwait(false)).Value;
    }

    // Returns null if the daemon is away. After another failure, the status has no fields.
    private async Task<Json> Ask(string path) {
      var deadline = new Deadline(AnswerMsMax, CancellationToken.None);
      try { return await lookups.Session.Http.Request("GET", path, null, deadline); }
      catch (Exception error) {
        if (Interlocked.Exchange(ref hasReported, 1) == 0)
          lookups.Session.Report(new UnavailableException("cannot read the status", error));
        return error is UnavailableException || Support.HasStatus(error, 503) ? null : Json.Null;
      }
    }
  }
}
#endif
