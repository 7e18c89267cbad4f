using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>The time and the cancellation that all waits of one call share. No wait ends early,
  /// although timers can, because they use a coarse clock. Cancellation throws.</summary>
  internal struct Deadline {
    private double endMs;

    public Deadline(double ms, CancellationToken token) { endMs = NowMs + ms; Token = token; }

    public static double NowMs => Stopwatch.GetTimestamp() * 1000.0 / Stopwatch.Frequency;
    public CancellationToken Token { get; private set; }
    public bool IsOver => NowMs >= endMs;
    public int LeftMs => (int)Math.Max(0, Math.Min(Math.Ceiling(endMs - NowMs), int.MaxValue));

    public static Deadline Never(CancellationToken token) =>
      new Deadline { endMs = double.MaxValue, Token = token };
    public static Deadline After(TimeSpan time, CancellationToken token) =>
      time == Timeout.InfiniteTimeSpan ? Never(token) : new Deadline(time.TotalMilliseconds, token);
    public Deadline AtMost(long ms) => new Deadline(Math.Min(ms, endMs - NowMs), Token);
    public Deadline Plus(long ms) => new Deadline { endMs = endMs + ms, Token = Token };

    /// <summary>Waits that long, or until the deadline.</summary>
    public async Task Pause(long ms) {
      var pause = AtMost(ms);
      while (!pause.IsOver) await Task.Delay(pause.LeftMs, Token).ConfigureAwait(false);
    }

    /// <summary>Returns false after the deadline. The task continues in any case.</summary>
    public async Task<bool> Wait(Task task) {
      while (!task.IsCompleted) {
        Token.ThrowIfCancellationRequested();
        if (IsOver) return false;
        using (var timer = CancellationTokenSource.CreateLinkedTokenSource(Token)) {
          await Task.WhenAny(task, Task.Delay(LeftMs, timer.Token)).ConfigureAwait(false);
          timer.Cancel();
        }
      }
      await task.ConfigureAwait(false);
      return true;
    }
  }
}
