#if NET
using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Grapevine {
  /// <summary>Reads and writes Json with System.Text.Json.</summary>
  internal sealed class JsonCodec : JsonConverter<Json> {
    private static readonly JsonSerializerOptions Options = new() {
      Converters = { new JsonCodec(), new JsonStringEnumConverter() },
      DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
      Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, // The text is not put into HTML.
      MaxDepth = Json.WriteDepthMax,
      TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    public static Json Parse(string text) {
      try {
        using var document = JsonDocument.Parse(text, new() { MaxDepth = Json.ReadDepthMax });
        return Of(document.RootElement);
      }
      catch (Exception error) when (error is JsonException or InvalidOperationException) {
        throw new FormatException($"wrong JSON: {error.Message}", error);
      }
    }

    public static string Write(object value) {
      try { return JsonSerializer.Serialize(value, Options); }
      catch (Exception error) when (error is JsonException or NotSupportedException) {
        throw new ArgumentException($"the value is not JSON; pass plain data: {error.Message}");
      }
    }

    public override Json Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options)
      => Of(JsonElement.ParseValue(ref reader));

    public override void Write(Utf8JsonWriter writer, Json value, JsonSerializerOptions options) =>
      JsonSerializer.Serialize(writer, value.Content, options);

    private static Json Of(JsonElement value) => value.ValueKind switch {
      JsonValueKind.Object => new(FieldsOf(value)),
      JsonValueKind.Array => new(value.EnumerateArray().Select(Of).ToList()),
      JsonValueKind.String => new(value.GetString()),
      JsonValueKind.Number when value.TryGetInt64(out var whole) => new(whole),
      JsonValueKind.Number => new(value.GetDouble()),
      JsonValueKind.True or JsonValueKind.False => new(value.GetBoolean()),
      _ => Json.Null,
    };

    private static Dictionary<string, Json> FieldsOf(JsonElement value) {
      var fields = new Dictionary<string, Json>();
      foreach (var field in value.EnumerateObject()) fields[field.Name] = Of(field.Value);
      return fields;
    }
  }
}
#endif
