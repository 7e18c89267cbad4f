using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Grapevine {
  /// <summary>Keeps a daemon's token from another user's program that has taken its port.</summary>
  internal static class PortOwner {
    private const string Listening = "0A";
    private static readonly string[] Tables = { "/proc/net/tcp", "/proc/net/tcp6" };

    /// <summary>Throws an IOException if the token of this file must not go to the peer.</summary>
    public static void Check(Socket socket, string tokenFile) {
      if (tokenFile == null) return;
      var store = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(tokenFile)), "state.db");
      if (!File.Exists(store)) return;
      var peer = (IPEndPoint)socket.RemoteEndPoint;
      var address = Plain(peer.Address);
      foreach (var user in Users(address, peer.Port, ((IPEndPoint)socket.LocalEndPoint).Port)) {
        if (user == 0 || user == Libc.User || !IsLocal(address) || user == OwnerOf(store)) continue;
        throw new IOException($"port {peer.Port} belongs to user {user}, but the daemon to user "
          + $"{OwnerOf(store)}, so the token was not sent; end that program and start the daemon");
      }
    }

    // Of the listeners, and of the other end: a program can accept and then close its listener.
    private static IEnumerable<uint> Users(IPAddress address, int port, int ownPort) {
      foreach (var line in Tables.Where(File.Exists).SelectMany(it => File.ReadLines(it).Skip(1))) {
        var fields = line.Split((char[])null, StringSplitOptions.RemoveEmptyEntries);
        var local = fields[1].Split(':');
        if (Convert.ToInt32(local[1], 16) != port) continue;
        var isOtherEnd = Convert.ToInt32(fields[2].Split(':')[1], 16) == ownPort;
        if (fields[3] != Listening && !isOtherEnd) continue;
        // The kernel prints words of 32 bits in the byte order of the host.
        var bound = Plain(new IPAddress(Enumerable.Range(0, local[0].Length / 8)
          .Select(word => Convert.ToUInt32(local[0].Substring(word * 8, 8), 16))
          .SelectMany(word => BitConverter.GetBytes(word)).ToArray()));
        if (bound.Equals(address) || bound.Equals(IPAddress.Any) || bound.Equals(IPAddress.IPv6Any))
          yield return Convert.ToUInt32(fields[7], 10);
      }
    }

    // Without the scope, and without the mapping of IPv4 into IPv6.
    private static IPAddress Plain(IPAddress address) =>
      address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : new IPAddress(address.GetAddressBytes());

    private static bool IsLocal(IPAddress address) => IPAddress.IsLoopback(address)
      || NetworkInterface.GetAllNetworkInterfaces()
        .SelectMany(each => each.GetIPProperties().UnicastAddresses)
        .Any(each => Plain(each.Address).Equals(address));

    private static uint OwnerOf(string path) {
      try { return Libc.OwnerOf(path); }
      catch (IOException error) {
        throw new IOException(
          $"cannot read the owner of {path}; use the daemon's socket, or GRAPEVINE_TOKEN", error);
      }
    }
  }
}
