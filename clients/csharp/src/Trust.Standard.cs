#if !NET
using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace Grapevine {
  /// <summary>Verifies certificates against the authorities in a PEM file.</summary>
  internal sealed class Trust {
    private const int DnsName = 0x82, IpAddress = 0x87; // Tags of RFC 5280, section 4.2.1.6.
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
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
        if (!Names(leaf, host) || !chain.Build(leaf)) return false;
        var path = chain.ChainElements.Cast<X509ChainElement>().Select(link => link.Certificate);
        return path.All(IsForServers)
          && roots.Any(root => root.RawData.SequenceEqual(path.Last().RawData));
      }
    }

    // A certificate that names no purposes has all of them.
    private static bool IsForServers(X509Certificate2 certificate) {
      var purposes = certificate.Extensions["2.5.29.37"];
      return purposes == null || new X509EnhancedKeyUsageExtension(purposes, purposes.Critical)
        .EnhancedKeyUsages[ServerAuthentication] != null;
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
#endif
