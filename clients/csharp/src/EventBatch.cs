using System;
using System.IO;
using System.Text;

namespace Grapevine {
  /// <summary>Events in the format of docs/reference/batches.md. They can be read once.</summary>
  internal sealed class EventBatch {
    private const int TopicBytesMax = 128, PayloadBytesMax = 1 << 20;
    private const int EventsMax = 1024, BytesMax = 128 << 10; // A single event may be larger.
    private const int HeadBytes = 5;
    private byte[] entries = Array.Empty<byte>();
    private int topicAt, payloadAt, nextAt;
    private string lastTopic = "";

    public int Count { get; private set; }
    public int Size { get; private set; }

    public static int SizeOf(byte[] topic, byte[] payload) =>
      HeadBytes + topic.Length + payload.Length;
    public static bool IsAllowed(byte[] topic, byte[] payload) =>
      topic.Length <= TopicBytesMax && payload.Length <= PayloadBytesMax;

    /// <summary>The source has publisher and epoch, and the run its first sequence.</summary>
    public static string IdOf(Json source, Json run, int index) =>
      $"{source["publisher"].Text}-{source["epoch"].Number}-{run["sequence"].Number + index}"
      + (run["channel"].Number == 0 ? "" : $"-{run["channel"].Number}");

    public static EventBatch Parse(byte[] bytes) {
      var batch = new EventBatch { entries = bytes, Size = bytes.Length };
      long at = 0;
      for (; at + HeadBytes <= bytes.Length; batch.Count++) at = batch.EndOf((int)at);
      return at == bytes.Length ? batch : throw new IOException("a batch ends within an event");
    }

    /// <summary>False if the batch is full.</summary>
    public bool Add(byte[] topic, byte[] payload) {
      var end = Size + SizeOf(topic, payload);
      if (Count == EventsMax || (Count > 0 && end > BytesMax)) return false;
      if (end > entries.Length)
        Array.Resize(ref entries, Math.Max(end, Math.Min(4 * Size, BytesMax)));
      entries[Size] = (byte)topic.Length;
      for (var at = 1; at <= 4; at++) entries[Size + at] = (byte)(payload.Length >> (32 - 8 * at));
      Buffer.BlockCopy(topic, 0, entries, Size + HeadBytes, topic.Length);
      Buffer.BlockCopy(payload, 0, entries, end - payload.Length, payload.Length);
      Size = end;
      Count++;
      return true;
    }

    /// <summary>Moves to the next event, which must exist, and returns its topic.</summary>
    public string NextTopic() {
      int start = nextAt + HeadBytes, length = entries[nextAt];
      var isSame = length == payloadAt - topicAt;
      for (var at = 0; isSame && at < length; at++)
        isSame = entries[start + at] == entries[topicAt + at];
      if (!isSame) lastTopic = Encoding.UTF8.GetString(entries, start, length);
      topicAt = start;
      payloadAt = start + length;
      nextAt = (int)EndOf(nextAt);
      return lastTopic;
    }

    public byte[] Payload() => Copy(payloadAt, nextAt);
    public byte[] ToArray() => Copy(0, Size);

    private long EndOf(int entryAt) {
      long payloadBytes = 0;
      for (var at = 1; at <= 4; at++) payloadBytes = (payloadBytes << 8) + entries[entryAt + at];
      return entryAt + HeadBytes + entries[entryAt] + payloadBytes;
    }

    private byte[] Copy(int start, int end) {
      var copy = new byte[end - start];
      Buffer.BlockCopy(entries, start, copy, 0, copy.Length);
      return copy;
    }
  }
}
