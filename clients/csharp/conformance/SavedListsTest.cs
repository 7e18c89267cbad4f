// Saved lists and the status 504, with a mock of the daemon.
using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Tasks;
using Grapevine;

internal static partial class LibraryTest {
  private static async Task OffSavesNothing(GrapevineClient unused) {
    using (var daemon = new MockDaemon("off")) {
      Expect(await daemon.CountAfter(200, 200) == 1, "the daemon's list arrives");
      Expect(await daemon.CountAfter(503, 200) == 0, "no list is found");
      Expect(!Directory.Exists("off"), "the value is no folder");
    }
  }

  private static async Task ADamagedFileIsNoList(GrapevineClient unused) {
    using (var daemon = new MockDaemon(group.States[0] + "/damaged")) {
      var file = await daemon.Save();
      var good = File.ReadAllText(file);
      string[] texts = {
        "", "[]", "{\"instances\":[null]}", "{\"instances\":[{}]}", good.Remove(good.Length - 1),
        good.Replace("80", "\"80\""),
      };
      foreach (var text in texts) {
        File.WriteAllText(file, text);
        Expect(await daemon.CountAfter(503, 200) == 0, $"'{text}' is no list");
      }
    }
  }

  private static async Task AFileHasAtMost16MiB(GrapevineClient unused) {
    using (var daemon = new MockDaemon(group.States[0] + "/large")) {
      var file = await daemon.Save();
      File.WriteAllText(file, File.ReadAllText(file).PadRight(16 << 20));
      Expect(await daemon.CountAfter(503, 200) == 1, "16 MiB are read");
      File.AppendAllText(file, " ");
      Expect(await daemon.CountAfter(503, 200) == 0, "one more byte is too much");
    }
  }

  private static async Task ARefusalDeletesTheFile(GrapevineClient unused) {
    using (var daemon = new MockDaemon(group.States[0] + "/refused")) {
      foreach (var each in new[] { new[] { 401, 200 }, new[] { 403, 200 }, new[] { 200, 403 } }) {
        var file = await daemon.Save();
        await Throws<RefusedException>(() => daemon.CountAfter(each[0], each[1]));
        Expect(!File.Exists(file), $"the file is gone after {each[0]} and {each[1]}");
      }
    }
  }

  private static async Task AGetIsNotRepeatedAfter504(GrapevineClient unused) {
    using (var daemon = new MockDaemon("off"))
    using (var client = daemon.Client()) {
      await Throws<UnavailableException>(() => client.GetMembersAsync());
      Expect(daemon.GetCount == 1, "it is sent once");
    }
  }

  // While it exists, new clients have their lists in the given folder. A GET gets 504.
  private sealed class MockDaemon : IDisposable {
    private const string Variable = "GRAPEVINE_LISTS";
    private readonly string before = Environment.GetEnvironmentVariable(Variable);
    private readonly TcpListener listener = new TcpListener(IPAddress.Loopback, 0);
    private readonly string folder;
    private int streamStatus, lookupStatus;
    private StreamWriter stream;

    public MockDaemon(string folder) {
      Environment.SetEnvironmentVariable(Variable, this.folder = folder);
      listener.Start();
      Task.Run(async () => {
        while (true) Serve(await listener.AcceptTcpClientAsync());
      });
    }

    public int GetCount { get; private set; }
    public string NextBody { get; set; } // The next GET gets this instead of 504.

    public void Dispose() {
      Environment.SetEnvironmentVariable(Variable, before);
      listener.Stop();
    }

    public GrapevineClient Client() {
      var client = new GrapevineClient(new ClientOptions {
        Url = $"http://{listener.LocalEndpoint}",
        Overlay = "test",
        Token = "secret",
      });
      client.Failed += (sender, expected) => { };
      return client;
    }

    // Returns the only file of the folder.
    public async Task<string> Save() {
      await CountAfter(200, 200);
      return Directory.GetFiles(folder).Single();
    }

    // The number of instances that a new client finds, if the daemon answers with these statuses.
    public async Task<int> CountAfter(int ofStream, int ofLookup) {
      streamStatus = ofStream;
      lookupStatus = ofLookup;
      using (var client = Client()) {
        // A busy machine may need more than the two seconds that a lookup waits.
        if (ofStream == 200) await client.ReadyAsync();
        var lookup = await client.LookupAsync("web");
        if (ofStream != 503) await Eventually(() => !lookup.IsStale || lookup.Error != null);
        return lookup.Error == null ? lookup.Instances.Count : throw lookup.Error;
      }
    }

    // Clients close their connections at any moment, so a failure only ends the task.
    private void Serve(TcpClient peer) => Task.Run(async () => {
      using (peer) {
        var reader = new StreamReader(peer.GetStream());
        var writer = new StreamWriter(peer.GetStream(), Encoding.ASCII) { AutoFlush = true };
        for (string line; (line = await reader.ReadLineAsync()) != null;) {
          var method = line.Split(' ')[0];
          var body = new char[0];
          while (!string.IsNullOrEmpty(line = await reader.ReadLineAsync())) {
            if (line.StartsWith("content-length:", StringComparison.OrdinalIgnoreCase))
              body = new char[int.Parse(line.Split(':')[1])];
          }
          if (body.Length > 0) await reader.ReadBlockAsync(body, 0, body.Length);
          Answer(method, writer);
        }
      }
    });

    private void Answer(string method, StreamWriter writer) {
      if (method == "POST" && streamStatus == 200) {
        (stream = writer).Write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
        Send("{'type':'session','id':'s','heartbeat_ms':15000}");
        return;
      }
      if (method == "PUT" && lookupStatus == 200) {
        Send("{'type':'instances','subscription':'1','is_whole':true,'changed':"
          + "[{'id':'a','host_id':'h','address':'127.0.0.1','port':80,'weight':1}]}");
      }
      if (method == "GET" && NextBody != null) {
        var body = NextBody;
        NextBody = null;
        writer.Write($"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\n\r\n{body}");
        return;
      }
      if (method == "GET") GetCount++;
      var status = method == "POST" ? streamStatus : method == "PUT" ? lookupStatus
        : method == "GET" ? 504 : 200;
      writer.Write($"HTTP/1.1 {status} Mock\r\nContent-Length: 0\r\n\r\n");
    }

    private void Send(string item) {
      var line = "data: " + item.Replace('\'', '"') + "\n";
      stream.Write($"{line.Length:x}\r\n{line}\r\n");
    }
  }
}
