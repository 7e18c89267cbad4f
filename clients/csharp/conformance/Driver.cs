// Obeys the lines of the conformance suite.
using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Grapevine;
using Grapevine.Testing;

internal static class Driver {
  private static readonly Encoding Latin = Encoding.GetEncoding("iso-8859-1");
  private static readonly Dictionary<string, IDisposable> Parts =
    new Dictionary<string, IDisposable>();
  private static GrapevineClient client;
  private static TestGroup group;

  private static void Main() {
    Console.InputEncoding = Console.OutputEncoding = new UTF8Encoding(false);
    for (string line; (line = Console.ReadLine()) != null;) {
      var given = Json.Parse(line);
      if (given["do"].Text != "end") Console.WriteLine(Json.Write(Answer(given)));
      else if (given["how"].Text == "throw") throw new InvalidOperationException("asked to fail");
      else if (given["how"].Text == "exit") Environment.Exit(1);
      else if (given["how"].Text == "signal") Interrupt();
      else return;
    }
  }

  // With the handlers of the README.
  private static void Interrupt() {
#if NET
    Console.CancelKeyPress += (sender, press) => Environment.Exit(0);
#else
    var signal = new Mono.Unix.UnixSignal(Mono.Unix.Native.Signum.SIGINT);
#endif
    var kill = new ProcessStartInfo("sh", "-c \"kill -INT $PPID\"") { UseShellExecute = false };
    Process.Start(kill).WaitForExit();
#if NET
    Thread.Sleep(Timeout.Infinite);
#else
    // WaitOne would miss the signal, because it has arrived before the call.
    while (!signal.IsSet) Thread.Sleep(100);
    Environment.Exit(0);
#endif
  }

  private static object Answer(Json given) {
    try {
      return (given["part"].IsNull ? OnClient(given) : OnPart(given)).GetAwaiter().GetResult();
    }
    catch (NotPublishedException error) {
      return error.Failures.Select(it => $"{it.First}-{it.Last} {ErrorOf(it.Cause)}");
    }
    catch (Exception error) { return ErrorOf(error); }
  }

  private static string ErrorOf(Exception error) {
    if (error is RefusedException no) return $"error: refused {no.Status} {no.Field}".Trim();
    if (error is ObjectDisposedException) return "error: closed";
    Console.Error.WriteLine(error.Message);
    if (error is UnavailableException away)
      return away.WasSent ? "error: unknown outcome" : "error: unavailable";
    if (error is ArgumentException) return "error: invalid";
    throw new InvalidOperationException("an unexpected error", error);
  }

  private static async Task<object> OnClient(Json given) {
    var key = given["key"].Text;
    switch (given["do"].Text) {
      case "connect": client = new GrapevineClient(OptionsOf(given)); break;
      case "disconnect": client?.Dispose(); break;
      case "ready": await client.ReadyAsync(); break;
      case "group_start":
        group = new TestGroup((int)given["size"].Number);
        client = group.Client();
        return group.States[0];
      case "group_kill": group.Kill((int)given["index"].Number); break;
      case "group_close": group.Dispose(); break;
      case "spawn":
        var words = Texts(given["command"]);
        var rest = string.Join(" ", words.Skip(1).Select(word => $"\"{word}\""));
        return Process.Start(new ProcessStartInfo(words[0], rest) { UseShellExecute = false }).Id;
      case "request":
        var body = given["body"].IsNull ? null : given["body"];
        return await client.RequestAsync(given["method"].Text, given["path"].Text, body);
      case "publish":
        return await client.PublishAsync(given["topic"].Text, Bytes(given), Texts(given["after"]));
      case "publish_numbers":
        var calls = Numbers(given).Select(each => client.PublishAsync(given["topic"].Text, each));
        return (await Task.WhenAll(calls)).Distinct().Count();
      case "members":
        return Sorted((await client.GetMembersAsync()).Select(it => $"{it.Name} {it.Status}"));
      case "record": return await client.GetRecordAsync(given["member"].Text);
      case "set_record": await client.SetRecordAsync(key, given["value"].Text); break;
      case "delete_record": await client.DeleteRecordAsync(key); break;
      case "get": return Describe(await client.GetAsync(key));
      case "put": return Describe(await client.PutAsync(key, Bytes(given), Time(given["ttl_ms"])));
      case "add": return Describe(await client.AddAsync(key, given["amount"].Number));
      case "change_set":
        var set = await client.ChangeSetAsync(key, Texts(given["add"]), Texts(given["remove"]));
        return Describe(set);
      case "delete": await client.DeleteAsync(key); break;
      case "entries": return (await client.GetEntriesAsync(given["prefix"].Text)).Count;
      case "list": return (await client.GetEntriesAsync(given["prefix"].Text)).Select(Describe);
      case "set_size": return (await client.ChangeSetAsync(key, Texts(given["add"]))).ElementCount;
      case "lookup_each":
        var found = 0;
        for (var left = given["count"].Number; left > 0; left--)
          found += (await client.LookupAsync(given["name"].Text)).Pick() == null ? 0 : 1;
        return found;
      case "ask":
        var result = await client.AskAsync(
          given["name"].Text, Bytes(given), Texts(given["where"]), Time(given["timeout_ms"]));
        return Sorted(result.Answers.Select(it => $"{it.Sender}: {Latin.GetString(it.Payload)}")
          .Concat(result.Missing.Select(it => $"{it.Key} is missing")));
      default: throw new NotSupportedException(given.ToString());
    }
    return null;
  }

  private static async Task<object> OnPart(Json given) {
    string id = given["part"].Text, name = given["name"].Text;
    var part = Parts.ContainsKey(id) ? Parts[id] : null;
    var items = part as Subscription;
    var instance = part as Registration;
    var lookup = part as Lookup;
    var publisher = part as Publisher;
    var keys = part as FollowedKeys;
    var count = (int)given["count"].Number;
    switch (given["do"].Text) {
      case "subscribe": part = await client.SubscribeAsync(FilterOf(given)); break;
      case "register": part = await client.RegisterAsync(ServiceOf(given)); break;
      case "lookup": part = await client.LookupAsync(name, Texts(given["tags"])); break;
      case "serve": part = await client.ServeAsync(name, Echo); break;
      case "follow": part = await client.FollowAsync(given["prefix"].Text); break;
      case "text": return keys.Text(given["key"].Text, "none");
      case "copy": return keys.Entries.Select(Describe);
      case "changes": return (await keys.ChangesAsync()).Select(Describe);
      case "publisher": part = client.CreatePublisher(); break;
      case "send": await publisher.PublishAsync(given["topic"].Text, Bytes(given)); break;
      case "send_numbers":
        var topic = given["topic"].Text;
        foreach (var each in Numbers(given)) await publisher.PublishAsync(topic, each);
        break;
      case "flush": await publisher.FlushAsync(); return Array.Empty<string>();
      case "close": part.Dispose(); break;
      case "next": return Describe(await items.ReadAsync());
      case "tally": return await Tally(items, given);
      case "cursor": return items.Cursor;
      case "report":
        await instance.ReportAsync(HealthOf(given["status"]), given["output"].Text);
        break;
      case "wait_for_drain": await instance.WaitForDrainAsync(); break;
      case "drain": await instance.DrainForAsync(Time(given["wait_ms"]).Value); break;
      case "drain_readers":
        var result = await instance.DrainAsync(Time(given["timeout_ms"]));
        var readers = Sorted(result.Readers.Select(Describe));
        var behind = Sorted(result.Behind.Select(it => it.Host).Distinct());
        return new { is_confirmed = result.IsConfirmed, readers, behind };
      case "wait": await lookup.WaitAsync(count); break;
      case "instances": return Sorted(lookup.Instances.Select(Describe));
      case "random": return Picks(lookup.Random);
      case "nearest": return Picks(lookup.Nearest);
      case "pick": return Picks(lookup.Pick);
      case "is_stale": return keys?.IsStale ?? lookup.IsStale;
      case "failed": lookup.Failed(lookup.Instances.First(it => it.Id == given["id"].Text)); break;
      case "call":
        for (; count > 1; count--) await Call(lookup, given);
        return await Call(lookup, given);
      case "endpoints":
        return Sorted(lookup.Instances.Select(it => $"{it.Id} {it.Endpoint} {it.Url}"));
      case "owners": return Enumerable.Range(0, count).Select(key => lookup.Owner($"é{key}").Id);
      default: throw new NotSupportedException(given.ToString());
    }
    Parts[id] = part;
    return null;
  }

  private static async Task<object> Call(Lookup lookup, Json given) {
    List<string> outcomes = Texts(given["outcomes"]), tried = new List<string>();
    string result;
    try {
      result = await lookup.CallAsync((instance, token) => {
        var outcome = outcomes[Math.Min(tried.Count, outcomes.Count - 1)];
        tried.Add(Describe(instance));
        if (outcome == "not_sent") throw new NotSentException();
        if (outcome == "no_answer") throw new NoAnswerException();
        if (outcome == "other") throw new FormatException();
        return Task.FromResult(outcome);
      }, given["is_idempotent"].IsTrue, Time(given["timeout_ms"]));
    }
    catch (NotSentException) { result = "not_sent"; }
    catch (NoAnswerException) { result = "no_answer"; }
    catch (FormatException) { result = "other"; }
    catch (NoInstanceException) { result = "error: no instance"; }
    catch (UnavailableException) { result = "error: unavailable"; }
    return new { result, attempts = tried.Count, instances = tried.Distinct().Count() };
  }

  private static Task<byte[]> Echo(Message query, CancellationToken token) {
    if (query.Text == "fail") throw new InvalidOperationException("asked to fail");
    return Task.FromResult(Latin.GetBytes($"{query.Sender} asks {Latin.GetString(query.Payload)}"));
  }

  private static async Task<List<string>> Tally(Subscription items, Json given) {
    var kinds = new List<string>();
    for (var next = given["first"].Number; next <= given["last"].Number;) {
      var item = await items.ReadAsync();
      var wanted = $"{next}".PadLeft((int)given["size"].Number, '0');
      if ((item as PublishedEvent)?.Text == wanted) next++;
      else if ((item as Gap)?.First == next) next = ((Gap)item).Last + 1;
      else if (!(item is Missed)) return kinds.Append($"wrong at {next}").ToList();
      var kind = item is Gap ? "gap" : item is Missed ? "missed" : "event";
      if (kinds.LastOrDefault() != kind) kinds.Add(kind);
    }
    return kinds;
  }

  private static IEnumerable<string> Numbers(Json given) {
    var size = (int)given["size"].Number;
    for (long next = given["first"].Number, last = given["last"].Number; next <= last; next++)
      yield return $"{next}".PadLeft(size, '0');
  }

  private static string Describe(Value value) {
    if (value is PublishedEvent news) return $"event {news.Topic} {Latin.GetString(news.Payload)}";
    if (value is Gap gap) return $"gap {gap.First} {gap.Last}";
    if (value is Missed missed) return $"missed {missed.Reason}";
    if (value is MemberChange member) return $"member {member.Kind} {member.Member.Name}";
    if (value is RecordChange record) {
      var changes = record.Changes.Select(it => it.Key + "=" + (it.Value ?? "none"));
      return "record " + string.Join(",", Sorted(changes));
    }
    if (value is KeyChange key) return $"key {key.Key} {Describe(key.Entry)}";
    if (value is ServiceChange change) return $"service {change.Kind} {Describe(change.Instance)}";
    if (value is Instance instance) return $"{instance.Id}@{instance.Host}:{instance.Port}";
    if (value is Reader who) return $"{who.Host} {who.Kind} {who.Count} {who.State}";
    var entry = value as Entry;
    return entry == null ? "none" : entry.Type == "set" ? string.Join(",", entry.Elements)
      : entry.Type == "counter" ? $"{entry.Count}" : Latin.GetString(entry.Value);
  }

  private static ClientOptions OptionsOf(Json given) => new ClientOptions {
    Url = given["url"].Text,
    State = given["state"].Text,
    Token = given["token"].Text,
    TokenFile = given["token_file"].Text,
    Overlay = given["overlay"].Text,
    CaFile = given["ca"].Text,
    Timeout = Time(given["timeout_ms"]) ?? new ClientOptions().Timeout,
  };

  private static Filter FilterOf(Json given) {
    var filter = new Filter {
      Members = given["members"].IsTrue,
      Records = given["records"].IsTrue,
      FromOldest = given["from_oldest"].IsTrue,
      Cursor = given["cursor"].Text,
    };
    if (!given["topics"].IsNull) filter.Topics = Texts(given["topics"]);
    if (!given["keys"].IsNull) filter.Keys = Texts(given["keys"]);
    if (!given["services"].IsNull) filter.Services = Texts(given["services"]);
    return filter;
  }

  private static Service ServiceOf(Json given) => new Service {
    Name = given["name"].Text,
    Id = given["id"].Text,
    Address = given["address"].Text,
    Port = Number(given["port"]),
    Weight = Number(given["weight"]),
    Needs = Number(given["needs"]),
    Policy = given["policy"].Text,
    External = Flag(given["external"]),
    Status = HealthOf(given["status"]),
    Tags = Texts(given["tags"]),
    Metadata = Map(given["metadata"]),
    Checks = given["checks"].Items.Select(CheckOf).ToList(),
  };

  private static Check CheckOf(Json given) => new Check {
    Type = given["type"].Text,
    Target = given["target"].Text,
    Name = given["name"].Text,
    Method = given["method"].Text,
    Headers = Map(given["headers"]),
    Insecure = Flag(given["insecure"]),
    Rise = Number(given["rise"]),
    Fall = Number(given["fall"]),
    Interval = Time(given["interval_ms"]),
    Timeout = Time(given["timeout_ms"]),
    Ttl = Time(given["ttl_ms"]),
    RemoveAfter = Time(given["remove_after_ms"]),
  };

  // An unknown name becomes a value that the enum lacks.
  private static Health HealthOf(Json name) =>
    (Health)Array.IndexOf("passing warning critical".Split(' '), name.Text ?? "passing");
  private static int? Number(Json value) => value.IsNull ? (int?)null : (int)value.Number;
  private static bool? Flag(Json value) => value.IsNull ? (bool?)null : value.IsTrue;
  private static TimeSpan? Time(Json ms) =>
    ms.IsNull ? (TimeSpan?)null : TimeSpan.FromMilliseconds(ms.Number);
  private static List<string> Texts(Json list) => list.Items.Select(it => it.Text).ToList();
  private static Dictionary<string, string> Map(Json map) =>
    map.IsNull ? null : map.Fields.ToDictionary(it => it.Key, it => it.Value.Text);
  private static byte[] Bytes(Json given) => Latin.GetBytes(
    string.Concat(Enumerable.Repeat(given["payload"].Text, Number(given["repeat"]) ?? 1)));
  private static List<string> Sorted(IEnumerable<string> texts) =>
    texts.OrderBy(text => text, StringComparer.Ordinal).ToList();
  private static List<string> Picks(Func<Instance> pick) =>
    Sorted(Enumerable.Range(0, 500).Select(_ => Describe(pick())).Distinct());
}
