// The limits of publishing, and the outcome of each of many calls.
using System;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Grapevine;

internal static partial class LibraryTest {
  private static async Task EachPublishHasItsOwnOutcome(GrapevineClient reader) {
    var link = group.States[0] + "/later";
    var items = await reader.SubscribeAsync(new Filter { Topics = { "own" } });
    using (var client = new GrapevineClient(new ClientOptions { State = link }))
    using (var cancel = new CancellationTokenSource()) {
      var ids = Enumerable.Range(0, 10300).Select(_ => client.PublishAsync("own", "")).ToList();
      var cancelled = client.PublishAsync("own", "", cancel.Token);
      var wrong = client.PublishAsync("a b", "");
      ids.Add(client.PublishAsync("own", ""));
      cancel.Cancel();
      await Throws<OperationCanceledException>(() => cancelled);
      Shell($"ln -s . {link}").WaitForExit();
      await Throws<RefusedException>(() => wrong);
      foreach (var id in await Task.WhenAll(ids))
        Expect(((PublishedEvent)await items.ReadAsync()).Id == id, $"{id} is next");
    }
    Shell($"rm {link}").WaitForExit();
  }

  private static async Task AnEventOfABatchHasItsJson(GrapevineClient client) {
    var items = await client.SubscribeAsync(new Filter { Topics = { "json" } });
    Func<Json, string> keysOf = data => string.Join(",", data.Fields.Keys.OrderBy(key => key));
    foreach (var filler in new byte[] { 0x61, 0xff }) {
      await client.PublishAsync("json", new[] { filler });
      var single = (await items.ReadAsync()).Data;
      var id = await client.PublishAsync("json", Enumerable.Repeat(filler, 2000).ToArray());
      var large = (await items.ReadAsync()).Data;
      Expect(keysOf(large) == keysOf(single) && large["id"].Text == id, $"{large} is an event");
    }
  }

  private static async Task TheLastRangeCoversFailuresAboveTheLimit(GrapevineClient client) {
    var reported = new TaskCompletionSource<Exception>();
    client.Failed += (sender, error) => reported.TrySetResult(error);
    var publisher = client.CreatePublisher();
    for (var at = 0; at < 2 * 1025; at++)
      await publisher.PublishAsync(at % 2 == 0 ? "a b" : "a", "");
    var last = await FailuresOf(publisher, 1022);
    Expect(last == "2044-2044 False,2046-2048 True", last + " are the last ranges");
    Expect(await reported.Task is NotPublishedException, "the client reports failures");
  }

  private static async Task The257thPublisherIsRefused(GrapevineClient client) {
    var open = Enumerable.Range(0, 256).Select(_ => client.CreatePublisher()).ToList();
    await Throws<InvalidOperationException>(() => client.CreatePublisher().CloseAsync());
    open[0].Dispose();
    client.CreatePublisher();
  }

  private static async Task The65537thWaitingPublishIsRefused(GrapevineClient unused) {
    var options = new ClientOptions { State = group.States[0] + "/none" };
    options.Timeout = TimeSpan.FromHours(1);
    // It stays open, because it takes seconds to throw an exception for each call.
    var client = new GrapevineClient(options);
    var calls = Enumerable.Range(0, 1 + 65536).Select(_ => client.PublishAsync("t", "")).ToList();
    await Throws<UnavailableException>(() => client.PublishAsync("t", ""));
    Expect(!calls.Any(each => each.IsCompleted), "the others wait");
  }

  private static async Task WaitingPublishesEndAtTheirDeadlines(GrapevineClient unused) {
    var options = new ClientOptions { State = group.States[0] + "/none" };
    options.Timeout = TimeSpan.FromMilliseconds(100);
    using (var client = new GrapevineClient(options)) {
      // With a timeout for one call after the other, this would take longer than the test waits.
      var calls = Enumerable.Range(0, 500).Select(_ => client.PublishAsync("t", "")).ToList();
      foreach (var call in calls) await Throws<UnavailableException>(() => call);
    }
  }

  private static async Task EventsWaitBehindAFullBuffer(GrapevineClient unused) {
    var server = new TcpListener(IPAddress.Loopback, 0);
    server.Start();
    var options = new ClientOptions { Url = $"http://{server.LocalEndpoint}", Overlay = "test" };
    using (var client = new GrapevineClient(options))
    using (var cancel = new CancellationTokenSource()) {
      var publisher = client.CreatePublisher();
      await publisher.PublishAsync("t", "");
      using (var daemon = await server.AcceptSocketAsync()) {
        // An entry has 6 bytes beside its payload.
        await publisher.PublishAsync("t", new byte[(1 << 20) - 12]);
        var tooLarge = publisher.PublishAsync("t", "x", cancel.Token);
        cancel.Cancel();
        await Throws<OperationCanceledException>(() => tooLarge);
        Expect(publisher.PublishAsync("t", "").IsCompleted, "the buffer holds 1 MiB");
        var waiting = Enumerable.Range(0, 65536)
          .Select(_ => publisher.PublishAsync("t", "")).ToList();
        await Throws<UnavailableException>(() => publisher.PublishAsync("t", ""));
        var closed = FailuresOf(publisher, 0);
        daemon.Receive(new byte[1]);
        var busy = "HTTP/1.1 429 Busy\r\nRetry-After: 61\r\nContent-Length: 0\r\n\r\n";
        daemon.Send(Encoding.ASCII.GetBytes(busy));
        Expect(await closed == "0-2 False", "the buffered events fail with the first");
        await Throws<RefusedException>(() => waiting.Last());
      }
    }
    server.Stop();
  }

  private static async Task<string> FailuresOf(Publisher publisher, int skipped) {
    try { await publisher.CloseAsync(); }
    catch (NotPublishedException error) {
      var ranges = error.Failures.Skip(skipped);
      return string.Join(",", ranges.Select(it => $"{it.First}-{it.Last} {it.WasSent}"));
    }
    return "none";
  }
}
