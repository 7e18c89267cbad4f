using System;
using System.Collections.Generic;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Publishes many events in order, and sends none twice. It sends at once when it is
  /// idle, and collects a batch while a request is under way. Threads can share it.</summary>
  public sealed class Publisher : IDisposable {
    private const int BufferBytesMax = 1 << 20; // One larger event fits an empty buffer.
    private readonly Publishers owner;
    private readonly Watch watch = new Watch(); // Guards the following fields.
    private readonly LinkedList<EventBatch> buffer = new LinkedList<EventBatch>();
    private readonly LinkedList<Waiter> waiters = new LinkedList<Waiter>();
    private readonly FailureList failures = new FailureList();
    private int bufferBytes;
    private long acceptedCount, finishedCount;
    private string lastTopic;
    private byte[] lastTopicBytes;
    private bool isSending, isClosed;

    internal Publisher(Publishers owner) { this.owner = owner; }

    /// <summary>Copies the event into the buffer. The task waits while that is full.</summary>
    public Task PublishAsync(string topic, byte[] payload, CancellationToken token = default) {
      if (topic == null || payload == null)
        throw new ArgumentNullException(topic == null ? nameof(topic) : nameof(payload));
      if (token.IsCancellationRequested) return Task.FromCanceled(token);
      lock (watch) {
        if (isClosed) throw Support.Closed();
        if (topic != lastTopic) lastTopicBytes = Encoding.UTF8.GetBytes(lastTopic = topic);
        if (!EventBatch.IsAllowed(lastTopicBytes, payload)) {
          throw new ArgumentException(
            "the event is too large; use at most 128 bytes as topic, and 1 MiB as payload");
        }
        if (waiters.Count == 0 && TryAppend(lastTopicBytes, payload)) return Task.CompletedTask;
        if (waiters.Count >= EventRoutes.WaitingCallsMax) throw EventRoutes.TooManyCalls();
        var waiter = new Waiter { Topic = lastTopicBytes, Payload = (byte[])payload.Clone() };
        return AwaitTurn(waiters.AddLast(waiter), token);
      }
    }

    public Task PublishAsync(string topic, string text, CancellationToken token = default) =>
      PublishAsync(topic, Encoding.UTF8.GetBytes(text), token);

    /// <summary>Waits for all earlier events. Throws NotPublishedException for the failures
    /// since the last flush. The token ends only the waiting.</summary>
    public async Task FlushAsync(CancellationToken token = default) {
      Task<long> turn;
      lock (watch) {
        turn = waiters.Count == 0
          ? Task.FromResult(acceptedCount) : AwaitTurn(waiters.AddLast(new Waiter()), token);
      }
      var count = await turn.ConfigureAwait(false);
      await watch.Until(() => finishedCount >= count, Deadline.Never(token)).ConfigureAwait(false);
      PublishFailure[] all;
      lock (watch) all = failures.Take();
      if (all.Length > 0) throw new NotPublishedException(all);
    }

    /// <summary>Accepts no more events, and flushes.</summary>
    public async Task CloseAsync(CancellationToken token = default) {
      await Deadline.Never(token).Wait(End()).ConfigureAwait(false);
      await FlushAsync(token).ConfigureAwait(false);
    }

    public void Dispose() => CloseAsync().GetAwaiter().GetResult();

    internal async Task End() {
      lock (watch) isClosed = true;
      var never = Deadline.Never(CancellationToken.None); // Each request has its own deadline.
      await watch.Until(() => !isSending, never).ConfigureAwait(false);
      owner.Remove(this);
    }

    private Task<long> AwaitTurn(LinkedListNode<Waiter> node, CancellationToken token) =>
      token.CanBeCanceled ? AwaitOrCancel(node, token) : node.Value.Turn.Task;

    private async Task<long> AwaitOrCancel(LinkedListNode<Waiter> node, CancellationToken token) {
      Action cancel = () => {
        lock (watch) { if (node.Value.Turn.TrySetCanceled(token)) waiters.Remove(node); }
      };
      using (token.Register(cancel)) return await node.Value.Turn.Task.ConfigureAwait(false);
    }

    private bool TryAppend(byte[] topic, byte[] payload) {
      var size = EventBatch.SizeOf(topic, payload);
      if (bufferBytes > 0 && bufferBytes + size > BufferBytesMax) return false;
      while (buffer.Count == 0 || !buffer.Last.Value.Add(topic, payload))
        buffer.AddLast(new EventBatch());
      bufferBytes += size;
      acceptedCount++;
      if (!isSending) Task.Run(Run, CancellationToken.None);
      isSending = true;
      return true;
    }

    // With a refusal, the waiting events fail instead.
    private void AdmitWaiters(Exception refusal) {
      for (; waiters.Count > 0; waiters.RemoveFirst()) {
        var next = waiters.First.Value;
        if (next.Topic == null) next.Turn.SetResult(acceptedCount);
        else if (refusal != null) next.Turn.SetException(refusal);
        else if (TryAppend(next.Topic, next.Payload)) next.Turn.SetResult(acceptedCount);
        else return;
      }
    }

    private async Task Run() {
      for (EventBatch batch; (batch = NextBatch()) != null;) {
        var delivery = new BatchDelivery(owner.Routes);
        await delivery.Send(batch, finishedCount); // Only this task changes that count.
        PublishFailure[] failed = null;
        watch.Update(() => failed = Finish(batch, delivery));
        if (failed.Length > 0) owner.Report(new NotPublishedException(failed));
      }
    }

    private EventBatch NextBatch() {
      lock (watch) {
        if (buffer.Count == 0) { watch.Update(() => isSending = false); return null; }
        var batch = buffer.First.Value;
        buffer.RemoveFirst();
        bufferBytes -= batch.Size;
        AdmitWaiters(null);
        return batch;
      }
    }

    private PublishFailure[] Finish(EventBatch batch, BatchDelivery delivery) {
      finishedCount += batch.Count;
      var outage = delivery.Outage;
      if (outage != null && buffer.Count > 0) {
        delivery.Failures.Add(new PublishFailure(finishedCount, acceptedCount - 1, outage, false));
        finishedCount = acceptedCount;
        buffer.Clear();
        bufferBytes = 0;
        AdmitWaiters(isClosed ? outage : null);
      }
      var failed = delivery.Failures.Take();
      foreach (var each in failed) failures.Add(each);
      return failed;
    }

    // An event that waits for room; without a topic, a flush that waits behind such events.
    private sealed class Waiter {
      public byte[] Topic { get; set; }
      public byte[] Payload { get; set; }
      // Its result is the number of events that the publisher has accepted until then.
      public TaskCompletionSource<long> Turn { get; } =
        new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
    }
  }
}
