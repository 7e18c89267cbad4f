using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using static System.Globalization.CultureInfo;

namespace Grapevine {
  /// <summary>A JSON value. What is absent or of another type reads as null, 0 or empty.</summary>
  public sealed class Json {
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

    public static Json Parse(string text) => new JsonReader(text).ReadAll();
    public override string ToString() => Write(value);

    /// <summary>Writes byte[] as base64, and the properties of an object unless null.</summary>
    public static string Write(object value) {
      if (value == null) return "null";
      if (value is Json) return value.ToString();
      if (value is bool flag) return flag ? "true" : "false";
      if (value is byte[] bytes) return $"\"{Convert.ToBase64String(bytes)}\"";
      if (value is double real) return real.ToString("R", InvariantCulture);
      if (value is string || value is Enum || value is char) return Quote(value.ToString());
      if (value is IFormattable number) return number.ToString(null, InvariantCulture);
      if (value is IDictionary map)
        return Join("{", map.Keys.Cast<object>().Select(key => Pair(key, map[key])), "}");
      if (value is IEnumerable list) return Join("[", list.Cast<object>().Select(Write), "]");
      var given = value.GetType().GetProperties().Where(each => each.GetValue(value) != null);
      return Join("{", given.Select(each => Pair(each.Name, each.GetValue(value))), "}");
    }

    internal static Json Of(Dictionary<string, object> fields) => new Json(fields
      .Where(each => each.Value != null).ToDictionary(each => each.Key, each => each.Value));
    internal T[] Map<T>(Func<Json, T> read) => Items.Select(read).ToArray();
    internal Dictionary<string, string> ToTexts() =>
      Fields.ToDictionary(field => field.Key, field => field.Value.Text);
    internal byte[] BytesAt(string key) =>
      this[key + "_base64"].Text is string coded ? Convert.FromBase64String(coded)
      : this[key].Text is string text ? Encoding.UTF8.GetBytes(text) : null;
    internal IReadOnlyDictionary<string, string> ToRecord() => Items.ToDictionary(
      item => item["key"].Text, item => Support.Utf8(item.BytesAt("value")));

    private static string Pair(object key, object value) => Quote($"{key}") + ":" + Write(value);
    private static string Join(string open, IEnumerable<string> items, string close) =>
      open + string.Join(",", items) + close;
    private static string Quote(string text) => '"' + string.Concat(text.Select(each =>
      each < ' ' || each == '"' || each == '\\' ? $"\\u{(int)each:x4}" : $"{each}")) + '"';
  }

  internal sealed class JsonReader {
    private const int DepthMax = 64;
    private readonly string text;
    private int at;

    public JsonReader(string text) { this.text = text; }

    public Json ReadAll() {
      var value = Read(1);
      return Skip("") && at == text.Length ? value : throw Wrong();
    }

    private Json Read(int depth) {
      if (depth > DepthMax) throw Wrong();
      if (Skip("\"")) return new Json(ReadText());
      if (Skip("{")) {
        var fields = new Dictionary<string, Json>();
        while (HasMore("}", fields.Count)) {
          var key = Skip("\"") ? ReadText() : throw Wrong();
          fields[key] = Skip(":") ? Read(depth + 1) : throw Wrong();
        }
        return new Json(fields);
      }
      if (Skip("[")) {
        var items = new List<Json>();
        while (HasMore("]", items.Count)) items.Add(Read(depth + 1));
        return new Json(items);
      }
      if (Skip("null")) return new Json(null);
      if (Skip("true")) return new Json(true);
      if (Skip("false")) return new Json(false);
      var start = at;
      while (at < text.Length && "+-.0123456789eE".IndexOf(text[at]) >= 0) at++;
      var digits = text.Substring(start, at - start);
      return long.TryParse(digits, NumberStyles.Integer, InvariantCulture, out var whole)
        ? new Json(whole) : new Json(double.Parse(digits, InvariantCulture));
    }

    private string ReadText() {
      var result = new StringBuilder();
      for (char next; (next = Take()) != '"'; result.Append(next)) {
        if (next != '\\') continue;
        var kind = "\"\\/bfnrtu".IndexOf(Take());
        if (kind < 0) throw Wrong();
        next = kind < 8 ? "\"\\/\b\f\n\r\t"[kind]
          : (char)Convert.ToUInt16($"{Take()}{Take()}{Take()}{Take()}", 16);
      }
      return result.ToString();
    }

    private bool Skip(string word) {
      while (at < text.Length && text[at] <= ' ') at++;
      if (string.CompareOrdinal(text, at, word, 0, word.Length) != 0) return false;
      at += word.Length;
      return true;
    }

    private bool HasMore(string end, int count) =>
      !Skip(end) && (count == 0 || Skip(",") ? true : throw Wrong());
    private char Take() => at < text.Length ? text[at++] : throw Wrong();
    private FormatException Wrong() => new FormatException($"wrong JSON at position {at}");
  }
}
