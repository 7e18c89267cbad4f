using System;
using System.Collections.Generic;
using System.IO;
using System.Text;

namespace Grapevine {
  /// <summary>An item of the stream. Only an item "batch" has events.</summary>
  internal struct StreamItem {
    public Json Data { get; set; }
    public EventBatch Events { get; set; }
  }

  /// <summary>Splits one stream into items. One without its end was cut, and comes again.</summary>
  internal sealed class ItemParser : IDisposable {
    private const int ItemBytesMax = 64 << 20;
    private readonly MemoryStream begun = new MemoryStream();
    private Json batchItem; // Not null while the bytes of its events are expected.

    public void Dispose() => begun.Dispose();

    public IEnumerable<StreamItem> Feed(ArraySegment<byte> piece) {
      for (int at = piece.Offset, end = at + piece.Count; at < end;) {
        var item = batchItem == null
          ? ReadLine(piece.Array, ref at, end) : ReadEvents(piece.Array, ref at, end);
        if (item.HasValue) yield return item.Value;
      }
    }

    private static void CheckSize(long size) {
      if (size < 0 || size > ItemBytesMax) throw new IOException($"an item has {size} bytes");
    }

    private StreamItem? ReadLine(byte[] bytes, ref int at, int end) {
      var stop = Array.IndexOf(bytes, (byte)'\n', at, end - at);
      begun.Write(bytes, at, (stop < 0 ? end : stop) - at);
      CheckSize(begun.Length);
      at = stop < 0 ? end : stop + 1;
      if (stop < 0) return null;
      var line = Encoding.UTF8.GetString(begun.GetBuffer(), 0, (int)begun.Length);
      begun.SetLength(0);
      if (!line.StartsWith("data: ", StringComparison.Ordinal)) return null;
      var data = Json.Parse(line.Substring(6));
      if (data["type"].Text != "batch") return new StreamItem { Data = data };
      batchItem = data;
      return null;
    }

    private StreamItem? ReadEvents(byte[] bytes, ref int at, int end) {
      var size = batchItem["bytes"].Number;
      CheckSize(size);
      var count = (int)Math.Min(end - at, size - begun.Length);
      begun.Write(bytes, at, count);
      at += count;
      if (begun.Length < size) return null;
      var item = new StreamItem { Data = batchItem, Events = EventBatch.Parse(begun.ToArray()) };
      begun.SetLength(0);
      batchItem = null;
      return item;
    }
  }
}
