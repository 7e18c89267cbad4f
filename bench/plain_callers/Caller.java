import grapevine.Client;
import grapevine.Item;
import grapevine.Json;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import redis.clients.jedis.JedisPooled;
import redis.clients.jedis.JedisPubSub;

/** Caller call|subscribe [TOPIC]: one side of a Pair in bench/plain.py. */
public final class Caller {
  private static final int PAYLOAD_BYTES = 128;
  private static final List<Long> DELAYS = new ArrayList<>();

  public static void main(String[] arguments) throws Exception {
    String redisPort = System.getenv("REDIS_PORT");
    if (redisPort == null) useGrapevine(arguments);
    else useRedis(arguments, Integer.parseInt(redisPort));
  }

  private static void useGrapevine(String[] arguments) throws Exception {
    var client = new Client();
    if (arguments[0].equals("call")) {
      client.put("key", "v".repeat(PAYLOAD_BYTES));
      call(client::publish, () -> client.get("key").orElseThrow());
    } else {
      var items = client.subscribe(arguments[1]);
      System.out.println("ready");
      items.stream().forEach(item -> receive(((Item.Event) item).text()));
    }
  }

  /** Threads can share this client of Jedis, as they can share ours. */
  private static void useRedis(String[] arguments, int port) throws Exception {
    var client = new JedisPooled(System.getenv("REDIS_HOST"), port);
    if (arguments[0].equals("call")) {
      client.set("key", "v".repeat(PAYLOAD_BYTES));
      call(client::publish, () -> client.get("key"));
    } else {
      var listener =
          new JedisPubSub() {
            @Override
            public void onSubscribe(String topic, int count) {
              System.out.println("ready");
            }

            @Override
            public void onMessage(String topic, String text) {
              receive(text);
            }
          };
      client.subscribe(listener, arguments[1]);
    }
  }

  private static void call(BiConsumer<String, String> publish, Runnable get) throws Exception {
    System.out.println("ready");
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var command = (List<?>) Json.parse(line).value();
      String topic = (String) command.get(1);
      long lengthNanos = (Long) command.get(2) * 1_000_000;
      long pauseMs = (Long) command.get(3);
      long used = processorNanos();
      long begun = System.nanoTime();
      long count = 0;
      for (; count == 0 || System.nanoTime() - begun < lengthNanos; count++) {
        if (command.get(0).equals("get")) get.run();
        else publish.accept(topic, stamp());
        if (pauseMs > 0) Thread.sleep(pauseMs);
      }
      double seconds = (System.nanoTime() - begun) / 1e9;
      var figures = List.of(count, seconds, (processorNanos() - used) / 1e9);
      publish.accept(topic, "end");
      System.out.println(new Json(figures));
    }
  }

  private static String stamp() {
    String digits = Long.toString(System.nanoTime());
    return "0".repeat(PAYLOAD_BYTES - digits.length()) + digits;
  }

  private static long processorNanos() {
    return ManagementFactory.getPlatformMXBean(com.sun.management.OperatingSystemMXBean.class)
        .getProcessCpuTime();
  }

  private static void receive(String text) {
    if (text.equals("end")) {
      System.out.println(DELAYS.stream().map(String::valueOf).collect(Collectors.joining(" ")));
      DELAYS.clear();
    } else {
      DELAYS.add(System.nanoTime() - Long.parseLong(text));
    }
  }
}
