package grapevine;

import java.util.Locale;

/** What an application says of itself. An instance that is critical is in no list. */
public enum Health {
  PASSING,
  WARNING,
  CRITICAL;

  String text() {
    return name().toLowerCase(Locale.ROOT);
  }
}
