using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Sends the client's calls of PublishAsync in their order. A batch has one attempt.
  /// After a failure, the oldest call waits alone for the daemon, so no repetition contains a call
  /// that has ended.</summary>
  internal sealed class PublishQueue {
    private readonly EventRoutes routes;
    private readonly LinkedList<QueuedCall> calls = new LinkedList<QueuedCall>(); // The lock.
    private bool isSending, hasTimer;
    private volatile Exception lastFailure; // Null after a success.

    public PublishQueue(EventRoutes routes) { this.routes = routes; }

    private enum Stage { Waiting, Alone, InBatch }

    public Task<string> Add(string topic, byte[] payload, string[] after, Deadline deadline) {
      var call = new QueuedCall {
        Topic = topic ?? throw new ArgumentNullException(nameof(topic)),
        Payload = payload ?? throw new ArgumentNullException(nameof(payload)),
        After = after,
        End = deadline,
      };
      lock (calls) {
        if (!isSending) {
          isSending = true;
          return Task.Run(() => SendLone(call), CancellationToken.None);
        }
        if (calls.Count == EventRoutes.WaitingCallsMax) throw EventRoutes.TooManyCalls();
        call.Node = calls.AddLast(call);
        if (!hasTimer) Task.Run(ExpireCalls, CancellationToken.None);
        hasTimer = true;
      }
      return AwaitId(call);
    }

    private async Task<string> SendLone(QueuedCall call) {
      try { return await SendAlone(call); }
      finally { ContinueWithWaitingCalls(); }
    }

    private void ContinueWithWaitingCalls() {
      lock (calls) {
        isSending = calls.Count > 0;
        if (isSending) Task.Run(Run, CancellationToken.None);
      }
    }

    private async Task<string> AwaitId(QueuedCall call) {
      var token = call.End.Token;
      using (token.Register(() => { if (Remove(call)) call.Id.TrySetCanceled(token); }))
        return await call.Id.Task.ConfigureAwait(false);
    }

    // One timer serves all calls, because Mono can crash at exit while it sorts many timers.
    // The calls have the same timeout, so the oldest expires first.
    private async Task ExpireCalls() {
      while (true) {
        QueuedCall oldest;
        lock (calls) {
          // A call that is sent alone has given its deadline to the request.
          oldest = calls.FirstOrDefault(call => call.Stage != Stage.Alone);
          hasTimer = oldest != null;
          if (!hasTimer) return;
          if (oldest.End.IsOver) Expire(oldest);
        }
        await Task.Delay(oldest.End.LeftMs, CancellationToken.None);
      }
    }

    private void Expire(QueuedCall call) {
      Remove(call);
      var reason = "the daemon has not accepted the event in time";
      var wasSent = call.Stage == Stage.InBatch;
      call.Id.SetException(new UnavailableException(reason, lastFailure) { WasSent = wasSent });
    }

    // False if its caller has stopped waiting.
    private bool Remove(QueuedCall call) {
      lock (calls) {
        if (call.Node.List == null) return false;
        calls.Remove(call.Node);
        return true;
      }
    }

    private async Task Run() {
      while (true) {
        var batch = new EventBatch();
        var taken = Take(batch);
        if (taken.Count == 0) return;
        try {
          string[] ids;
          if (taken.Count == 1) ids = new[] { await SendAlone(taken[0]) };
          else ids = await SendBatch(taken, batch);
          for (var at = 0; at < taken.Count; at++) {
            if (Remove(taken[at])) taken[at].Id.SetResult(ids[at]);
          }
        }
        catch (Exception error) { Fail(taken, error); }
      }
    }

    // The calls of the next request.
    private List<QueuedCall> Take(EventBatch batch) {
      var taken = new List<QueuedCall>();
      lock (calls) {
        isSending = calls.Count > 0;
        if (!isSending) return taken;
        if (lastFailure == null && !routes.HasWaitingSubscriptions)
          taken.AddRange(calls.TakeWhile(call => call.TryJoin(batch)));
        if (taken.Count == 0) taken.Add(calls.First.Value);
        foreach (var call in taken) call.Stage = taken.Count == 1 ? Stage.Alone : Stage.InBatch;
      }
      return taken;
    }

    private async Task<string> SendAlone(QueuedCall call) {
      var path = EventRoutes.PathOf(call.Topic, call.After);
      try {
        var answer = await routes.Post(path, new RawBody(call.Payload), call.End, WhenBusy.Wait);
        lastFailure = null;
        return answer["id"].Text;
      }
      catch (Exception error) { lastFailure = error; throw; }
    }

    private async Task<string[]> SendBatch(List<QueuedCall> taken, EventBatch batch) {
      var deadline = new Deadline(taken.Max(call => call.End.LeftMs), CancellationToken.None);
      var answer = await routes.Http.Once("POST", "batches", batch, deadline);
      var ids = answer["runs"].Items.SelectMany(
        run => Enumerable.Range(0, (int)run["count"].Number),
        (run, index) => EventBatch.IdOf(answer, run, index)).Take(taken.Count).ToArray();
      if (ids.Length == taken.Count) return ids;
      throw new UnavailableException("the answer lacks ids") { WasSent = true };
    }

    // The calls of a batch wait again if nothing was published.
    private void Fail(List<QueuedCall> taken, Exception error) {
      lastFailure = error;
      var status = Support.StatusOf(error);
      var isUnsent = status == 0
        ? (error as UnavailableException)?.WasSent == false : status < 500 || status == 503;
      if (!isUnsent || taken.Count == 1) {
        foreach (var call in taken) { if (Remove(call)) call.Id.SetException(error); }
        return;
      }
      var isSingly = EventRoutes.NeedsSingleRequests(error);
      lock (calls) {
        foreach (var call in taken) { call.Stage = Stage.Waiting; call.IsSingly = isSingly; }
      }
    }

    private sealed class QueuedCall {
      public string Topic { get; set; }
      public byte[] Payload { get; set; }
      public string[] After { get; set; }
      public Deadline End { get; set; }
      public Stage Stage { get; set; }
      public bool IsSingly { get; set; }
      public LinkedListNode<QueuedCall> Node { get; set; }
      public TaskCompletionSource<string> Id { get; } =
        new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);

      public bool TryJoin(EventBatch batch) {
        if (IsSingly || After?.Length > 0) return false;
        if (End.IsOver || End.Token.IsCancellationRequested) return false;
        var topic = Encoding.UTF8.GetBytes(Topic);
        return EventBatch.IsAllowed(topic, Payload) && batch.Add(topic, Payload);
      }
    }
  }
}
