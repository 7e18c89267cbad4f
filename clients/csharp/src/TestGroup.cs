using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;

namespace Grapevine.Testing {
  /// <summary>Throw-away daemons d0, d1, ... on loopback, in the overlay "test". It runs
  /// GRAPEVINE_BINARY, or grapevine on the path.</summary>
  public sealed class TestGroup : IDisposable {
    // Kills the daemon when its standard input ends, so that it does not outlive a crashed test.
    private const string Script = @"exec 3<&0; (read -r _ <&3; kill -9 $$) >&- 2>&- &
      d=${0%/*}; chmod 700 ""$d""; exec env -i ""PATH=$PATH"" ""${GRAPEVINE_BINARY:-grapevine}"" \
      agent ""--state=$d"" ""--config=$d/config.toml"" ""--services=$d/services.d"" \
      --overlay=test --profile=fast --bind=127.0.0.1:0 --http-bind=127.0.0.1:0 ""$@"" 2>""$d/log""";
    private const int StartMsMax = 30000;
    private readonly List<Process> daemons = new List<Process>();
    private readonly List<GrapevineClient> clients = new List<GrapevineClient>();
    private readonly List<string> states = new List<string>();

    public TestGroup(int size = 1) {
      var key = $"{Guid.NewGuid():N}{Guid.NewGuid():N}".Remove(42) + "A"; // 32 bytes.
      var flags = $"--key=1:{key} --wait-for={size}";
      try {
        while (states.Count < size) flags += " --seed=" + Start(flags);
        foreach (var client in Enumerable.Range(0, size).Select(Client))
          client.RequestAsync("GET", "/v1/ready").GetAwaiter().GetResult();
      }
      catch { Dispose(); throw; }
    }

    /// <summary>The state folders, for ClientOptions.State.</summary>
    public IReadOnlyList<string> States => states;

    /// <summary>A new client of one daemon. It is disposed with the group.</summary>
    public GrapevineClient Client(int index = 0) {
      var options = new ClientOptions { State = states[index], Overlay = "test" };
      clients.Add(new GrapevineClient(options));
      return clients.Last();
    }

    /// <summary>Ends one daemon as a crash would.</summary>
    public void Kill(int index) {
      daemons[index].StandardInput.Close();
      daemons[index].WaitForExit();
    }

    public void Dispose() {
      clients.ForEach(client => client.Dispose());
      for (var at = 0; at < daemons.Count; daemons[at++].Dispose()) Kill(at);
      daemons.Clear();
      foreach (var state in states.Where(Directory.Exists)) Directory.Delete(state, true);
    }

    private string Start(string flags) {
      var state = Path.Combine(Path.GetTempPath(), "gv" + Path.GetRandomFileName());
      states.Add(Directory.CreateDirectory(state).FullName);
      File.WriteAllText(state + "/config.toml", $"name = 'd{daemons.Count}'\n");
      File.WriteAllText(state + "/start.sh", Script.Replace("\r", ""));
      var command = new ProcessStartInfo("sh", $"\"{state}/start.sh\" {flags}");
      (command.RedirectStandardInput, command.UseShellExecute) = (true, false);
      daemons.Add(Process.Start(command));
      for (var clock = Stopwatch.StartNew(); !File.Exists(state + "/run.json");) {
        if (daemons.Last().WaitForExit(10) || clock.ElapsedMilliseconds > StartMsMax)
          throw new IOException("the daemon did not start: " + File.ReadAllText(state + "/log"));
      }
      return Json.Parse(File.ReadAllText(state + "/run.json"))["overlays"]["test"].Text;
    }
  }
}
