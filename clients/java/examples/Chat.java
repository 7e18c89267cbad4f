import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import grapevine.Client;
import grapevine.Instance;
import grapevine.Item;
import grapevine.Service;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.List;

/** A chat with presence: java -cp JAR Chat.java NAME */
public final class Chat {
  public static void main(String[] arguments) {
    if (arguments.length != 1) {
      System.err.println("usage: Chat NAME");
      System.exit(2);
    }
    try (var client = new Client()) {
      var messages = client.subscribe("chat.message");
      var people = client.lookup("chat");
      new Thread(() -> messages.stream().forEach(Chat::showMessage)).start();
      new Thread(() -> people.changes().forEach(Chat::showPeople)).start();
      client.register(new Service("chat").id(arguments[0]));
      var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      input.lines().forEach(line -> client.publish("chat.message", arguments[0] + ": " + line));
    }
  }

  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  private static String shown = "";

  private static void showMessage(Item item) {
    OUT.println(item instanceof Item.Event event ? event.text() : "* messages may be missing");
  }

  private static void showPeople(List<Instance> instances) {
    String names = instances.stream().map(Instance::id).sorted().collect(joining(", "));
    if (!names.equals(shown)) OUT.println("* here: " + names);
    shown = names;
  }
}
