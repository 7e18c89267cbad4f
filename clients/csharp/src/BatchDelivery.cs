using System;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Sends one batch of a publisher, singly if necessary, and keeps what failed.</summary>
  internal sealed class BatchDelivery {
    private const int BusyMs = 60000; // The daemon stops waiting for a slow member after 30 s.
    private readonly EventRoutes routes;
    private Deadline deadline; // Of the latest request.

    public BatchDelivery(EventRoutes routes) { this.routes = routes; }

    public FailureList Failures { get; } = new FailureList();

    /// <summary>Why later events fail, if the daemon has accepted nothing in time.</summary>
    public Exception Outage { get; private set; }

    public async Task Send(EventBatch batch, long first) {
      var last = first + batch.Count - 1;
      var failure = await Post("batches", batch);
      if (failure == null) return;
      if (!EventRoutes.NeedsSingleRequests(failure)) { Fail(first, last, failure); return; }
      for (var number = first; number <= last; number++) {
        var path = EventRoutes.PathOf(batch.NextTopic(), null);
        var body = new RawBody(batch.Payload());
        var error = Outage ?? await Post(path, body);
        if (error != null) Fail(number, number, error);
      }
    }

    // Returns the failure, or null.
    private async Task<Exception> Post(string path, object body) {
      var busy = new Deadline(BusyMs, CancellationToken.None);
      for (var refusals = 0; ; refusals++) {
        deadline = routes.Http.NewDeadline(CancellationToken.None);
        var pause = Support.PauseMs(refusals);
        try {
          await routes.Post(path, body, deadline, WhenBusy.Fail);
          return null;
        }
        catch (Exception error) {
          if (Support.StatusOf(error) != 429) return error;
          pause = Math.Max(pause, ((RefusedException)error).RetryAfterMs);
          if (pause > busy.LeftMs) return error;
        }
        await busy.Pause(pause);
      }
    }

    private void Fail(long first, long last, Exception error) {
      var wasSent = (error as UnavailableException)?.WasSent == true;
      if (!wasSent && Support.HasStatus(error, 0, 429, 503)) Outage = error;
      if (wasSent && deadline.IsOver)
        Outage = new UnavailableException("the daemon does not answer");
      Failures.Add(new PublishFailure(first, last, error, wasSent));
    }
  }
}
