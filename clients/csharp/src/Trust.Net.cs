#if NET
using System;
using System.Security.Cryptography.X509Certificates;

namespace Grapevine {
  /// <summary>The authorities in a PEM file. The runtime checks chain, name and purpose.</summary>
  internal sealed class Trust {
    private readonly X509Certificate2Collection roots = new();

    public Trust(string path) {
      roots.ImportFromPemFile(path);
      if (roots.Count == 0) throw new ArgumentException($"{path} has no PEM certificate");
    }

    public X509ChainPolicy Policy() {
      var policy = new X509ChainPolicy {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
      };
      policy.CustomTrustStore.AddRange(roots);
      return policy;
    }
  }
}
#endif
