// What the handler for HttpClient does with the settings and the types of .NET.
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Grapevine;

internal static partial class LibraryTest {
  private static Func<GrapevineClient, Task>[] HandlerTests() => [
    HttpsVerifiesTheNameOfTheService,
    ARedirectKeepsCookiesByName,
    AFailedRedirectRepeatsNoPost,
    AStreamIsSentOnce,
    OnlyAnotherPortMakesAnOrdinaryHost,
    ALocationLosesThePortOfTheInstance,
    OnlyALostHostEndsAnAttempt,
    The129thNameEndsTheOldestLookup,
  ];

  private static Task HttpsVerifiesTheNameOfTheService(GrapevineClient client) =>
    WithTlsServer("safe", "serverAuth", async (port, ca) => {
      var settings = new SocketsHttpHandler();
      settings.SslOptions.CertificateChainPolicy = new() {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        CustomTrustStore = { new X509Certificate2(ca) },
      };
      await List(client, "safe", port);
      await List(client, "other", port);
      using var http = new HttpClient(new GrapevineHandler(client, settings));
      Expect((await http.GetStringAsync("https://safe/")).Contains("s_server"), "TLS works");
      await Throws<HttpRequestException>(() => http.GetAsync("https://other/"));
    });

  private static async Task ARedirectKeepsCookiesByName(GrapevineClient client) {
    using var server = new Server(head => head.StartsWith("POST")
      ? "303 See\r\nLocation: /next\r\nSet-Cookie: a=b" : "200 OK");
    await List(client, "shop", server.Port);
    await List(client, "neighbour", server.Port);
    using var http = new HttpClient(new GrapevineHandler(client));
    using var answer = http.Send(new(HttpMethod.Post, "http://shop/"));
    Expect($"{answer.RequestMessage.RequestUri}" == "http://shop/next", "the URL has the name");
    Expect(server.Heads[1].Contains("Cookie: a=b"), "the service gets its cookie");
    await http.GetAsync("http://neighbour/");
    Expect(!server.Heads[2].Contains("Cookie"), "another one at its address does not");
  }

  private static async Task AFailedRedirectRepeatsNoPost(GrapevineClient client) {
    using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
    using var server = new Server(_ => $"303 See\r\nLocation: http://{closed.LocalEndPoint}/");
    await List(client, "moves", server.Port, 2);
    using var http = new HttpClient(new GrapevineHandler(client));
    await Throws<HttpRequestException>(() => http.PostAsync("http://moves/", null));
    Expect(server.Heads.Count == 1, "one instance has got it");
  }

  private static async Task AStreamIsSentOnce(GrapevineClient client) {
    using var server = new Server(_ => "503 Busy");
    await List(client, "busy", server.Port, 2);
    using var http = new HttpClient(new GrapevineHandler(client));
    await http.PutAsync("http://busy/", new StreamContent(new MemoryStream()));
    Expect(server.Heads.Count == 1, "a stream goes to one instance");
    await http.PutAsync("http://busy/", new StringContent(""));
    Expect(server.Heads.Count == 3, "a text goes to both");
  }

  private static async Task OnlyAnotherPortMakesAnOrdinaryHost(GrapevineClient client) {
    var places = new List<string>();
    using var http = new HttpClient(new GrapevineHandler(client, new() {
      UseProxy = false,
      ConnectCallback = (context, token) => {
        places.Add($"{context.DnsEndPoint.Host} {context.DnsEndPoint.Port}");
        throw new IOException("this test connects to nothing");
      },
    }));
    await List(client, "bare", null);
    await Throws<HttpRequestException>(() => http.GetAsync("http://bare:443/"));
    await Throws<HttpRequestException>(() => http.GetAsync(new UriBuilder("http://bare/").Uri));
    await Throws<HttpRequestException>(() => http.GetAsync("https://bare/a:b"));
    Expect(places is ["bare 443", "127.0.0.1 80", "127.0.0.1 443"], string.Join(", ", places));
  }

  private static async Task ALocationLosesThePortOfTheInstance(GrapevineClient client) {
    var port = 1;
    using var server = new Server(_ => $"201 Made\r\nLocation: http://made:{port}/a%2F?b");
    await List(client, "made", server.Port);
    using var http = new HttpClient(new GrapevineHandler(client));
    async Task<string> Location() =>
      (await http.GetAsync("http://made/")).Headers.Location.OriginalString;
    Expect(await Location() == "http://made:1/a%2F?b", "another port stays");
    port = server.Port;
    Expect(await Location() == "http://made/a%2F?b", "its own port is removed");
  }

  private static async Task OnlyALostHostEndsAnAttempt(GrapevineClient client) {
    using var listener = new TcpListener(IPAddress.Loopback, 0);
    listener.Start();
    var port = ((IPEndPoint)listener.LocalEndpoint).Port;
    var instance = await client.RegisterAsync(new() { Name = "lost", Port = port });
    await (await client.LookupAsync("lost")).WaitAsync();
    var (silent, refused) = (SocketError.HostUnreachable, SocketError.ConnectionRefused);
    var probes = new Queue<SocketError>([silent, refused, silent, silent]);
    using var own = new TcpClient();
    using var http = new HttpClient(new GrapevineHandler(client, new() {
      ConnectCallback = async (context, token) => {
        if (own.Connected) throw new SocketException((int)probes.Dequeue());
        await own.ConnectAsync(IPAddress.Loopback, port, token);
        return own.GetStream();
      },
    }));
    var post = http.PostAsync("http://lost/", null);
    using var held = await listener.AcceptSocketAsync();
    await held.ReceiveAsync(new byte[1]);
    await instance.CloseAsync();
    await Throws<HttpRequestException>(() => post);
    Expect(probes.Count == 0, "only two silences in a row end it");
  }

  private static async Task The129thNameEndsTheOldestLookup(GrapevineClient client) {
    // The lookups outlast each handler.
    foreach (var number in Enumerable.Range(0, 128).Append(0).Append(128)) {
      using var http = new HttpClient(new GrapevineHandler(client));
      await Throws<HttpRequestException>(() => http.GetAsync($"http://name{number}/"));
    }
    async Task<bool> IsRead(string name) =>
      (await client.RequestAsync("GET", $"services/{name}/readers"))["readers"].Items.Count > 0;
    while (await IsRead("name1")) await Task.Delay(10);
    Expect(await IsRead("name0") && await IsRead("name2"), "the others stay");
  }

  private static async Task List(GrapevineClient client, string name, int? port, int count = 1) {
    for (var id = 0; id < count; id++)
      await client.RegisterAsync(new() { Name = name, Id = name + id, Port = port });
    await (await client.LookupAsync(name)).WaitAsync(count);
  }

  // Answers requests without a body. The function gives the status and further headers.
  private sealed class Server : IDisposable {
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);

    public Server(Func<string, string> answer) {
      listener.Start();
      Task.Run(async () => {
        while (true) {
          using var peer = await listener.AcceptTcpClientAsync();
          var (reader, head) = (new StreamReader(peer.GetStream()), "");
          while (await reader.ReadLineAsync() is { Length: > 0 } line) head += line + "\n";
          Heads.Add(head);
          using var writer = new StreamWriter(peer.GetStream());
          writer.Write($"HTTP/1.1 {answer(head)}\r\nConnection: close\r\n\r\n");
        }
      });
    }

    public List<string> Heads { get; } = [];
    public int Port => ((IPEndPoint)listener.LocalEndpoint).Port;
    public void Dispose() => listener.Dispose();
  }
}
