using System.Linq;
using System.Text;

namespace Grapevine {
  /// <summary>Finds the owners of keys in one list of instances, by rendezvous hashing.</summary>
  internal sealed class Owners {
    private readonly Instance[] instances;
    private readonly ulong[] hashes;
    private readonly int[] weights;

    public Owners(Instance[] available) {
      instances = available;
      hashes = available.Select(each => Hash(each.Key)).ToArray();
      weights = available.Select(each => each.Weight).ToArray();
    }

    /// <summary>Null if the list is empty.</summary>
    public Instance Of(string key) {
      ulong hashed = Hash(key), best = 0;
      Instance owner = null;
      for (var at = 0; at < instances.Length; at++) {
        for (var draw = 0; draw < weights[at]; draw++) {
          var score = Scatter(hashed ^ Scatter(hashes[at] + (ulong)draw));
          if (owner != null && score <= best) continue;
          best = score;
          owner = instances[at];
        }
      }
      return owner;
    }

    // FNV-1a, scattered.
    private static ulong Hash(string text) => Scatter(Encoding.UTF8.GetBytes(text)
      .Aggregate(0xcbf29ce484222325, (hash, next) => (hash ^ next) * 0x100000001b3));

    // One step of splitmix64.
    private static ulong Scatter(ulong value) {
      value += 0x9e3779b97f4a7c15;
      value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9;
      value = (value ^ value >> 27) * 0x94d049bb133111eb;
      return value ^ value >> 31;
    }
  }
}
