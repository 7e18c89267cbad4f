// What the scenarios cannot ask of every language: callbacks, cancellation, contexts and TLS.
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Grapevine;
using Grapevine.Testing;

internal static partial class LibraryTest {
  private const int DeadlineMs = 40000;
  private static TestGroup group;

  private static void Main(string[] arguments) {
    Func<GrapevineClient, Task>[] tests = {
      CancellingAReadLosesNoItem, AHandlerOfItemsCanThrowAndDispose, ABlockedHandlerDelaysNothing,
      AHandlerOfFailuresCanDispose, The65thQueryIsRefused, BlockingOnATaskDoesNotNeedItsContext,
      DisposeEndsARequestWithoutAnAnswer, DisposeLeavesNoSocket, ACauseMakesACrash,
      WrongInputIsRefused, TlsNeedsAuthorityNameAndPurpose, ValuesBecomeValidJson,
      ALargeBodyGetsItsRefusal, CancellationEndsEveryCallToAStoppedDaemon,
      ClosingALookupTwiceKeepsItsEqual, ADroppedLookupIsCollected, ATimeoutEndsACallsFunction,
      OffSavesNothing, ADamagedFileIsNoList, AFileHasAtMost16MiB, ARefusalDeletesTheFile,
      AGetIsNotRepeatedAfter504, ValuesMustMatchTheirLengths, AnEntryOwnsItsValueAndHasItsJson,
      ChangesOmitAKeyThatCameAndWent,
      EachPublishHasItsOwnOutcome, AnEventOfABatchHasItsJson, The257thPublisherIsRefused,
      TheLastRangeCoversFailuresAboveTheLimit, EventsWaitBehindAFullBuffer,
      WaitingPublishesEndAtTheirDeadlines, The65537thWaitingPublishIsRefused,
    };
#if NET
    if (arguments is not ["--standard"]) tests = [.. tests, .. HandlerTests()];
#endif
    using (group = new TestGroup()) {
      foreach (var test in tests) {
        using (var client = group.Client())
          Expect(Task.Run(() => test(client)).Wait(DeadlineMs), test.Method.Name + " ends");
      }
    }
  }

  private static async Task ValuesMustMatchTheirLengths(GrapevineClient unused) {
    foreach (var rest in new[] { "2}\na\n", "2}\na", "2}\nabc", "-1}\n", "null}\n", "0}" }) {
      using (var daemon = new MockDaemon("off"))
      using (var client = daemon.Client()) {
        daemon.NextBody = "{\"type\":\"value\",\"value_bytes\":" + rest;
        var entry = client.GetAsync("key");
        if (rest != "2}\na\n") await Throws<UnavailableException>(() => entry);
        else Expect(Encoding.UTF8.GetString((await entry).Value) == "a\n", "the value is whole");
      }
    }
  }

  private static async Task AnEntryOwnsItsValueAndHasItsJson(GrapevineClient client) {
    Func<Json, string> textOf = data => string.Join(",", data.Fields.OrderBy(each => each.Key));
    foreach (var filler in new byte[] { 0x61, 0xff }) {
      var value = new[] { filler };
      var written = await client.PutAsync("json", value);
      value[0] = written.Value[0] = 0;
      var plain = textOf(await client.RequestAsync("GET", "state/json"));
      var listed = (await client.GetEntriesAsync("json")).Single();
      foreach (var entry in new[] { written, await client.GetAsync("json"), listed })
        Expect(entry.Value[0] == filler && textOf(entry.Data) == plain, $"{entry.Data} is whole");
    }
  }

  private static async Task ChangesOmitAKeyThatCameAndWent(GrapevineClient client) {
    await client.PutAsync("net/old", new byte[1]);
    var keys = await client.FollowAsync("net/");
    Expect((await keys.ChangesAsync()).Count == 1, "at first all keys differ");
    foreach (var key in new[] { "net/brief", "net/old" }) {
      await client.PutAsync(key, new byte[2]);
      await client.DeleteAsync(key);
    }
    await Eventually(() => keys.Entries.Count == 0);
    var change = (await keys.ChangesAsync()).Single();
    Expect(change.Key == "net/old" && change.Entry == null, "only the old key has gone");
  }

  private static async Task CancellingAReadLosesNoItem(GrapevineClient client) {
    var items = await client.SubscribeAsync(new Filter { Topics = { "cancel" } });
    using (var soon = new CancellationTokenSource(20))
      await Throws<OperationCanceledException>(() => items.ReadAsync(soon.Token));
    await client.PublishAsync("cancel", new byte[] { 0xff });
    Expect(((PublishedEvent)await items.ReadAsync()).Text == "\ufffd", "the event arrives");
  }

  private static async Task AHandlerOfItemsCanThrowAndDispose(GrapevineClient client) {
    var items = await client.SubscribeAsync(new Filter { Topics = { "run" } });
    items.Received += (sender, item) => {
      if (((PublishedEvent)item).Text == "throw") throw new FormatException();
      client.Dispose();
    };
    await client.PublishAsync("run", "throw");
    await client.PublishAsync("run", "dispose");
    await Throws<FormatException>(() => items.RunAsync());
    await items.RunAsync();
  }

  private static async Task ABlockedHandlerDelaysNothing(GrapevineClient client) {
    var lookup = await client.LookupAsync("blocked");
    var gate = new TaskCompletionSource<bool>();
    var seen = 0;
    lookup.Changed += (sender, instances) => { gate.Task.Wait(); seen = instances.Count; };
    for (var port = 1; port <= 3; port++)
      await client.RegisterAsync(new Service { Name = "blocked", Port = port });
    await lookup.WaitAsync(3);
    gate.SetResult(true);
    await Eventually(() => seen == 3);
  }

  private static async Task AHandlerOfFailuresCanDispose(GrapevineClient client) {
    var away = new GrapevineClient(new ClientOptions { State = group.States[0] + "/none" });
    away.Failed += (sender, error) => away.Dispose();
    await Throws<ObjectDisposedException>(() => away.ReadyAsync());
  }

  private static async Task The65thQueryIsRefused(GrapevineClient client) {
    var failures = new ConcurrentQueue<Exception>();
    client.Failed += (sender, error) => failures.Enqueue(error);
    var gate = new TaskCompletionSource<byte[]>();
    var running = 0;
    await client.ServeAsync("slow", (query, token) => {
      Interlocked.Increment(ref running);
      return gate.Task;
    });
    while (failures.IsEmpty) await client.AskAsync("slow", null, null, TimeSpan.FromSeconds(0.01));
    await Eventually(() => running == 64);
    Expect(failures.First().Message.Contains("64 queries"), "the limit is named");
  }

  private static Task BlockingOnATaskDoesNotNeedItsContext(GrapevineClient client) {
    SynchronizationContext.SetSynchronizationContext(new BusyContext());
    var items = client.SubscribeAsync(new Filter { Topics = { "context" } }).Result;
    var reading = items.ReadAsync();
    client.PublishAsync("context", "").Wait();
    reading.Wait();
    client.GetAsync("none").Wait();
    client.GetEntriesAsync().Wait();
    client.LookupAsync("context").Wait();
    var instance = client.RegisterAsync(new Service { Name = "context" }).Result;
    instance.ReportAsync(Health.Warning).Wait();
    instance.DrainForAsync(TimeSpan.Zero).Wait();
    client.Dispose();
    SynchronizationContext.SetSynchronizationContext(null);
    return Task.CompletedTask;
  }

  private static async Task DisposeEndsARequestWithoutAnAnswer(GrapevineClient client) {
    var server = new TcpListener(IPAddress.Loopback, 0);
    server.Start();
    var silent = new GrapevineClient(new ClientOptions {
      Url = $"http://{server.LocalEndpoint}",
      Timeout = TimeSpan.FromHours(1),
    });
    var asking = silent.GetMembersAsync();
    using (await server.AcceptSocketAsync()) {
      silent.Dispose();
      await Throws<ObjectDisposedException>(() => asking);
    }
    server.Stop();
  }

  private static async Task DisposeLeavesNoSocket(GrapevineClient client) {
    Func<int> count = () => Directory.GetFileSystemEntries("/proc/self/fd").Length;
    var before = count();
    for (var round = 0; round < 20; round++) {
      using (var each = group.Client()) await each.LookupAsync("none");
    }
    // The runtime may open a few files for itself. A leak would be at least one for each round.
    await Eventually(() => count() < before + 10);
  }

  private static async Task ACauseMakesACrash(GrapevineClient client) {
    var instance = await client.RegisterAsync(new Service { Name = "fails" });
    await instance.CloseAsync(new FormatException());
    while ((await client.RequestAsync("GET", "status/services/fails"))["crashed"].Number != 1)
      await Task.Delay(10);
  }

  private static async Task WrongInputIsRefused(GrapevineClient client) {
    await Throws<ArgumentException>(() => client.RequestAsync("GET", "members\r\nx: y"));
    var options = new ClientOptions { State = "none", Token = "a\nb" };
    await Throws<ArgumentException>(() => Task.Run(() => new GrapevineClient(options)));
    Func<int, string> nested = depth => new string('[', depth) + new string(']', depth);
    Expect(Json.Parse(nested(64)).ToString() == nested(64), "64 levels are read");
    foreach (var text in new[] { nested(65), "", "[1,]", "{\"a\" 1}", "\"a", "\"\\x\"", "1 2" })
      await Throws<FormatException>(() => Task.Run(() => Json.Parse(text)));
  }

  private static async Task ValuesBecomeValidJson(GrapevineClient client) {
    Action<object, string> writes = (value, text) =>
      Expect(Json.Write(value) == text.Replace('\'', '"'), $"{Json.Write(value)} is {text}");
    writes(new { id = Guid.Empty, none = (string)null }, "{'id':'" + Guid.Empty + "'}");
    writes(new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc), "'2020-01-02T03:04:05Z'");
    writes(new object[] { TimeSpan.FromHours(1), new Uri("http://a") }, "['01:00:00','http://a']");
    writes(new object[] { Health.Warning, 1.5f, 2.5m, new byte[1] }, "['Warning',1.5,2.5,'AA==']");
    IDictionary<string, object> map = new System.Dynamic.ExpandoObject();
    map["a"] = 1;
    writes(map, "{'a':1}");
#if NET
    writes(new { a = new System.Text.Json.Nodes.JsonObject { ["b"] = 1 } }, "{'a':{'b':1}}");
    writes(System.Text.Json.JsonDocument.Parse("[1]"), "[1]");
#endif
    object deep = 1;
    for (var level = 1; level < 128; level++) deep = new[] { deep };
    Expect(Json.Write(deep).Length == 255, "128 levels are written");
    map["a"] = map;
    foreach (var wrong in new object[] { map, new[] { deep }, double.NaN })
      await Throws<ArgumentException>(() => client.RequestAsync("POST", "sql", wrong));
  }

  private static Task ALargeBodyGetsItsRefusal(GrapevineClient client) =>
    Throws<RefusedException>(() => client.PublishAsync("large", new byte[8 << 20]));

  private static async Task CancellationEndsEveryCallToAStoppedDaemon(GrapevineClient observer) {
    var options = new ClientOptions { State = group.States[0], Timeout = TimeSpan.FromHours(1) };
    GrapevineClient client = new GrapevineClient(options), late = new GrapevineClient(options);
    var own = await Task.WhenAll(Enumerable.Range(1, 4)
      .Select(port => client.RegisterAsync(new Service { Name = "stop", Port = port })));
    var seen = await observer.LookupAsync("stop");
    await seen.WaitAsync(4);
    var closing = new GrapevineClient(options);
    await closing.LookupAsync("stop");
    Func<CancellationToken, Task>[] calls = {
      token => client.RegisterAsync(new Service { Name = "stop", Port = 5 }, token),
      token => client.SubscribeAsync(new Filter(), token),
      token => client.LookupAsync("stop", null, token),
      token => client.ServeAsync("stop", (query, end) => null, token),
      token => client.PublishAsync("stop", "", token),
      token => client.GetEntriesAsync("", token),
      token => client.AskAsync("stop", null, null, null, token),
      token => own[0].ReportAsync(Health.Passing, "", token),
      token => own[1].DrainAsync(TimeSpan.FromMinutes(2), token),
      token => own[2].DrainForAsync(TimeSpan.FromHours(1), token),
      token => own[3].CloseAsync(null, token),
      token => late.ReadyAsync(token),
      token => late.LookupAsync("stop", null, token),
      token => closing.CloseAsync(null, token),
    };
    var daemon = Json.Parse(File.ReadAllText(options.State + "/run.json"))["pid"].Number;
    Shell($"kill -STOP {daemon}").WaitForExit();
    await Eventually(() => File.ReadAllText($"/proc/{daemon}/stat").Contains(") T "));
    using (var soon = new CancellationTokenSource()) {
      var all = calls.Select(it => Throws<OperationCanceledException>(() => it(soon.Token)));
      var ended = Task.WhenAll(all);
      soon.CancelAfter(100);
      await ended;
    }
    Shell($"kill -CONT {daemon}").WaitForExit();
    await own[0].ReportAsync(Health.Warning); // It follows all deletions.
    await Eventually(() => string.Concat(seen.Instances.Select(it => it.Status)) == "warning");
    var status = await client.RequestAsync("GET", "status/services/stop");
    Expect(status["crashed"].Number == 0, "nothing has crashed");
    await Task.WhenAll(client.CloseAsync(), late.CloseAsync());
  }

  private static async Task ClosingALookupTwiceKeepsItsEqual(GrapevineClient client) {
    Lookup first = await client.LookupAsync("twice"), second = await client.LookupAsync("twice");
    var waiting = first.WaitAsync();
    first.Dispose();
    first.Dispose();
    await Throws<ObjectDisposedException>(() => waiting);
    await client.RegisterAsync(new Service { Name = "twice" });
    await second.WaitAsync();
  }

  private static async Task ADroppedLookupIsCollected(GrapevineClient client) {
    var all = new List<WeakReference>();
    while (all.Count < 100) all.Add(new WeakReference(await client.LookupAsync("dropped")));
    GC.Collect();
    Expect(all.Count(each => each.IsAlive) < 50, "only stacks refer to lookups");
  }

  private static async Task ATimeoutEndsACallsFunction(GrapevineClient client) {
    await client.RegisterAsync(new Service { Name = "slow" });
    var lookup = await client.LookupAsync("slow");
    await lookup.WaitAsync();
    var given = CancellationToken.None;
    await Throws<TimeoutException>(() => lookup.CallAsync((instance, token) => {
      given = token;
      return new TaskCompletionSource<int>().Task;
    }, true, TimeSpan.FromMilliseconds(20)));
    Expect(given.IsCancellationRequested, "the function is cancelled");
  }

  private static async Task TlsNeedsAuthorityNameAndPurpose(GrapevineClient client) {
    Func<string, int, string, GrapevineClient> open = (host, port, ca) =>
      new GrapevineClient(new ClientOptions { Url = $"https://{host}:{port}", CaFile = ca });
    await WithTlsServer("localhost", "serverAuth", async (port, ca) => {
      using (var right = open("localhost", port, ca))
        Expect((await right.RequestAsync("GET", "/")).Text.Contains("s_server"), "TLS works");
      await FailsToAuthenticate(open("127.0.0.1", port, ca));
      await FailsToAuthenticate(open("localhost", port, group.States[0] + "/false.pem"));
      await FailsToAuthenticate(open("localhost", port, null));
    });
    await WithTlsServer("localhost", "clientAuth",
      (port, ca) => FailsToAuthenticate(open("localhost", port, ca)));
  }

  // Gives its port and the file of its authority to the test.
  private static async Task WithTlsServer(string name, string use, Func<int, string, Task> test) {
    var folder = group.States[0];
    var make = "openssl req -x509 -nodes";
    // It ends with its input.
    var server = Shell($"cd {folder}; for ca in ca false; do [ -f $ca.pem ] || "
      + $"{make} -newkey rsa:2048 -keyout $ca.key -out $ca.pem -subj /CN=ca; done; "
      + $"cp false.key key; {make} -key key -out pem " // A new key would take long.
      + $"-subj /CN=leaf -CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:{name} "
      + $"-addext basicConstraints=CA:false -addext extendedKeyUsage={use}; "
      + "openssl s_server -www -accept 127.0.0.1:0 -cert pem -key key & read -r _; kill $!");
    var line = "";
    while (!line.StartsWith("ACCEPT", StringComparison.Ordinal))
      line = await server.StandardOutput.ReadLineAsync();
    await test(int.Parse(line.Split(':').Last()), folder + "/ca.pem");
    server.StandardInput.Close();
    server.WaitForExit();
  }

  private static async Task FailsToAuthenticate(GrapevineClient client) {
    var failure = new TaskCompletionSource<Exception>();
    client.Failed += (sender, error) => failure.TrySetResult(error);
    using (client) await client.LookupAsync("none");
    var cause = (await failure.Task).InnerException;
    Expect(cause is System.Security.Authentication.AuthenticationException, $"{cause} is of TLS");
  }

  private static Process Shell(string script) =>
    Process.Start(new ProcessStartInfo("sh", $"-c \"exec 2>/dev/null; {script}\"") {
      UseShellExecute = false,
      RedirectStandardInput = true,
      RedirectStandardOutput = true,
      StandardOutputEncoding = Encoding.UTF8,
    });

  private static void Expect(bool isTrue, string claim) {
    if (!isTrue) throw new InvalidOperationException("not true: " + claim);
  }

  private static async Task Eventually(Func<bool> isTrue) {
    while (!isTrue()) await Task.Delay(10);
  }

  private static async Task Throws<T>(Func<Task> work) where T : Exception {
    try { await work(); }
    catch (T) { return; }
    Expect(false, "it throws " + typeof(T).Name);
  }

  // Like that of a user interface whose thread is blocked.
  private sealed class BusyContext : SynchronizationContext {
    public override void Post(SendOrPostCallback d, object state) { }
  }
}
