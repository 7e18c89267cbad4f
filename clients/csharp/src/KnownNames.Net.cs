#if NET
using System;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Decides whether a host whose default port is written out is a service.</summary>
  internal sealed class KnownNames(LookupTable lookups) {
    private const int AnswerMsMax = 1000;
    private const int NamesMax = 32; // At the limit, the oldest is closed.
    private readonly List<Existence> followed = []; // The oldest comes first.

    public async Task<bool> Has(string name) {
      if (lookups.HasInstances(name)) return true;
      if (Find(name)?.Answer is bool kept) return kept;
      if (lookups.HasSaved(name)) return true;
      var part = Follow(name);
      await part.Watch.Until(() => part.Error != null || part.Answer != null, part.AnswerDeadline)
        .ConfigureAwait(false);
      if (part.Answer is bool answer) return answer;
      // A request to a host without an address would fail, so it waits for the daemon instead.
      try { return (await Dns.GetHostAddressesAsync(name).ConfigureAwait(false)).Length == 0; }
      catch (Exception error) when (error is SocketException or ArgumentException) { return true; }
    }

    private Existence Find(string name) {
      lock (followed) return followed.Find(each => each.Host == name && each.Error == null);
    }

    private Existence Follow(string name) {
      lock (followed) {
        if (Find(name) is Existence kept) return kept;
        if (followed.Count == NamesMax) {
          lookups.Session.Abandon(followed[0]);
          followed.RemoveAt(0);
        }
        var part = new Existence(name);
        followed.Add(part);
        _ = ReportRefusal(part, lookups.Session.BeginAdding(part));
        return part;
      }
    }

    private async Task ReportRefusal(Existence part, Task adding) {
      await adding.ConfigureAwait(false);
      if (part.Error is RefusedException refusal) lookups.Session.Report(refusal);
    }

    /// <summary>Unlike a list, it does not make the daemon miss a service of that name.</summary>
    private sealed class Existence : Part {
      private bool isService;
      private Heartbeat source; // Null before the first answer.

      public Existence(string host) : base("lookups") {
        Wanted = new() { { "name", Host = host }, { "only_existence", true } };
      }

      public string Host { get; }
      public Deadline AnswerDeadline { get; } = new(AnswerMsMax, CancellationToken.None);

      /// <summary>Null if the daemon has not said it, or if its "no" may be outdated.</summary>
      public bool? Answer {
        get { lock (Watch) return isService || source is { IsSilent: false } ? isService : null; }
      }

      internal override void Deliver(Json item) =>
        Watch.Update(() => (isService, source) = (item["is_service"].IsTrue, Session.Heartbeat));
    }
  }
}
#endif
