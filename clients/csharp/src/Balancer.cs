using System;
using System.Collections.Generic;
using System.Linq;

namespace Grapevine {
  /// <summary>A listed instance, with what each pick would otherwise read from its JSON.</summary>
  internal sealed class Candidate {
    public Instance Instance { get; set; }
    public string Key { get; set; }
    public int Weight { get; set; }
    public double AvoidedUntilMs { get; set; }
  }

  /// <summary>Picks the instances of one service, and has the budget of repetitions. It has no
  /// clock and does no I/O. Threads can share it.</summary>
  internal sealed class Balancer {
    private const int AvoidedMs = 10000;
    private const int CallsPerRepetition = 5, BudgetMax = 500 * CallsPerRepetition;
    private readonly Random dice; // Also guards the rest.
    private Dictionary<string, Candidate> listed = new Dictionary<string, Candidate>();
    private int budget = BudgetMax; // In calls.

    public Balancer(Random dice) { this.dice = dice; }

    public void Update(IEnumerable<Instance> instances) {
      var next = instances
        .Select(each => new Candidate { Instance = each, Key = each.Key, Weight = each.Weight })
        .ToDictionary(each => each.Key);
      lock (dice) {
        foreach (var old in listed.Values) {
          if (next.TryGetValue(old.Key, out var same)) same.AvoidedUntilMs = old.AvoidedUntilMs;
        }
        listed = next;
      }
    }

    /// <summary>Null if the keys of all instances are in tried, which may be null.</summary>
    public Candidate Pick(double nowMs, List<string> tried) {
      lock (dice) return ByWeight(nowMs, tried) ?? ByWeight(double.MaxValue, tried);
    }

    public int Count { get { lock (dice) return listed.Count; } }
    public bool Has(string key) { lock (dice) return listed.ContainsKey(key); }
    public void Fail(string key, double nowMs) => Avoid(key, nowMs + AvoidedMs);
    public void Succeed(string key) => Avoid(key, 0);
    public void CountCall() { lock (dice) budget = Math.Min(budget + 1, BudgetMax); }

    public bool TryPayForRepetition(string failedKey) {
      lock (dice) {
        if (!listed.ContainsKey(failedKey)) return true;
        if (budget < CallsPerRepetition) return false;
        budget -= CallsPerRepetition;
        return true;
      }
    }

    private void Avoid(string key, double untilMs) {
      lock (dice) { if (listed.TryGetValue(key, out var found)) found.AvoidedUntilMs = untilMs; }
    }

    private Candidate ByWeight(double nowMs, List<string> tried) {
      var total = 0;
      foreach (var each in listed.Values) total += WeightOf(each, nowMs, tried);
      var left = dice.Next(total);
      foreach (var each in listed.Values) {
        if ((left -= WeightOf(each, nowMs, tried)) < 0) return each;
      }
      return null;
    }

    private static int WeightOf(Candidate each, double nowMs, List<string> tried) =>
      each.AvoidedUntilMs > nowMs || tried?.Contains(each.Key) == true ? 0 : each.Weight;
  }
}
