package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.GrapevineException.Unavailable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * An answer to "raw=1": a line of JSON, and then the values of its entries. {@code next} is the
 * {@code after} of the next page, or empty.
 */
record RawEntries(List<Entry> entries, String next) {
  static String pathOf(String key) {
    return "state/" + Http.escape(key) + "?raw=1";
  }

  /** Reads the answer about one key. */
  static Entry parseOne(byte[] body) {
    return parse(body).entries.get(0);
  }

  static RawEntries parse(byte[] body) {
    int at = ItemParser.endOfLine(body, 0, body.length);
    if (at == body.length) throw malformed();
    Json document = Json.parse(new String(body, 0, at++, UTF_8));
    boolean isPage = document.get("entries").value() != null;
    var entries = new ArrayList<Entry>();
    for (Json each : isPage ? document.each("entries").toList() : List.of(document)) {
      byte[] value = null;
      if (each.text("type").equals("value")) {
        long size = each.get("value_bytes").value() instanceof Long given ? given : -1;
        if (size < 0 || size > body.length - at) throw malformed();
        value = Arrays.copyOfRange(body, at, at + (int) size);
        at += value.length;
      }
      entries.add(Entry.read(each, value));
    }
    if (at != body.length) throw malformed();
    return new RawEntries(entries, document.text("next"));
  }

  private static Unavailable malformed() {
    return new Unavailable(
        "the daemon has sent values that do not match their lengths", null, true);
  }
}
