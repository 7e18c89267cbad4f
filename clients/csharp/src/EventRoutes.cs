using System;
using System.Linq;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>What all ways of publishing share: the requests.</summary>
  internal sealed class EventRoutes {
    public const int WaitingCallsMax = 65536; // Nothing special in this value.
    private readonly Session session;

    public EventRoutes(Session session) { this.session = session; }

    public Http Http => session.Http;
    public bool HasWaitingSubscriptions => session.HasWaitingParts;

    public static string PathOf(string topic, string[] after) =>
      $"events?topic={Uri.EscapeDataString(topic)}" + string.Concat(
        (after ?? Array.Empty<string>()).Select(id => $"&after={Uri.EscapeDataString(id)}"));
    public static Exception TooManyCalls() =>
      new UnavailableException($"{WaitingCallsMax} events are waiting; await some of them first");

    public async Task<Json> Post(string path, object body, Deadline deadline, WhenBusy whenBusy) {
      // An earlier subscription must get the events.
      if (HasWaitingSubscriptions) await session.Ready(deadline);
      return await Http.Request("POST", path, body, deadline, 0, whenBusy);
    }

    /// <summary>For the failure of a batch: a wrong event must cost only itself.</summary>
    public static bool NeedsSingleRequests(Exception error) =>
      Support.HasStatus(error, 400, 403, 413, 422);
  }
}
