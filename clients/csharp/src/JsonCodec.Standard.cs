#if !NET
using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Reflection;
using System.Text;
using static System.Globalization.CultureInfo;

namespace Grapevine {
  /// <summary>.NET Standard 2.0 has no JSON of its own.</summary>
  internal static class JsonCodec {
    private const string Time = "yyyy-MM-ddTHH:mm:ss.FFFFFFFK";

    public static Json Parse(string text) => new JsonReader(text).ReadAll();
    public static string Write(object value) => Write(value, 1);

    private static string Write(object value, int depth) {
      if (depth > Json.WriteDepthMax) {
        throw new ArgumentException(
          $"the value has a cycle or more than {Json.WriteDepthMax} levels; pass plain data");
      }
      if (value is Json json) return Write(json.Content, depth);
      if ((Scalar(value) ?? OfSystemTextJson(value)) is string text) return text;
      Func<object, string> inner = each => Write(each, depth + 1);
      Func<object, object, string> pair = (key, each) => Quote($"{key}") + ":" + inner(each);
      if (value is IDictionary map)
        return Braces(map.Keys.Cast<object>().Select(key => pair(key, map[key])));
      if (value is IEnumerable list) {
        var items = list.Cast<object>();
        return value.GetType().GetInterfaces().Any(IsMap)
          ? Braces(items.Select(each => pair(Property(each, "Key"), Property(each, "Value"))))
          : "[" + string.Join(",", items.Select(inner)) + "]";
      }
      return Braces(value.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
        .Where(each => each.GetGetMethod()?.GetParameters().Length == 0)
        .Select(each => new { each.Name, Value = each.GetValue(value) })
        .Where(each => each.Value != null).Select(each => pair(each.Name, each.Value)));
    }

    private static string Scalar(object value) {
      if (value == null) return "null";
      if (value is bool flag) return flag ? "true" : "false";
      if (value is byte[] bytes) return $"\"{Convert.ToBase64String(bytes)}\"";
      if (value is Uri uri) return Quote(uri.OriginalString);
      if (value is string || value is char || value is Version) return Quote(value.ToString());
      if (!(value is IFormattable)) return null;
      Func<string, string> format = how => ((IFormattable)value).ToString(how, InvariantCulture);
      if (value is double || value is float) {
        var real = Convert.ToDouble(value, InvariantCulture);
        if (!double.IsNaN(real) && !double.IsInfinity(real)) return format("R");
        throw new ArgumentException($"JSON has no number {value}; pass it as text");
      }
      if (value.GetType().IsPrimitive || value is decimal) return format(null);
      return Quote(format(value is DateTime || value is DateTimeOffset ? Time : null));
    }

    // The application may have that package, which this target cannot refer to.
    private static string OfSystemTextJson(object value) {
      var type = value.GetType();
      if (type.Namespace == "System.Text.Json.Nodes")
        return (string)type.GetMethod("ToJsonString")?.Invoke(value, new object[1]);
      if (type.FullName == "System.Text.Json.JsonElement")
        return (string)type.GetMethod("GetRawText").Invoke(value, null);
      return type.FullName == "System.Text.Json.JsonDocument"
        ? OfSystemTextJson(Property(value, "RootElement")) : null;
    }

    private static bool IsMap(Type type) => type.IsGenericType
      && (type.GetGenericTypeDefinition() == typeof(IDictionary<,>)
        || type.GetGenericTypeDefinition() == typeof(IReadOnlyDictionary<,>));
    private static object Property(object value, string name) =>
      value.GetType().GetProperty(name).GetValue(value);
    private static string Braces(IEnumerable<string> pairs) => "{" + string.Join(",", pairs) + "}";
    private static string Quote(string text) => '"' + string.Concat(text.Select(each =>
      each < ' ' || each == '"' || each == '\\' ? $"\\u{(int)each:x4}" : $"{each}")) + '"';
  }

  internal sealed class JsonReader {
    private readonly string text;
    private int at;

    public JsonReader(string text) { this.text = text; }

    public Json ReadAll() {
      var value = Read(1);
      return Skip("") && at == text.Length ? value : throw Wrong();
    }

    private Json Read(int depth) {
      if (depth > Json.ReadDepthMax) throw Wrong();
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
#endif
