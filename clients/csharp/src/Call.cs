using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>The attempts of one call of a service, one at a time.</summary>
  internal sealed class Call<T> {
    private const int AttemptsMax = 10, RepetitionsMax = 2;
    private readonly List<string> tried = new List<string>(1); // Keys of instances, in order.
    private readonly ServiceList list;
    private readonly Func<Candidate, Task<T>> send;
    private readonly bool isIdempotent;
    private int repetitions;

    public Call(ServiceList list, Func<Candidate, Task<T>> send, bool isIdempotent) {
      this.list = list;
      this.send = send;
      this.isIdempotent = isIdempotent;
    }

    /// <summary>Begins no further attempt after the deadline. The token is the one that ends the
    /// attempts; a failure after that is no fault of the instance.</summary>
    public async Task<T> Run(Deadline deadline, CancellationToken token) {
      var snapshot = list.Use();
      var next = list.Balancer.Pick(Deadline.NowMs, null);
      if (next == null && snapshot.IsStale) throw list.Stale();
      if (next == null) throw new NoInstanceException(list.Service);
      list.Balancer.CountCall();
      while (true) {
        try {
          var result = await send(next).ConfigureAwait(false);
          list.Balancer.Succeed(next.Key);
          return result;
        }
        catch (Exception error) when (error is NotSentException || error is NoAnswerException) {
          if (token.IsCancellationRequested || deadline.Token.IsCancellationRequested) throw;
          list.Balancer.Fail(next.Key, Deadline.NowMs);
          next = After(next.Key, error, deadline);
          if (next == null) throw;
          (error as NoAnswerException)?.Refusal?.Dispose();
        }
      }
    }

    /// <summary>Whether another attempt would follow the running one, whose instance has left the
    /// list. Such a repetition costs no budget.</summary>
    public bool CanRepeatUnlisted() => isIdempotent && repetitions < RepetitionsMax
      && tried.Count + 1 < AttemptsMax && list.Balancer.Pick(Deadline.NowMs, tried) != null;

    private Candidate After(string key, Exception error, Deadline deadline) {
      tried.Add(key);
      if (tried.Count == AttemptsMax || deadline.IsOver) return null;
      var next = list.Balancer.Pick(Deadline.NowMs, tried);
      if (next == null || error is NotSentException) return next;
      if (!isIdempotent || repetitions == RepetitionsMax) return null;
      if (!list.Balancer.TryPayForRepetition(key)) return null;
      repetitions++;
      return next;
    }
  }
}
