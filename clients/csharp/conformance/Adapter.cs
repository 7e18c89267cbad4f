// Obeys the lines of the conformance suite with an HttpClient.
using System.Diagnostics;
using System.Text;
using Grapevine;

using var client = new GrapevineClient();
using var http = new HttpClient(new GrapevineHandler(client));
using var plain = new HttpClient(new SocketsHttpHandler());
var stop = new TaskCompletionSource();
Task<object> load = null;

while (Console.ReadLine() is string line) {
  try { Console.WriteLine(Json.Write(await Obey(Json.Parse(line)))); }
  catch (Exception error) when (error is HttpRequestException or OperationCanceledException) {
    Console.WriteLine(Json.Write($"error: {error.Message}"));
  }
}

async Task<object> Obey(Json given) {
  var (url, sender) = (given["url"].Text, given["is_plain"].IsTrue ? plain : http);
  switch (given["do"].Text) {
    case "send":
      var request = Request(given["method"].Text ?? "GET", url, given["body"].Text);
      foreach (var (name, value) in given["headers"].Fields) {
        if (!request.Headers.TryAddWithoutValidation(name, value.Text))
          request.Content.Headers.Add(name, value.Text);
      }
      var timeout = given["timeout_ms"];
      var timeoutMs = timeout.IsNull ? 30000 : (int)timeout.Number;
      var (status, body) = await Send(sender, request, timeoutMs);
      return new { status, body };
    case "start":
      stop = new();
      load = Load(url, given["rate"].Real);
      return null;
    case "stop":
      stop.SetResult();
      return await load;
    case "time":
      var clock = Stopwatch.StartNew();
      for (var left = given["count"].Number; left > 0; left--) await sender.GetStringAsync(url);
      return clock.Elapsed.TotalSeconds;
    default: throw new NotSupportedException(given.ToString());
  }
}

HttpRequestMessage Request(string method, string url, string body) => new(new(method), url) {
  Content = string.IsNullOrEmpty(body) ? null : new ByteArrayContent(Encoding.UTF8.GetBytes(body)),
};

async Task<(int, string)> Send(HttpClient sender, HttpRequestMessage request, int timeoutMs) {
  using var limit = new CancellationTokenSource(timeoutMs);
  using var answer = await sender.SendAsync(request, limit.Token);
  return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
}

async Task<string> FailureOf(HttpRequestMessage request) {
  try { return await Send(http, request, 10000) is (not 200 and var code, _) ? $"{code}" : null; }
  catch (Exception error) { return $"{error.Message} {error.InnerException?.Message}"; }
}

async Task<object> Load(string url, double rate) {
  List<Task<string>> gets = [], posts = [];
  for (var clock = Stopwatch.StartNew(); !stop.Task.IsCompleted; await Task.Delay(1)) {
    for (var at = gets.Count + posts.Count; at < clock.Elapsed.TotalSeconds * rate; at++) {
      if (at % 10 == 9) posts.Add(FailureOf(Request("POST", url, $"{Guid.NewGuid()}")));
      else gets.Add(FailureOf(Request("GET", url, null)));
    }
  }
  var errors = (await Task.WhenAll(gets)).OfType<string>().ToList();
  return new {
    gets = gets.Count,
    failed_gets = errors.Count,
    posts = posts.Count,
    failed_posts = (await Task.WhenAll(posts)).OfType<string>().Count(),
    errors = errors.Take(5),
  };
}
