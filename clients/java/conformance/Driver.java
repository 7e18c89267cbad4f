import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import grapevine.Check;
import grapevine.Client;
import grapevine.DrainResult;
import grapevine.Entry;
import grapevine.Filter;
import grapevine.FollowedKeys;
import grapevine.GrapevineException.Closed;
import grapevine.GrapevineException.NoAnswer;
import grapevine.GrapevineException.NoInstance;
import grapevine.GrapevineException.NotPublished;
import grapevine.GrapevineException.NotSent;
import grapevine.GrapevineException.Refused;
import grapevine.GrapevineException.Unavailable;
import grapevine.Health;
import grapevine.Instance;
import grapevine.Item;
import grapevine.Json;
import grapevine.Lookup;
import grapevine.Options;
import grapevine.Publisher;
import grapevine.Query;
import grapevine.Registration;
import grapevine.Service;
import grapevine.Subscription;
import grapevine.WorkOptions;
import grapevine.Worker;
import grapevine.testing.Group;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Obeys the lines of the conformance suite. */
public final class Driver {
  private static final Duration LONG = Duration.ofHours(1);
  private final Map<String, AutoCloseable> parts = new HashMap<>();
  private final Map<String, JobNotes> notesByGroup = new HashMap<>();
  private Client client;
  private Group group;
  private Json line;

  public static void main(String[] arguments) throws Exception {
    var driver = new Driver();
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    var output = new PrintStream(System.out, true, UTF_8);
    for (String text; (text = input.readLine()) != null; ) {
      driver.line = Json.parse(text);
      if (driver.line.text("do").equals("end")) {
        end(driver.line.text("how"));
        return;
      }
      output.println(new Json(driver.answer()));
    }
  }

  private static void end(String how) throws Exception {
    if (how.equals("throw")) throw new IllegalStateException("asked to fail");
    if (how.equals("exit")) System.exit(1);
    if (!how.equals("signal")) return;
    new ProcessBuilder("sh", "-c", "kill " + ProcessHandle.current().pid()).start();
    Thread.sleep(LONG.toMillis());
  }

  private Object answer() throws Exception {
    try {
      return obey();
    } catch (NotPublished failed) {
      return failed.failures().stream()
          .map(it -> it.first() + "-" + it.last() + " " + errorOf(it.cause()))
          .toList();
    } catch (RuntimeException error) {
      return errorOf(error);
    }
  }

  private static String errorOf(RuntimeException error) {
    try {
      throw error;
    } catch (CompletionException wrapped) {
      return errorOf((RuntimeException) wrapped.getCause());
    } catch (Refused refused) {
      return ("error: refused " + refused.status + " " + refused.field).strip();
    } catch (Unavailable failure) {
      System.err.println(failure);
      return failure.wasSent ? "error: unknown outcome" : "error: unavailable";
    } catch (Closed closed) {
      return "error: closed";
    } catch (IllegalArgumentException wrong) {
      wrong.printStackTrace();
      return "error: invalid";
    }
  }

  private Object obey() throws Exception {
    String name = line.text("part");
    switch (line.text("do")) {
      case "connect" -> client = new Client(options());
      case "disconnect" -> Optional.ofNullable(client).ifPresent(Client::close);
      case "ready" -> client.ready();
      case "group_start" -> {
        group = new Group(number("size"));
        client = group.client(0);
        return group.state(0).toString();
      }
      case "group_kill" -> group.kill(number("index"));
      case "group_close" -> group.close();
      case "spawn" -> {
        return new ProcessBuilder(texts("command")).start().pid();
      }
      case "set_record" -> client.setRecord(line.text("key"), line.text("value"));
      case "delete_record" -> client.deleteRecord(line.text("key"));
      case "delete" -> client.delete(line.text("key"));
      case "subscribe" -> parts.put(name, client.subscribe(filter()));
      case "register" -> parts.put(name, client.register(service()));
      case "lookup" -> parts.put(name, client.lookup(line.text("name"), texts("tags")));
      case "follow" -> {
        String prefix = line.text("prefix");
        parts.put(name, line.is("saved") ? client.followSaved(prefix) : client.follow(prefix));
      }
      case "serve" -> parts.put(name, client.serve(line.text("name"), Driver::echo));
      case "work" -> parts.put(name, work());
      case "declare" -> {
        if (line.is("from_now")) client.declareFromNow(line.text("topic"), line.text("group"));
        else client.declare(line.text("topic"), line.text("group"));
      }
      case "jobs" -> {
        return jobNotes().report();
      }
      case "publisher" -> parts.put(name, client.publisher());
      case "send" -> ((Publisher) parts.get(name)).publish(line.text("topic"), payload());
      case "send_numbers" ->
          numbers()
              .forEach(each -> ((Publisher) parts.get(name)).publish(line.text("topic"), each));
      case "flush" -> {
        ((Publisher) parts.get(name)).flush();
        return List.of();
      }
      case "close" -> parts.get(name).close();
      case "report" -> ((Registration) parts.get(name)).report(health(), line.text("output"));
      case "failed" -> {
        var lookup = (Lookup) parts.get(name);
        lookup.instances().stream()
            .filter(each -> each.id().equals(line.text("id")))
            .forEach(lookup::failed);
      }
      case "drain" -> ((Registration) parts.get(name)).drain(duration("wait_ms"));
      default -> {
        return name.isEmpty() ? request() : onPart(parts.get(name));
      }
    }
    return null;
  }

  private Worker work() {
    var options = new WorkOptions();
    if (number("concurrency") != 0) options.concurrency(number("concurrency"));
    if (number("timeout_ms") != 0) options.timeout(duration("timeout_ms"));
    JobNotes notes = jobNotes();
    Path gates = Path.of(line.text("gates"));
    if (line.text("returns").equals("future")) {
      return client.workAsync(
          line.text("topic"), line.text("group"), job -> notes.start(job, gates), options);
    }
    return client.work(
        line.text("topic"), line.text("group"), job -> notes.run(job, gates), options);
  }

  private JobNotes jobNotes() {
    return notesByGroup.computeIfAbsent(line.text("group"), absent -> new JobNotes());
  }

  private Object request() {
    String key = line.text("key");
    byte[] payload = payload();
    return switch (line.text("do")) {
      case "request" ->
          client.request(line.text("method"), line.text("path"), line.get("body").value());
      case "publish" -> client.publish(line.text("topic"), payload, texts("after"));
      case "publish_numbers" -> {
        var ids = numbers().map(each -> client.publishAsync(line.text("topic"), each)).toList();
        yield ids.stream().map(CompletableFuture::join).distinct().count();
      }
      case "members" -> distinct(client.members().stream().map(m -> m.name() + " " + m.status()));
      case "record" -> client.record(line.text("member"));
      case "get" -> describe(client.get(key));
      case "put" -> describe(client.put(key, payload, duration("ttl_ms")));
      case "add" -> describe(client.add(key, number("amount")));
      case "change_set" ->
          describe(client.changeSet(key, List.of(texts("add")), List.of(texts("remove"))));
      case "lookup_each" ->
          Stream.generate(() -> client.lookup(line.text("name")).pick())
              .limit(number("count"))
              .filter(Optional::isPresent)
              .count();
      case "entries" -> client.entries(line.text("prefix")).size();
      case "list" -> inOrder(client.entries(line.text("prefix")));
      case "set_size" -> client.changeSet(key, List.of(texts("add")), List.of()).count();
      case "ask" -> {
        var result = client.ask(line.text("name"), payload, duration("timeout_ms"), texts("where"));
        var missing = result.missing().keySet().stream().map(name -> name + " is missing");
        yield distinct(Stream.concat(result.answers().stream(), missing));
      }
      default -> throw new IllegalStateException(line.text("do"));
    };
  }

  private Object onPart(AutoCloseable part) {
    return switch (line.text("do")) {
      case "next" -> describe(((Subscription) part).stream().findFirst());
      case "tally" -> tally((Subscription) part, number("first"), number("last"), number("size"));
      case "missed_cause" -> ((Subscription) part).missedCause();
      case "is_connected" -> ((Subscription) part).isConnected();
      case "cursor" -> ((Subscription) part).cursor();
      case "wait_for_drain" -> ((Registration) part).awaitDrain();
      case "drain_readers" -> drainReaders((Registration) part);
      case "endpoints" -> distinct(((Lookup) part).instances().stream().map(Driver::endpoint));
      case "wait" -> ((Lookup) part).await(number("count"), LONG);
      case "instances" -> distinct(((Lookup) part).instances().stream());
      case "random" -> distinct(Stream.generate(((Lookup) part)::random).limit(500));
      case "nearest" -> distinct(Stream.generate(((Lookup) part)::nearest).limit(500));
      case "pick" -> distinct(Stream.generate(((Lookup) part)::pick).limit(500));
      case "text" -> ((FollowedKeys) part).text(line.text("key"), "none");
      case "has_copy" -> ((FollowedKeys) part).hasCopy();
      case "copy" -> inOrder(((FollowedKeys) part).entries());
      case "changes" -> inOrder(((FollowedKeys) part).changes(LONG));
      case "is_stale" ->
          part instanceof FollowedKeys keys ? keys.isStale() : ((Lookup) part).isStale();
      case "call" -> {
        for (int count = 1; count < number("count"); count++) call((Lookup) part);
        yield call((Lookup) part);
      }
      case "owners" ->
          Stream.iterate(0, key -> key + 1)
              .limit(number("count"))
              .map(key -> ((Lookup) part).owner("\u00e9" + key).orElseThrow().id())
              .toList();
      default -> throw new IllegalStateException(line.text("do"));
    };
  }

  private Object call(Lookup lookup) {
    var tried = new ArrayList<Instance>();
    String[] outcomes = texts("outcomes");
    Lookup.Attempt<String, IOException> attempt =
        instance -> {
          tried.add(instance);
          return switch (outcomes[Math.min(tried.size(), outcomes.length) - 1]) {
            case "ok" -> "ok";
            case "not_sent" -> throw new NotSent(new IOException("not_sent"));
            case "no_answer" -> throw new NoAnswer(new IOException("no_answer"));
            default -> throw new IOException("other");
          };
        };
    var repeat = line.is("is_idempotent") ? Lookup.Repeat.IDEMPOTENT : Lookup.Repeat.UNSENT;
    String result;
    try {
      result =
          number("timeout_ms") == 0
              ? lookup.call(repeat, attempt)
              : lookup.call(repeat, duration("timeout_ms"), attempt);
    } catch (NotSent | NoAnswer failure) {
      result = failure.getCause().getMessage();
    } catch (IOException failure) {
      result = failure.getMessage();
    } catch (NoInstance failure) {
      result = "error: no instance";
    } catch (Unavailable failure) {
      result = "error: unavailable";
    }
    return Map.of(
        "result", result, "attempts", tried.size(), "instances", distinct(tried.stream()).size());
  }

  private Object drainReaders(Registration registration) {
    DrainResult result =
        number("timeout_ms") == 0
            ? registration.drain()
            : registration.drainReaders(duration("timeout_ms"));
    var readers =
        result.readers().stream()
            .map(r -> r.host() + " " + r.kind() + " " + r.count() + " " + r.state());
    var behind = result.behind().stream().map(DrainResult.Reader::host);
    return Map.of(
        "is_confirmed",
        result.isConfirmed(),
        "readers",
        distinct(readers),
        "behind",
        distinct(behind));
  }

  /** The scenarios write a zone id as RFC 6874 does, and java.net.URI does not. */
  private static String endpoint(Instance one) {
    return one.id() + " " + one.endpoint() + " " + one.url().toString().replace("%", "%25");
  }

  private static List<String> tally(Subscription subscription, long next, long last, int size) {
    var kinds = new ArrayList<String>();
    while (next <= last) {
      Item item = subscription.next(LONG).orElseThrow();
      String number = Long.toString(next);
      String expected = "0".repeat(size - number.length()).concat(number);
      String kind = "missed";
      if (item instanceof Item.Event event && event.text().equals(expected)) {
        kind = "event";
        next++;
      } else if (item instanceof Item.Gap gap && gap.first() == next) {
        kind = "gap";
        next = gap.last() + 1;
      } else if (!(item instanceof Item.Missed)) {
        kinds.add("wrong at " + next);
        break;
      }
      if (kinds.isEmpty() || !kinds.get(kinds.size() - 1).equals(kind)) kinds.add(kind);
    }
    return kinds;
  }

  private static byte[] echo(Query query) {
    if (query.text().equals("fail")) throw new IllegalStateException("asked to fail");
    return (query.sender() + " asks " + describe(query.payload())).getBytes(ISO_8859_1);
  }

  private static List<String> distinct(Stream<?> values) {
    return values.map(Driver::describe).distinct().sorted().toList();
  }

  private static List<String> inOrder(List<?> values) {
    return values.stream().map(Driver::describe).toList();
  }

  private static String describe(Object value) {
    if (value instanceof Optional<?> v) return describe(v.orElse(null));
    if (value instanceof byte[] v) return new String(v, ISO_8859_1);
    if (value instanceof Item.Event v) return "event " + v.topic() + " " + describe(v.payload());
    if (value instanceof Item.Gap v) return "gap " + v.first() + " " + v.last();
    if (value instanceof Item.Missed v) return "missed " + v.reason();
    if (value instanceof Item.MemberChange v) return "member " + v.kind() + " " + v.member().name();
    if (value instanceof Item.RecordChange v) {
      return "record " + String.join(",", distinct(v.changes().entrySet().stream()));
    }
    if (value instanceof Map.Entry<?, ?> v) return v.getKey() + "=" + describe(v.getValue());
    if (value instanceof Item.KeyChange v) return "key " + v.key() + " " + describe(v.entry());
    if (value instanceof Item.ServiceChange v) {
      return "service " + v.kind() + " " + describe(v.instance());
    }
    if (value instanceof Instance v) return v.id() + "@" + v.host() + ":" + v.port();
    if (value instanceof Query.Answer v) return v.member() + ": " + describe(v.payload());
    if (value instanceof Entry v && v.type().equals("set")) return String.join(",", v.elements());
    if (value instanceof Entry v) return describe(v.type().equals("value") ? v.value() : v.count());
    return value == null ? "none" : value.toString();
  }

  private Options options() {
    var options = new Options().url(line.text("url")).overlay(line.text("overlay"));
    options.token(line.text("token")).tokenFile(Path.of(line.text("token_file")));
    options.state(Path.of(line.text("state"))).ca(Path.of(line.text("ca")));
    return number("timeout_ms") == 0 ? options : options.timeout(duration("timeout_ms"));
  }

  private Filter filter() {
    var filter = new Filter();
    if (line.get("topics").value() != null) filter.topics(texts("topics"));
    if (line.get("keys").value() != null) filter.keys(texts("keys"));
    if (line.get("services").value() != null) filter.services(texts("services"));
    if (line.is("members")) filter.members();
    if (line.is("records")) filter.records();
    if (line.is("from_oldest")) filter.fromOldest();
    return filter.cursor(line.text("cursor"));
  }

  private Service service() {
    record More(Map<String, String> metadata, Integer weight, String status) {}
    More more = line.as(More.class);
    var service = new Service(line.text("name")).id(line.text("id")).port(number("port"));
    if (more.metadata != null) service.metadata(more.metadata);
    if (more.weight != null) service.weight(more.weight);
    if (number("needs") != 0) service.needs(number("needs"));
    if (!line.text("policy").isEmpty()) service.policy(line.text("policy"));
    if (line.is("external")) service.external().address(line.text("address"));
    if (more.status != null) service.status(health());
    service.checks(line.each("checks").map(Driver::check).toArray(Check[]::new));
    return service.tags(texts("tags"));
  }

  private static Check check(Json given) {
    record More(
        Map<String, String> headers,
        Integer rise,
        Integer fall,
        Long intervalMs,
        Long timeoutMs,
        Long removeAfterMs,
        String name,
        String method) {}
    More more = given.as(More.class);
    String target = given.text("target");
    Check check =
        switch (given.text("type")) {
          case "http" -> Check.http(target);
          case "tcp" -> target.isEmpty() ? Check.tcp() : Check.tcp(target);
          case "ttl" -> Check.ttl(Duration.ofMillis(given.number("ttl_ms")));
          default -> Check.process();
        };
    if (more.name != null) check.name(more.name);
    if (more.method != null) check.method(more.method);
    if (more.headers != null) check.headers(more.headers);
    if (given.is("insecure")) check.insecure();
    if (more.rise != null) check.rise(more.rise);
    if (more.fall != null) check.fall(more.fall);
    if (more.intervalMs != null) check.interval(Duration.ofMillis(more.intervalMs));
    if (more.timeoutMs != null) check.timeout(Duration.ofMillis(more.timeoutMs));
    if (more.removeAfterMs != null) check.removeAfter(Duration.ofMillis(more.removeAfterMs));
    return check;
  }

  private byte[] payload() {
    return line.text("payload").repeat(Math.max(1, number("repeat"))).getBytes(ISO_8859_1);
  }

  private Stream<byte[]> numbers() {
    return IntStream.rangeClosed(number("first"), number("last"))
        .mapToObj(Integer::toString)
        .map(each -> "0".repeat(number("size") - each.length()).concat(each).getBytes(UTF_8));
  }

  private Health health() {
    return Health.valueOf(line.text("status").toUpperCase(Locale.ROOT));
  }

  private int number(String key) {
    return (int) line.number(key);
  }

  private Duration duration(String key) {
    return Duration.ofMillis(line.number(key));
  }

  private String[] texts(String key) {
    return line.each(key).map(Json::text).toArray(String[]::new);
  }
}
