using System;
using System.IO;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading;

namespace Grapevine {
  /// <summary>The files of saved lists, as one client sees them. It reports one failure.</summary>
  internal sealed class ListFolder {
    private const int FileBytesMax = 16 << 20;
    private const string MarkSuffix = ".followed";
    private static readonly TimeSpan AgeMax = TimeSpan.FromHours(1);
    private static readonly TimeSpan MarkAgeMax = TimeSpan.FromSeconds(5);
    private static int isSwept;
    private readonly string given = Discovery.Variable("GRAPEVINE_LISTS");
    private readonly Session session;
    private readonly bool isEnabled;
    private int hasReported;

    public ListFolder(Session session) {
      this.session = session;
      isEnabled = given != "off" && RuntimeInformation.IsOSPlatform(OSPlatform.Linux)
        && Directory.Exists("/dev/shm");
    }

    /// <summary>Gives the path of a list to the action, unless the folder must not be used. It
    /// never throws.</summary>
    public void With(string key, Action<string> action) {
      if (!isEnabled) return;
      try { action($"{Open()}/{Hash(key)}.json"); }
      catch (Exception error) {
        if (Interlocked.Exchange(ref hasReported, 1) == 0)
          session.Report(new IOException($"cannot use saved lists: {error.Message}", error));
      }
    }

    public bool Has(string key) => HasRecent(key, "", AgeMax);
    public bool IsFollowed(string key) => HasRecent(key, MarkSuffix, MarkAgeMax);

    /// <summary>Says that a process has followed the list until the daemon went.</summary>
    public void MarkFollowed(string key) => With(key, file =>
      File.Open(file + MarkSuffix, FileMode.Create, FileAccess.Write, FileShare.Write).Dispose());

    /// <summary>Null if the file is missing or too old.</summary>
    public static string Read(string file) {
      if (IsOld(file)) return null;
      using (var input = File.OpenRead(file)) {
        if (input.Length > FileBytesMax) throw new IOException($"{file} is larger than 16 MiB");
        using (var reader = new StreamReader(input)) return reader.ReadToEnd();
      }
    }

    public static void Write(string file, string text) {
      File.Delete(file); // A write can fail, and must not leave the old list behind.
      var draft = $"{file}.{Guid.NewGuid():N}.tmp";
      try {
        File.WriteAllText(draft, text); // Until the next line, the folder keeps others out.
        Libc.MakeFilePrivate(draft);
        Libc.Rename(draft, file);
      }
      finally { File.Delete(draft); }
      if (Interlocked.Exchange(ref isSwept, 1) == 0) Sweep(Path.GetDirectoryName(file));
    }

    private bool HasRecent(string key, string suffix, TimeSpan ageMax) {
      var time = DateTime.MinValue;
      With(key, file => time = File.GetLastWriteTimeUtc(file + suffix));
      return DateTime.UtcNow - time < ageMax;
    }

    private string Open() {
      // With a slash at its end, the path of a link would name the link's target.
      var folder = given?.TrimEnd('/') ?? $"/dev/shm/grapevine-lists-{Libc.User}";
      Libc.CreatePrivateFolder(folder);
      return Libc.IsPrivateFolder(folder) ? folder
        : throw new IOException($"{folder} must be a folder of user {Libc.User} with the mode 700");
    }

    private string Hash(string key) {
      var identity = Json.Write(new object[] { "csharp", session.Http.Discovery.Identity(), key });
#if NET
      var hash = SHA256.HashData(Encoding.UTF8.GetBytes(identity));
#else
      byte[] hash;
      using (var sha = SHA256.Create()) hash = sha.ComputeHash(Encoding.UTF8.GetBytes(identity));
#endif
      return string.Concat(Array.ConvertAll(hash, each => $"{each:x2}"));
    }

    private static void Sweep(string folder) {
      foreach (var file in Directory.GetFiles(folder)) {
        // GRAPEVINE_LISTS may name a folder that also has other files of the user.
        var isList = Regex.IsMatch(Path.GetFileName(file), @"^[0-9a-f]{32,64}\.json");
        if (isList && IsOld(file)) File.Delete(file);
      }
    }

    // A missing file has a time in the year 1601.
    private static bool IsOld(string file) =>
      DateTime.UtcNow - File.GetLastWriteTimeUtc(file) > AgeMax;
  }
}
