using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;

namespace Grapevine {
  /// <summary>Finds daemon and token in the options, the environment and files.</summary>
  internal sealed class Discovery {
    private const string Fallback = "/run/grapevine/api.sock";
    private readonly string url, token, tokenFile, state;

    public Discovery(ClientOptions given) {
      Func<string, string> read = name => given.State == null ? Variable(name) : null;
      Overlay = given.Overlay ?? Variable("GRAPEVINE_OVERLAY");
      url = given.Url ?? read("GRAPEVINE_URL");
      state = given.State ?? read("GRAPEVINE_STATE");
      tokenFile = given.TokenFile ?? read("GRAPEVINE_TOKEN_FILE");
      token = given.Token ?? (given.TokenFile == null ? read("GRAPEVINE_TOKEN") : null);
      Trust = (given.CaFile ?? read("GRAPEVINE_CA")) is string file ? new Trust(file) : null;
      if (token != null && !IsWord(token)) throw new ArgumentException("the token has spaces");
      if (url == null || Regex.IsMatch(url, "^unix:.")) return;
      if (!Regex.IsMatch(url, "^https?://") || !Uri.TryCreate(url, UriKind.Absolute, out _))
        throw new ArgumentException($"'{url}' is wrong; write http://HOST:PORT or unix:PATH");
    }

    public string Overlay { get; }
    public Trust Trust { get; }
    public static bool IsWord(string text) => Regex.IsMatch(text, @"\A[!-~]+\z");

    /// <summary>What decides which lists a client may see. It reads a token's file again.</summary>
    public string[] Identity() => new[] { url, state, Overlay, At(url, tokenFile).Token };

    /// <summary>Reads the files again, and returns the URL and the token.</summary>
    public Target Find() {
      if (url != null) return At(url, tokenFile);
      var home = Variable("XDG_STATE_HOME") ?? Variable("HOME") + "/.local/state";
      var folders = state != null ? new[] { state }
        : new[] { home + "/grapevine", "/var/lib/grapevine" };
      foreach (var folder in folders.Where(each => File.Exists(each + "/run.json"))) {
        Json run;
        try { run = Json.Parse(File.ReadAllText(folder + "/run.json")); }
        catch (UnauthorizedAccessException) { continue; } // It belongs to another user.
        if (run["socket"].Text?.Length > 0)
          return At("unix:" + run["socket"].Text, tokenFile);
        var host = Regex.Replace(run["http"].Text, @"^(0\.0\.0\.0|\[::\]):", "127.0.0.1:");
        var scheme = run["tls"].IsTrue ? "https://" : "http://";
        return At(scheme + host, tokenFile ?? folder + "/token");
      }
      if (state == null && File.Exists(Fallback)) return At("unix:" + Fallback, tokenFile);
      throw new IOException($"no readable run.json in {string.Join(" or ", folders)}; "
        + "start 'grapevine agent', or set GRAPEVINE_URL");
    }

    private Target At(string place, string file) => new Target {
      Url = place,
      Token = token ?? (file == null ? null : ReadToken(file)),
      TokenFile = token == null ? file : null,
      Trust = Trust,
    };

    public static string Variable(string name) =>
      Environment.GetEnvironmentVariable(name) is string text && text != "" ? text : null;

    private static string ReadToken(string path) {
      var text = File.ReadAllText(path).Trim();
      return IsWord(text) ? text
        : throw new IOException($"{path} has no token; write only the token into it");
    }
  }

  /// <summary>Where requests go, and what proves each side to the other.</summary>
  internal sealed class Target {
    public string Url { get; set; }
    public string Token { get; set; }
    public string TokenFile { get; set; } // Null unless the token was read from it.
    public Trust Trust { get; set; }
    public string SocketPath =>
      Url.StartsWith("unix:", StringComparison.Ordinal) ? Url.Remove(0, "unix:".Length) : null;
    public Uri Origin => new Uri(SocketPath == null ? Url : "http://localhost");
  }
}
