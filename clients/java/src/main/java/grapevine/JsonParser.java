package grapevine;

import java.math.BigInteger;
import java.util.ArrayList;
import java.util.LinkedHashMap;

/** Reads JSON (RFC 8259) into maps, lists, strings, longs, doubles, booleans and null. */
final class JsonParser {
  private static final int DEPTH_MAX = 64;
  private final String text;
  private int at;
  private int nextEscape = -1; // Remembered, so that most strings need one search and one copy.

  private JsonParser(String text) {
    this.text = text;
  }

  static Object parse(String text) {
    var parser = new JsonParser(text);
    try {
      Object value = parser.value(0);
      if (!text.substring(parser.at).isBlank()) throw parser.wrong();
      return value;
    } catch (IndexOutOfBoundsException | NumberFormatException cut) {
      throw parser.wrong();
    }
  }

  private Object value(int depth) {
    if (depth > DEPTH_MAX) throw wrong();
    if (take('"')) return string();
    if (take('{')) return object(depth + 1);
    if (take('[')) return array(depth + 1);
    return word();
  }

  private Object object(int depth) {
    var fields = new LinkedHashMap<String, Object>();
    while (!take('}')) {
      if (!fields.isEmpty()) expect(',');
      expect('"');
      String key = string();
      expect(':');
      fields.put(key, value(depth));
    }
    return fields;
  }

  private Object array(int depth) {
    var elements = new ArrayList<Object>();
    while (!take(']')) {
      if (!elements.isEmpty()) expect(',');
      elements.add(value(depth));
    }
    return elements;
  }

  private Object word() {
    int begin = at;
    boolean isWhole = true;
    for (; at < text.length(); at++) {
      char letter = text.charAt(at);
      if (letter == ',' || letter == '}' || letter == ']' || letter <= ' ') break;
      isWhole &= letter <= '9' && letter != '.';
    }
    // 18 digits always fit.
    if (isWhole && at - begin <= 18) return Long.parseLong(text, begin, at, 10);
    String word = text.substring(begin, at);
    if (word.equals("null")) return null;
    if (word.equals("true") || word.equals("false")) return Boolean.valueOf(word);
    if (isWhole) return new BigInteger(word);
    return Double.valueOf(word);
  }

  private String string() {
    StringBuilder unescaped = null;
    for (int end = -1; ; ) {
      if (end < at) end = text.indexOf('"', at);
      if (nextEscape < at) nextEscape = text.indexOf('\\', at);
      if (nextEscape < 0) nextEscape = text.length();
      if (end < nextEscape) {
        String rest = text.substring(at, end);
        at = end + 1;
        return unescaped == null ? rest : unescaped.append(rest).toString();
      }
      if (unescaped == null) unescaped = new StringBuilder();
      unescaped.append(text, at, nextEscape).append(escaped());
    }
  }

  private char escaped() {
    char letter = text.charAt(nextEscape + 1);
    at = nextEscape + (letter == 'u' ? 6 : 2);
    if (letter == 'u') return (char) Integer.parseInt(text, at - 4, at, 16);
    return "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(letter));
  }

  private boolean take(char wanted) {
    while (text.charAt(at) <= ' ') at++;
    if (text.charAt(at) != wanted) return false;
    at++;
    return true;
  }

  private void expect(char wanted) {
    if (!take(wanted)) throw wrong();
  }

  private IllegalArgumentException wrong() {
    return new IllegalArgumentException("wrong JSON at character " + at);
  }
}
