package grapevine;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadConstraints;
import java.io.IOException;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;

/** Converts between JSON text and plain values. Jackson refuses more than 1,000 levels. */
final class JsonCodec {
  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          // Other members choose keys, and keys with equal hashes must not end the stream.
          .disable(JsonFactory.Feature.FAIL_ON_SYMBOL_HASH_OVERFLOW)
          // The whole text is already in memory.
          .streamReadConstraints(
              StreamReadConstraints.builder().maxStringLength(Integer.MAX_VALUE).build())
          .build();

  private JsonCodec() {}

  static Object parse(String text) {
    try (var parser = FACTORY.createParser(text)) {
      if (parser.nextToken() == null) throw new IOException("the text is empty");
      Object value = read(parser);
      if (parser.nextToken() != null) throw new IOException("more text follows the value");
      return value;
    } catch (IOException wrong) {
      throw new IllegalArgumentException("wrong JSON: " + wrong.getMessage(), wrong);
    }
  }

  static String write(Object value) {
    var text = new StringWriter();
    try (var output = FACTORY.createGenerator(text)) {
      write(output, value);
    } catch (IOException wrong) {
      throw new IllegalArgumentException("the value is no JSON: " + wrong.getMessage(), wrong);
    }
    return text.toString();
  }

  private static Object read(JsonParser parser) throws IOException {
    return switch (parser.currentToken()) {
      case START_OBJECT -> {
        var fields = new LinkedHashMap<String, Object>();
        for (String key; (key = parser.nextFieldName()) != null; ) {
          parser.nextToken();
          fields.put(key, read(parser));
        }
        yield fields;
      }
      case START_ARRAY -> {
        var elements = new ArrayList<Object>();
        while (parser.nextToken() != JsonToken.END_ARRAY) elements.add(read(parser));
        yield elements;
      }
      case VALUE_STRING -> parser.getText();
      case VALUE_NUMBER_INT -> {
        if (parser.getTextLength() <= 18) yield parser.getLongValue(); // 18 digits always fit.
        yield parser.getBigIntegerValue();
      }
      case VALUE_NUMBER_FLOAT -> parser.getDoubleValue();
      case VALUE_TRUE, VALUE_FALSE -> parser.getBooleanValue();
      default -> null;
    };
  }

  private static void write(JsonGenerator output, Object value) throws IOException {
    if (value instanceof Json json) {
      write(output, json.value());
    } else if (value instanceof Collection<?> elements) {
      output.writeStartArray();
      for (Object each : elements) write(output, each);
      output.writeEndArray();
    } else if (value instanceof Map<?, ?> fields) {
      output.writeStartObject();
      for (var each : fields.entrySet()) {
        output.writeFieldName(each.getKey().toString());
        write(output, each.getValue());
      }
      output.writeEndObject();
    } else if (value instanceof Double || value instanceof Float) {
      output.writeObject(value); // It quotes NaN and the infinities.
    } else if (value instanceof Number) {
      output.writeNumber(value.toString());
    } else if (value == null
        || value instanceof String
        || value instanceof Boolean
        || value instanceof byte[]) {
      output.writeObject(value);
    } else {
      throw new IllegalArgumentException(value.getClass() + " is no JSON; use maps and lists");
    }
  }
}
