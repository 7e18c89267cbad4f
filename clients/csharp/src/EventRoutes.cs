using System;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>What all ways of publishing share: the requests, and whether batches work.</summary>
  internal sealed class EventRoutes {
    public const int WaitingCallsMax = 65536; // Nothing special in these two values.
    private const int SinglyMs = 5000;
    private readonly Session session;
    private long singlyUntilMs;

    public EventRoutes(Session session) { this.session = session; }

    public Http Http => session.Http;
    public bool HasWaitingSubscriptions => session.HasWaitingParts;
    public bool HasBatches => Deadline.NowMs >= Volatile.Read(ref singlyUntilMs);

    public static object BodyOf(string topic, byte[] payload, string[] after) =>
      new { topic, payload_base64 = payload, after };
    public static Exception TooManyCalls() =>
      new UnavailableException($"{WaitingCallsMax} events are waiting; await some of them first");

    public async Task<Json> Post(string path, object body, Deadline deadline, WhenBusy whenBusy) {
      // An earlier subscription must get the events.
      if (HasWaitingSubscriptions) await session.Ready(deadline);
      return await Http.Request("POST", path, body, deadline, 0, whenBusy);
    }

    /// <summary>Takes the failure of a batch. True if its events should be sent singly.</summary>
    public bool FallBack(Exception error) {
      var isOld = Support.IsUnknownRoute(error) || Support.StatusOf(error) == 409;
      if (isOld) Volatile.Write(ref singlyUntilMs, (long)Deadline.NowMs + SinglyMs);
      return isOld || Support.HasStatus(error, 400, 403, 413, 422);
    }
  }
}
