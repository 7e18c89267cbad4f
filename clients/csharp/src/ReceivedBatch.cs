using System.Linq;

namespace Grapevine {
  /// <summary>The events of one item "batch", and how far the application has read them.</summary>
  internal sealed class ReceivedBatch {
    private static readonly string[] FieldsOfBatch = { "life", "offset", "bytes" };
    private readonly Json item;
    private readonly EventBatch events;
    private int readCount;

    public ReceivedBatch(Json item, EventBatch events) { this.item = item; this.events = events; }

    public bool IsAtEnd => readCount == events.Count;

    /// <summary>The entries of the cursor that the read events have changed.</summary>
    public string Cursor => readCount == 0 ? "" : CursorOf(item, readCount - 1);

    /// <summary>The item "event" that the daemon would have sent without a batch.</summary>
    public static Json DataOf(PublishedEvent one, Json item, int index) {
      var fields = item.Fields.Where(each => !FieldsOfBatch.Contains(each.Key))
        .ToDictionary(each => each.Key, each => each.Value);
      var cursor = $"{item["cursor"].Text},{CursorOf(item, index)}".TrimStart(',').Split(',')
        .GroupBy(entry => entry.Split(':')[0], (key, entries) => entries.Last());
      fields["type"] = new Json("event");
      fields["cursor"] = new Json(string.Join(",", cursor));
      fields["id"] = new Json(one.Id);
      fields["sequence"] = new Json(one.Sequence);
      fields["topic"] = new Json(one.Topic);
      return Json.WithBytes(fields, "payload", one.Payload);
    }

    /// <summary>Null if no further event matches the subscription.</summary>
    public PublishedEvent Next() {
      while (!IsAtEnd) {
        var index = readCount++;
        var topic = events.NextTopic();
        if (topic.Length > 0) return new PublishedEvent(item, index, topic, events.Payload());
      }
      return null;
    }

    private static string CursorOf(Json item, int index) =>
      $"at:{item["life"].Text}-{item["offset"].Number + index + 1},{item["publisher"].Text}-"
      + $"{item["epoch"].Number}-{item["channel"].Number}:{item["sequence"].Number + index}";
  }
}
