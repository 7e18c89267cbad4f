using System;
using System.IO;
using System.Linq;
using System.Threading;

namespace Grapevine {
  /// <summary>Keeps one list where a new client finds it while the daemon is away. No method
  /// throws. Threads can share it.</summary>
  internal sealed class SavedList {
    private const int TouchMs = 60000;
    private const string WaitSuffix = ".waited";
    private readonly object guard = new object();
    private readonly ListFolder folder;
    private readonly string key;
    private Instance[] instances = Array.Empty<Instance>(); // Empty while there must be no file.
    private double touchAtMs;

    public SavedList(ListFolder folder, string key) { this.folder = folder; this.key = key; }

    /// <summary>An empty list deletes the file.</summary>
    public void Save(Instance[] latest) {
      lock (guard) {
        instances = latest;
        Volatile.Write(ref touchAtMs, Deadline.NowMs + TouchMs);
        if (latest.Length == 0) folder.With(key, File.Delete);
        else folder.With(key, Write);
        folder.With(key, file => File.Delete(file + WaitSuffix));
      }
    }

    public void Delete() => Save(Array.Empty<Instance>());

    public void MarkFollowed() {
      lock (guard) { if (instances.Length > 0) folder.MarkFollowed(key); }
    }

    /// <summary>Whether there is a list that may have missed changes.</summary>
    public bool IsUnfollowed() => folder.Has(key) && !folder.IsFollowed(key);

    /// <summary>Lets later processes wait only for the rest. A mark keeps its time.</summary>
    public void MarkWait() => folder.With(key, file => File.Open(
      file + WaitSuffix, FileMode.OpenOrCreate, FileAccess.Write, FileShare.Write).Dispose());

    /// <summary>The time since a process began the full wait for the daemon, or 0.</summary>
    public long WaitedMs() {
      var age = TimeSpan.Zero;
      folder.With(key, file => {
        var mark = new FileInfo(file + WaitSuffix);
        if (mark.Exists) age = DateTime.UtcNow - mark.LastWriteTimeUtc;
      });
      return (long)age.TotalMilliseconds;
    }

    /// <summary>Empty if there is no usable file.</summary>
    public Instance[] Load() {
      lock (guard) {
        folder.With(key, Read);
        return instances;
      }
    }

    /// <summary>Keeps the file of a list that is in use from expiring.</summary>
    public void NoteUse() {
      if (Deadline.NowMs < Volatile.Read(ref touchAtMs)) return;
      lock (guard) {
        if (Deadline.NowMs < touchAtMs) return;
        Volatile.Write(ref touchAtMs, Deadline.NowMs + TouchMs);
        if (instances.Length > 0) folder.With(key, Touch);
      }
    }

    private void Touch(string file) {
      if (File.Exists(file)) File.SetLastWriteTimeUtc(file, DateTime.UtcNow);
      else Write(file);
    }

    private void Write(string file) =>
      ListFolder.Write(file, Json.Write(new { instances = instances.Select(each => each.Data) }));

    private void Read(string file) {
      if (!(ListFolder.Read(file) is string text)) return;
      var found = Json.Parse(text)["instances"].Map(data => new Instance { Data = data });
      var keyCount = found.Where(IsUsable).Select(each => each.Key).Distinct().Count();
      if (keyCount == 0 || keyCount != found.Length)
        throw new IOException($"{file} has no list of instances");
      instances = found;
      Volatile.Write(ref touchAtMs, 0);
    }

    private static bool IsUsable(Instance saved) => saved.Id != null && saved.Address != null
      && IsInRange(saved.Data["port"]) && IsInRange(saved.Data["weight"]);

    private static bool IsInRange(Json field) =>
      field.IsNull || (field.Content is long number && number >= 0 && number <= ushort.MaxValue);
  }
}
