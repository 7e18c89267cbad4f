package grapevine.openfeature;

import dev.openfeature.sdk.ErrorCode;
import dev.openfeature.sdk.EvaluationContext;
import dev.openfeature.sdk.EventProvider;
import dev.openfeature.sdk.Metadata;
import dev.openfeature.sdk.MutableStructure;
import dev.openfeature.sdk.ProviderEvaluation;
import dev.openfeature.sdk.ProviderEvent;
import dev.openfeature.sdk.ProviderEventDetails;
import dev.openfeature.sdk.Value;
import grapevine.Client;
import grapevine.Entry;
import grapevine.FollowedKeys;
import grapevine.GrapevineException;
import grapevine.Json;
import java.lang.System.Logger.Level;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;

/** Reads the flag NAME from a local copy of the key prefix + NAME. */
public final class GrapevineProvider extends EventProvider {
  // Followed keys do not signal that they have become stale.
  private static final Duration CHECK_PERIOD = Duration.ofMillis(500);
  private static final Duration RETRY_PERIOD = Duration.ofSeconds(5);
  private static final String NO_COPY =
      "the daemon has not sent the flags, and there is no saved copy";
  private static final Pattern INTEGER = Pattern.compile("-?\\d+");
  private static final Pattern NUMBER = Pattern.compile("-?\\d+(\\.\\d+)?([eE][+-]?\\d+)?");
  // The log shows only a short word or number, because any other value may be a secret.
  private static final Pattern HARMLESS = Pattern.compile("[A-Za-z]{0,8}|[0-9.,-]{1,3}");
  // As many as a prefix can have keys. At the limit all are forgotten, and may be logged once more.
  private static final int LOGGED_MAX = 10_000;
  private final Set<UUID> logged = new HashSet<>(); // The hashes of keys with unreadable values.
  private final Client client;
  private final String prefix;
  private volatile FollowedKeys keys;
  private volatile Thread watcher;

  /** The usual prefix is "flags/". The caller closes the client. */
  public GrapevineProvider(Client client, String prefix) {
    this.client = client;
    this.prefix = prefix;
  }

  @Override
  public Metadata getMetadata() {
    return () -> "Grapevine";
  }

  /** Never fails: a program must start without its flags if the daemon is away. */
  @Override
  public void initialize(EvaluationContext context) {
    FollowedKeys followed = follow();
    // The first call returns all keys, which is no change.
    if (followed != null) changedFlags(followed, Duration.ZERO);
    var thread = new Thread(() -> watch(followed), "grapevine flags");
    thread.setDaemon(true);
    watcher = thread;
    thread.start();
  }

  @Override
  public void shutdown() {
    watcher = null;
    if (keys != null) keys.close();
    super.shutdown();
  }

  @Override
  public ProviderEvaluation<Boolean> getBooleanEvaluation(
      String flag, Boolean fallback, EvaluationContext context) {
    return resolve(flag, fallback, "true or false", text -> booleanOf(text.strip()));
  }

  @Override
  public ProviderEvaluation<String> getStringEvaluation(
      String flag, String fallback, EvaluationContext context) {
    return resolve(flag, fallback, "a text", text -> text);
  }

  @Override
  public ProviderEvaluation<Integer> getIntegerEvaluation(
      String flag, Integer fallback, EvaluationContext context) {
    return resolve(flag, fallback, "a whole number of 32 bits", text -> integerOf(text.strip()));
  }

  @Override
  public ProviderEvaluation<Double> getDoubleEvaluation(
      String flag, Double fallback, EvaluationContext context) {
    return resolve(flag, fallback, "a number", text -> numberOf(text.strip()));
  }

  @Override
  public ProviderEvaluation<Value> getObjectEvaluation(
      String flag, Value fallback, EvaluationContext context) {
    return resolve(flag, fallback, "a JSON object or array", GrapevineProvider::structureOf);
  }

  /** The function returns null for a value of another type. */
  private <T> ProviderEvaluation<T> resolve(
      String flag, T fallback, String kind, Function<String, T> parse) {
    String key = prefix + flag;
    FollowedKeys copy = keys;
    if (copy == null || !copy.hasCopy()) {
      return failure(fallback, ErrorCode.PROVIDER_NOT_READY, NO_COPY);
    }
    Entry entry = copy.get(key).orElse(null);
    if (entry == null) {
      return failure(fallback, ErrorCode.FLAG_NOT_FOUND, "there is no key '" + key + "'");
    }
    String text = textOf(entry);
    try {
      T value = parse.apply(text);
      if (value == null) {
        logUnreadable(key, text, kind);
        return failure(fallback, ErrorCode.TYPE_MISMATCH, "'" + key + "' is not " + kind);
      }
      String reason = copy.isStale() ? "STALE" : "STATIC";
      return ProviderEvaluation.<T>builder().value(value).reason(reason).build();
    } catch (IllegalArgumentException wrong) {
      logUnreadable(key, text, kind);
      return failure(fallback, ErrorCode.PARSE_ERROR, "'" + key + "' is " + wrong.getMessage());
    }
  }

  /** The SDK returns the default silently, so nobody else reports such a value. */
  private void logUnreadable(String key, String text, String kind) {
    UUID pair = UUID.nameUUIDFromBytes((key + "\0" + text).getBytes(StandardCharsets.UTF_8));
    synchronized (logged) {
      if (logged.contains(pair)) return;
      if (logged.size() >= LOGGED_MAX) logged.clear();
      logged.add(pair);
    }
    String shown = HARMLESS.matcher(text.strip()).matches() ? " '" + text.strip() + "'" : "";
    String message =
        "the value%s of '%s' is not %s, so the program uses its default; "
            + "correct it with 'grapevine state put', or read it as another type";
    System.getLogger("grapevine").log(Level.WARNING, message.formatted(shown, key, kind));
  }

  private static <T> ProviderEvaluation<T> failure(T fallback, ErrorCode code, String message) {
    var result = ProviderEvaluation.<T>builder().value(fallback).reason("ERROR");
    return result.errorCode(code).errorMessage(message).build();
  }

  /** A counter reads as its number, and a set as a JSON array. */
  private static String textOf(Entry entry) {
    String text = entry.text();
    if (text != null) return text.startsWith("\uFEFF") ? text.substring(1) : text;
    if (entry.elements() == null) return String.valueOf(entry.count());
    return new Json(entry.elements()).toString();
  }

  private static Boolean booleanOf(String text) {
    return switch (text.toLowerCase(Locale.ROOT)) {
      case "true", "on", "yes", "1" -> true;
      case "false", "off", "no", "0" -> false;
      default -> null;
    };
  }

  private static Integer integerOf(String text) {
    if (!INTEGER.matcher(text).matches()) return null;
    var value = new BigInteger(text);
    return value.bitLength() < Integer.SIZE ? value.intValue() : null;
  }

  private static Double numberOf(String text) {
    if (!NUMBER.matcher(text).matches()) return null;
    double value = Double.parseDouble(text);
    return Double.isFinite(value) ? value : null;
  }

  private static Value structureOf(String text) {
    Value value = valueOf(Json.parse(text).value());
    return value.isStructure() || value.isList() ? value : null;
  }

  private static Value valueOf(Object json) {
    if (json instanceof Map<?, ?> map) {
      var fields = new LinkedHashMap<String, Value>();
      map.forEach((name, each) -> fields.put((String) name, valueOf(each)));
      return new Value(new MutableStructure(fields));
    }
    if (json instanceof List<?> list) {
      return new Value(list.stream().map(GrapevineProvider::valueOf).toList());
    }
    if (json instanceof Long whole && whole == whole.intValue()) return new Value(whole.intValue());
    if (json instanceof Number number) return new Value(number.doubleValue());
    if (json instanceof Boolean truth) return new Value(truth);
    return json == null ? new Value() : new Value((String) json);
  }

  /** Null after a refusal. The earlier copy then stays in use. */
  private FollowedKeys follow() {
    try {
      keys = client.followSavedToleratingOversize(prefix);
      return keys;
    } catch (GrapevineException.Closed closed) {
      return null;
    } catch (GrapevineException failure) {
      System.getLogger("grapevine").log(Level.WARNING, "no flags: " + failure.getMessage());
      return null;
    }
  }

  /** Null after a refusal, which the library has logged. */
  private List<String> changedFlags(FollowedKeys followed, Duration timeout) {
    try {
      var changes = followed.changes(timeout);
      return changes.stream().map(change -> change.key().substring(prefix.length())).toList();
    } catch (GrapevineException refusal) {
      return null;
    }
  }

  private void watch(FollowedKeys followed) {
    var reported = ProviderEvent.PROVIDER_READY; // The SDK reports that after initialize.
    long triedAt = System.nanoTime();
    while (true) {
      long begunAt = System.nanoTime();
      List<String> flags = followed == null ? null : changedFlags(followed, CHECK_PERIOD);
      // Closed keys return at once.
      if ((flags == null || flags.isEmpty()) && !sleepUntil(begunAt + CHECK_PERIOD.toNanos()))
        return;
      if (watcher != Thread.currentThread()) return;
      if (flags == null && System.nanoTime() - triedAt > RETRY_PERIOD.toNanos()) {
        followed = follow();
        triedAt = System.nanoTime();
      }
      ProviderEvent state = state();
      if (state != reported) emit(state, detailsOf(state));
      reported = state;
      if (flags != null && !flags.isEmpty()) {
        emitProviderConfigurationChanged(
            ProviderEventDetails.builder().flagsChanged(flags).build());
      }
    }
  }

  /** False if the thread is interrupted. */
  private static boolean sleepUntil(long nanoTime) {
    try {
      TimeUnit.NANOSECONDS.sleep(nanoTime - System.nanoTime());
      return true;
    } catch (InterruptedException interrupted) {
      return false;
    }
  }

  private ProviderEvent state() {
    FollowedKeys copy = keys;
    if (copy == null || !copy.hasCopy()) return ProviderEvent.PROVIDER_ERROR;
    return copy.isStale() ? ProviderEvent.PROVIDER_STALE : ProviderEvent.PROVIDER_READY;
  }

  private static ProviderEventDetails detailsOf(ProviderEvent state) {
    var details = ProviderEventDetails.builder();
    if (state == ProviderEvent.PROVIDER_ERROR) {
      details.message(NO_COPY).errorCode(ErrorCode.PROVIDER_NOT_READY);
    }
    return details.build();
  }
}
