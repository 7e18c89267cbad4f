// What the scenarios cannot ask of every language: callbacks, cancellation, contexts and TLS.
using System;
using System.Collections.Concurrent;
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

internal static class LibraryTest {
  private const int DeadlineMs = 40000;
  private static TestGroup group;

  private static void Main() {
    Func<GrapevineClient, Task>[] tests = {
      CancellingAReadLosesNoItem, AHandlerOfItemsCanThrowAndDispose, ABlockedHandlerDelaysNothing,
      AHandlerOfFailuresCanDispose, The65thQueryIsRefused, BlockingOnATaskDoesNotNeedItsContext,
      DisposeEndsARequestWithoutAnAnswer, DisposeLeavesNoSocket, ACauseMakesACrash,
      WrongInputIsRefused, TlsNeedsTheAuthorityAndTheName,
    };
    using (group = new TestGroup()) {
      foreach (var test in tests) {
        using (var client = group.Client())
          Expect(Task.Run(() => test(client)).Wait(DeadlineMs), test.Method.Name + " ends");
      }
    }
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

  private static async Task TlsNeedsTheAuthorityAndTheName(GrapevineClient client) {
    var folder = group.States[0];
    var make = "openssl req -x509 -newkey rsa:2048 -nodes";
    await Task.Run(() => Shell($"cd {folder}; {make} -keyout ca.key -out ca.pem -subj /CN=ca; "
      + $"{make} -keyout false.key -out false.pem -subj /CN=ca; {make} -keyout key -out pem "
      + "-subj /CN=leaf -CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:localhost "
      + "-addext basicConstraints=CA:false").WaitForExit());
    // It ends with its input.
    var server = Shell($"cd {folder}; openssl s_server -www -accept 127.0.0.1:0 -cert pem -key key "
      + "& read -r _; kill $!");
    var line = "";
    while (!line.StartsWith("ACCEPT", StringComparison.Ordinal))
      line = await server.StandardOutput.ReadLineAsync();
    Func<string, string, GrapevineClient> open = (host, ca) => new GrapevineClient(
      new ClientOptions { Url = $"https://{host}:{line.Split(':').Last()}", CaFile = ca });
    using (var right = open("localhost", folder + "/ca.pem"))
      Expect((await right.RequestAsync("GET", "/")).Text.Contains("s_server"), "TLS works");
    await FailsToAuthenticate(open("127.0.0.1", folder + "/ca.pem"));
    await FailsToAuthenticate(open("localhost", folder + "/false.pem"));
    await FailsToAuthenticate(open("localhost", null));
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
