using System;
using System.Collections.Generic;
using System.IO;
using System.Text;

namespace Grapevine {
  /// <summary>An answer to "raw=1": a line of JSON, and then the values of its entries.</summary>
  internal static class RawEntries {
    public static string PathOf(string key) => $"state/{Uri.EscapeDataString(key)}?raw=1";

    /// <summary>Returns the JSON, in which each value_bytes has become the value itself.</summary>
    public static Json Parse(ArraySegment<byte> body) {
      var end = body.Offset + body.Count;
      var at = Array.IndexOf(body.Array, (byte)'\n', body.Offset, body.Count) + 1;
      if (at == 0) throw Malformed();
      var document = Json.Parse(Encoding.UTF8.GetString(body.Array, body.Offset, at - body.Offset));
      var entries = document["entries"].IsNull ? new[] { document } : document["entries"].Items;
      foreach (var entry in entries) {
        if (entry["type"].Text != "value") continue;
        var size = entry["value_bytes"].Content as long? ?? -1;
        if (size < 0 || size > end - at) throw Malformed();
        var value = new byte[size];
        Buffer.BlockCopy(body.Array, at, value, 0, value.Length);
        at += value.Length;
        ((Dictionary<string, Json>)entry.Content)["value_bytes"] = new Json(value);
      }
      return at == end ? document : throw Malformed();
    }

    /// <summary>Reads an entry of the result of Parse.</summary>
    public static Entry EntryOf(Json data) =>
      data["value_bytes"].Content is byte[] value ? new Entry(data, value) : Entry.Of(data);

    private static IOException Malformed() =>
      new IOException("the values do not match their lengths");
  }
}
