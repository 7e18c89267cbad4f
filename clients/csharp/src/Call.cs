using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Which attempts a call repeats. Each value includes the earlier ones. Unlisted begins
  /// a further attempt beside one whose instance has left the list.</summary>
  internal enum Repeat { Unsent, Unanswered, Unlisted }

  /// <summary>The attempts of one call of a service.</summary>
  internal sealed class Call<T> {
    private const int AttemptsMax = 10, RepetitionsMax = 2;
    private readonly List<string> tried = new List<string>(1); // Keys of instances, in order.
    private readonly List<Task<T>> running = new List<Task<T>>(1); // Null for ended ones.
    private readonly ServiceList list;
    private readonly Func<Instance, CancellationToken, Task<T>> send;
    private readonly Repeat repeat;
    private int repetitions;

    public Call(ServiceList list, Func<Instance, CancellationToken, Task<T>> send, Repeat repeat) {
      this.list = list;
      this.send = send;
      this.repeat = repeat;
    }

    /// <summary>Begins no further attempt after the deadline. The token ends attempts.</summary>
    public async Task<T> Run(Deadline deadline, CancellationToken token) {
      // Read before each look at the list, so that no change is missed.
      var changed = NextChange();
      var snapshot = list.Use();
      var next = list.Balancer.Pick(Deadline.NowMs, null);
      if (next == null && snapshot.IsStale) throw list.Stale();
      if (next == null) throw new NoInstanceException(list.Service);
      list.Balancer.CountCall();
      var losers = CancellationTokenSource.CreateLinkedTokenSource(token);
      try {
        for (Exception error = null; ;) {
          if (next != null) {
            running.Add(send(next.Instance, losers.Token));
            tried.Add(next.Key);
            error = null;
          }
          var ended = await AnyOf(changed).ConfigureAwait(false);
          var done = ended == changed ? null : (Task<T>)ended;
          if (done != null) {
            if (done == running[running.Count - 1]) error = ErrorOf(done);
            var isCancelled =
              token.IsCancellationRequested || deadline.Token.IsCancellationRequested;
            if (EndsTheCall(done, isCancelled)) return await done.ConfigureAwait(false);
          }
          changed = NextChange();
          next = Next(error, deadline);
          if (done == null) continue;
          if (next == null && running.TrueForAll(each => each == null))
            return await done.ConfigureAwait(false);
          Discard(done);
        }
      }
      finally {
        foreach (var attempt in running) {
          if (attempt != null) Abandon(attempt, losers);
        }
        losers.Dispose();
      }
    }

    private Task NextChange() =>
      repeat == Repeat.Unlisted ? list.Watch.NextChange(() => false) : null;

    private Task<Task> AnyOf(Task changed) => running.Count == 1 && changed != null
      ? Task.WhenAny(running[0], changed)
      : Task.WhenAny(running.Append(changed).Where(each => each != null));

    // Records the outcome of an attempt.
    private bool EndsTheCall(Task<T> attempt, bool isCancelled) {
      var at = running.IndexOf(attempt);
      running[at] = null;
      if (attempt.Status == TaskStatus.RanToCompletion) list.Balancer.Succeed(tried[at]);
      if (isCancelled || !IsFailureOfInstance(ErrorOf(attempt))) return true;
      list.Balancer.Fail(tried[at], Deadline.NowMs);
      return false;
    }

    // The error is that of the latest attempt, or null while it runs.
    private Candidate Next(Exception error, Deadline deadline) {
      var key = tried[tried.Count - 1];
      if (error == null && (repeat != Repeat.Unlisted || list.Balancer.Has(key))) return null;
      if (deadline.Token.IsCancellationRequested) return null;
      if (tried.Count == AttemptsMax || deadline.IsOver) return null;
      var next = list.Balancer.Pick(Deadline.NowMs, tried);
      if (next == null || error is NotSentException) return next;
      if (repeat == Repeat.Unsent || repetitions == RepetitionsMax) return null;
      if (!list.Balancer.TryPayForRepetition(key)) return null;
      repetitions++;
      return next;
    }

    private static void Abandon(Task<T> attempt, CancellationTokenSource source) {
      source.Cancel();
      attempt.ContinueWith(Discard, TaskScheduler.Default);
    }

    private static void Discard(Task<T> attempt) {
      if (attempt.Status == TaskStatus.RanToCompletion) (attempt.Result as IDisposable)?.Dispose();
      else (ErrorOf(attempt) as NoAnswerException)?.Refusal?.Dispose();
    }

    private static Exception ErrorOf(Task attempt) => attempt.Exception?.InnerException;
    private static bool IsFailureOfInstance(Exception error) =>
      error is NotSentException || error is NoAnswerException;
  }
}
