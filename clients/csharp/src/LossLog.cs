using System;
using System.IO;
using System.Threading;
using System.Threading.Tasks;

namespace Grapevine {
  /// <summary>Reports the gaps of one subscription, with a limit on the rate of lines.</summary>
  internal sealed class LossLog {
    // All libraries have this value: see "Losses" in clients/conformance/README.md.
    private const int LineIntervalMs = 10000;
    private readonly object guard = new object();
    private readonly string topics;
    private long count; // Lost events that no line has reported yet.
    private Deadline nextLine;

    public LossLog(string[] patterns) {
      topics = patterns.Length == 0 ? ">" : string.Join(", ", patterns);
    }

    public void Add(long lost, Action<Exception> report) {
      Task pause;
      lock (guard) {
        var hasTimer = count > 0;
        count += lost;
        if (hasTimer) return;
        pause = nextLine.Pause(LineIntervalMs);
      }
      if (pause.IsCompleted) Flush(report);
      else pause.ContinueWith(_ => Flush(report), TaskScheduler.Default);
    }

    public void Flush(Action<Exception> report) {
      long lost;
      lock (guard) {
        if (count == 0) return;
        lost = count;
        count = 0;
        nextLine = new Deadline(LineIntervalMs, CancellationToken.None);
      }
      report(new IOException(
        $"the subscription to '{topics}' has lost {lost} event(s), counted over all topics: "
        + "the program has read too slowly, or a daemon was stopped or cut off; "
        + "read faster or raise retention_bytes, and read the present state again"));
    }
  }
}
