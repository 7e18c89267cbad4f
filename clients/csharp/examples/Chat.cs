// A chat with presence: chat NAME
using System;
using System.Linq;
using System.Threading.Tasks;
using Grapevine;

internal static class Chat {
  private static readonly object Screen = new object();
  private static string shown = "";

  private static void Main(string[] arguments) => RunAsync(arguments).GetAwaiter().GetResult();

  private static async Task RunAsync(string[] arguments) {
    if (arguments.Length != 1) {
      Console.Error.WriteLine("usage: chat NAME");
      Environment.Exit(2);
    }
    Console.InputEncoding = Console.OutputEncoding = new System.Text.UTF8Encoding(false);
    Task showing;
    using (var client = new GrapevineClient()) {
      var messages = await client.SubscribeAsync(new Filter { Topics = { "chat.message" } });
      messages.Received += (sender, item) =>
        Console.WriteLine((item as PublishedEvent)?.Text ?? "* messages may be missing");
      showing = messages.RunAsync();
      var people = await client.LookupAsync("chat");
      people.Changed += (sender, instances) => Show(people);
      Show(people);
      await client.RegisterAsync(new Service { Name = "chat", Id = arguments[0] });
      for (string line; (line = Console.ReadLine()) != null;)
        await client.PublishAsync("chat.message", $"{arguments[0]}: {line}");
    }
    await showing;
  }

  private static void Show(Lookup people) {
    lock (Screen) {
      var ids = people.Instances.Select(each => each.Id).OrderBy(id => id, StringComparer.Ordinal);
      var names = string.Join(", ", ids);
      if (names != shown) Console.WriteLine($"* here: {names}");
      shown = names;
    }
  }
}
