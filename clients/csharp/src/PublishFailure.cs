using System;
using System.Collections.Generic;
using System.Linq;

namespace Grapevine {
  /// <summary>The events First to Last have failed; a publisher numbers its events from 0.
  /// If WasSent, they may have been published.</summary>
  public sealed class PublishFailure {
    internal PublishFailure(long first, long last, Exception cause, bool wasSent) {
      (First, Last, Cause, WasSent) = (first, last, cause, wasSent);
    }

    public long First { get; }
    public long Last { get; }
    public Exception Cause { get; }
    public bool WasSent { get; }

    public override string ToString() => $"the events {First} to {Last} "
      + (WasSent ? "may not have been" : "were not") + $" published: {Cause.Message}";
  }

  /// <summary>Events of a publisher have failed.</summary>
  public sealed class NotPublishedException : GrapevineException {
    internal NotPublishedException(PublishFailure[] all)
      : base(all[0] + (all.Length > 1 ? $" (and {all.Length - 1} more)" : ""), all[0].Cause) {
      Failures = all;
    }

    public IReadOnlyList<PublishFailure> Failures { get; }
  }

  /// <summary>The failures of a publisher in their order. Equal neighbours are one range.</summary>
  internal sealed class FailureList {
    // At the limit, the last range grows, and then also covers events that were published.
    private const int RangesMax = 1024;
    private readonly List<PublishFailure> ranges = new List<PublishFailure>();

    public void Add(PublishFailure next) {
      var last = ranges.LastOrDefault();
      var continues = last != null && last.Last + 1 == next.First && IsAlike(last, next);
      if (!continues && ranges.Count < RangesMax) { ranges.Add(next); return; }
      ranges[ranges.Count - 1] =
        new PublishFailure(last.First, next.Last, last.Cause, last.WasSent || !continues);
    }

    public PublishFailure[] Take() {
      var all = ranges.ToArray();
      ranges.Clear();
      return all;
    }

    private static bool IsAlike(PublishFailure one, PublishFailure other) =>
      one.WasSent == other.WasSent && one.Cause.GetType() == other.Cause.GetType()
      && Support.StatusOf(one.Cause) == Support.StatusOf(other.Cause)
      && (one.Cause as RefusedException)?.Field == (other.Cause as RefusedException)?.Field;
  }
}
