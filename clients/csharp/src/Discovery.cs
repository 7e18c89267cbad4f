using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace Grapevine {
  /// <summary>Finds daemon and token in the options, the environment and files.</summary>
  internal sealed class Discovery {
    private const string Fallback = "/run/grapevine/api.sock";
    private readonly string url, token, tokenFile, state;

    public Discovery(ClientOptions given) {
      Func<string, string> read = name => given.State == null ? Variable(name) : null;
      Overlay = given.Overlay ?? read("GRAPEVINE_OVERLAY");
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

    /// <summary>Reads the files again, and returns the URL and the token.</summary>
    public Tuple<string, string> Find() {
      var found = token ?? (tokenFile == null ? null : ReadToken(tokenFile));
      if (url != null) return Tuple.Create(url, found);
      var home = Variable("XDG_STATE_HOME") ?? Variable("HOME") + "/.local/state";
      var folders = state != null ? new[] { state }
        : new[] { home + "/grapevine", "/var/lib/grapevine" };
      foreach (var folder in folders.Where(each => File.Exists(each + "/run.json"))) {
        Json run;
        try { run = Json.Parse(File.ReadAllText(folder + "/run.json")); }
        catch (UnauthorizedAccessException) { continue; } // It belongs to another user.
        if (run["socket"].Text?.Length > 0)
          return Tuple.Create("unix:" + run["socket"].Text, found);
        var host = Regex.Replace(run["http"].Text, @"^(0\.0\.0\.0|\[::\]):", "127.0.0.1:");
        var scheme = run["tls"].IsTrue ? "https://" : "http://";
        return Tuple.Create(scheme + host, found ?? ReadToken(folder + "/token"));
      }
      if (state == null && File.Exists(Fallback)) return Tuple.Create("unix:" + Fallback, found);
      throw new IOException($"no readable run.json in {string.Join(" or ", folders)}; "
        + "start 'grapevine agent', or set GRAPEVINE_URL");
    }

    private static string Variable(string name) =>
      Environment.GetEnvironmentVariable(name) is string text && text != "" ? text : null;

    private static string ReadToken(string path) {
      var text = File.ReadAllText(path).Trim();
      return IsWord(text) ? text
        : throw new IOException($"{path} has no token; write only the token into it");
    }
  }

  /// <summary>Verifies certificates against the authorities in a PEM file.</summary>
  internal sealed class Trust {
    private const int DnsName = 0x82, IpAddress = 0x87; // Tags of RFC 5280, section 4.2.1.6.
    private readonly X509Certificate2[] roots;

    public Trust(string path) {
      roots = Regex.Matches(File.ReadAllText(path), "BEGIN CERTIFICATE-+([^-]+)").Cast<Match>()
        .Select(pem => new X509Certificate2(Convert.FromBase64String(pem.Groups[1].Value)))
        .ToArray();
      if (roots.Length == 0) throw new ArgumentException($"{path} has no PEM certificate");
    }

    public bool Accepts(string host, X509Certificate shown, X509Chain sent) {
      using (var leaf = new X509Certificate2(shown))
      using (var chain = new X509Chain()) {
        var policy = chain.ChainPolicy;
        policy.RevocationMode = X509RevocationMode.NoCheck;
        policy.VerificationFlags = X509VerificationFlags.AllowUnknownCertificateAuthority;
        policy.ExtraStore.AddRange(roots);
        foreach (var link in sent.ChainElements) policy.ExtraStore.Add(link.Certificate);
        return Names(leaf, host) && chain.Build(leaf) && roots.Any(root => root.RawData
          .SequenceEqual(chain.ChainElements.Cast<X509ChainElement>().Last()
            .Certificate.RawData));
      }
    }

    // Mono does not report a wrong name beside an unknown authority, so this reads the names.
    private static bool Names(X509Certificate2 leaf, string host) {
      var der = leaf.Extensions["2.5.29.17"]?.RawData ?? new byte[2];
      var address = IPAddress.TryParse(host, out var ip) ? ip.GetAddressBytes() : null;
      for (int at = 0, size; at < der.Length; at += size) {
        int tag = der[at++], first = der[at++];
        size = first < 0x80 ? first : 0;
        for (var left = first - 0x80; left > 0; left--) size = size << 8 | der[at++];
        if (tag == 0x30 || size < 0) size = 0; // Enter the sequence.
        var bytes = der.Skip(at).Take(size).ToArray();
        var name = Encoding.ASCII.GetString(bytes).ToLowerInvariant();
        if (address != null ? tag == IpAddress && bytes.SequenceEqual(address)
          : tag == DnsName && (name == host || name == Regex.Replace(host, "^[^.]+", "*")))
          return true;
      }
      return false;
    }
  }
}
