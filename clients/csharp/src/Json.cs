using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;

namespace Grapevine {
  /// <summary>A JSON value. What is absent or of another type reads as null, 0 or empty.</summary>
  public sealed class Json {
    internal const int ReadDepthMax = 64, WriteDepthMax = 128;
    internal static readonly Json Null = new Json(null);
    private readonly object value;

    internal Json(object value) { this.value = value; }

    public bool IsNull => value == null;
    public bool IsTrue => true.Equals(value);
    public string Text => value as string;
    public long Number => value as long? ?? 0;
    public double Real => value as double? ?? Number;
    public IReadOnlyList<Json> Items => value as List<Json> ?? new List<Json>();
    public IReadOnlyDictionary<string, Json> Fields =>
      value as Dictionary<string, Json> ?? new Dictionary<string, Json>();
    public Json this[string key] => Fields.TryGetValue(key, out var found) ? found : Null;

    public static Json Parse(string text) => JsonCodec.Parse(text);
    public override string ToString() => Write(value);

    /// <summary>Writes byte[] as base64, and the properties of an object unless null. A value
    /// that JSON cannot express, such as a cycle, causes an ArgumentException.</summary>
    public static string Write(object value) => JsonCodec.Write(value);

    internal object Content => value;
    internal static Json Of(Dictionary<string, object> fields) => new Json(fields
      .Where(each => each.Value != null).ToDictionary(each => each.Key, each => each.Value));

    /// <summary>Adds bytes as the daemon does: as text if they are UTF-8, else as base64.</summary>
    internal static Json WithBytes(Dictionary<string, Json> fields, string key, byte[] bytes) {
      var text = Support.Utf8(bytes);
      if (Encoding.UTF8.GetBytes(text).SequenceEqual(bytes)) fields[key] = new Json(text);
      else fields[key + "_base64"] = new Json(Convert.ToBase64String(bytes));
      return new Json(fields);
    }

    internal T[] Map<T>(Func<Json, T> read) => Items.Select(read).ToArray();
    internal Dictionary<string, string> ToTexts() =>
      Fields.ToDictionary(field => field.Key, field => field.Value.Text);
    internal byte[] BytesAt(string key) =>
      this[key + "_base64"].Text is string coded ? Convert.FromBase64String(coded)
      : this[key].Text is string text ? Encoding.UTF8.GetBytes(text) : null;
    internal IReadOnlyDictionary<string, string> ToRecord() => Items.ToDictionary(
      item => item["key"].Text, item => Support.Utf8(item.BytesAt("value")));
  }
}
