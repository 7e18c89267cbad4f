package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Base64;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/** A JSON value. A missing one reads as "", 0, false or empty. */
public record Json(Object value) {
  public static Json parse(String text) {
    return new Json(JsonCodec.parse(text));
  }

  public Json get(String key) {
    return new Json(value instanceof Map<?, ?> fields ? fields.get(key) : null);
  }

  public String text() {
    return value == null ? "" : value.toString();
  }

  public String text(String key) {
    return get(key).text();
  }

  public long number(String key) {
    return get(key).value instanceof Number number ? number.longValue() : 0;
  }

  public boolean is(String key) {
    return Boolean.TRUE.equals(get(key).value);
  }

  public Stream<Json> each(String key) {
    return get(key).value instanceof List<?> list ? list.stream().map(Json::new) : Stream.empty();
  }

  /** The text under the key, or the base64 under KEY_base64; null without both. */
  public byte[] bytes(String key) {
    if (get(key).value instanceof String text) return text.getBytes(UTF_8);
    return get(key + "_base64").value instanceof String text
        ? Base64.getDecoder().decode(text)
        : null;
  }

  /** As a record whose component {@code hostId} gets the field {@code host_id}, and so on. */
  public <T> T as(Class<T> type) {
    return type.cast(bind(type));
  }

  private Object bind(Type type) {
    if (type == Json.class) return this;
    if (type == boolean.class) return Boolean.TRUE.equals(value);
    if (value == null) return type instanceof Class<?> plain && plain.isPrimitive() ? 0 : null;
    if (type == int.class || type == Integer.class)
      return Math.toIntExact(((Number) value).longValue());
    if (type == long.class || type == Long.class) return ((Number) value).longValue();
    if (type == double.class || type == Double.class) return ((Number) value).doubleValue();
    if (type instanceof ParameterizedType generic) {
      Type[] inner = generic.getActualTypeArguments();
      if (value instanceof List<?> list)
        return list.stream().map(each -> new Json(each).bind(inner[0])).toList();
      var fields = new LinkedHashMap<Object, Object>();
      ((Map<?, ?>) value).forEach((key, each) -> fields.put(key, new Json(each).bind(inner[1])));
      return Collections.unmodifiableMap(fields);
    }
    return type instanceof Class<?> plain && plain.isRecord() ? bindRecord(plain) : value;
  }

  private Object bindRecord(Class<?> type) {
    var components = type.getRecordComponents();
    var types = new Class<?>[components.length];
    var values = new Object[components.length];
    for (int at = 0; at < components.length; at++) {
      String key = components[at].getName().replaceAll("[A-Z]", "_$0").toLowerCase(Locale.ROOT);
      types[at] = components[at].getType();
      values[at] =
          types[at] == byte[].class ? bytes(key) : get(key).bind(components[at].getGenericType());
    }
    try {
      var constructor = type.getDeclaredConstructor(types);
      constructor.setAccessible(true);
      return constructor.newInstance(values);
    } catch (ReflectiveOperationException | IllegalArgumentException failure) {
      throw new IllegalArgumentException("the JSON does not fit " + type.getName(), failure);
    }
  }

  /** As JSON text. Bytes become base64. */
  @Override
  public String toString() {
    return JsonCodec.write(value);
  }
}
