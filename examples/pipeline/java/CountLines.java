import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.Reader;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.samza.application.LegacyTaskApplication;
import org.apache.samza.config.MapConfig;
import org.apache.samza.context.Context;
import org.apache.samza.runtime.LocalApplicationRunner;
import org.apache.samza.system.IncomingMessageEnvelope;
import org.apache.samza.system.OutgoingMessageEnvelope;
import org.apache.samza.system.SystemStream;
import org.apache.samza.task.ClosableTask;
import org.apache.samza.task.InitableTask;
import org.apache.samza.task.MessageCollector;
import org.apache.samza.task.StreamTask;
import org.apache.samza.task.TaskCoordinator;

/**
 * Counts how often each line occurs in one partition of the topic "lines".
 *
 * <p>A result in the topic "counts" has the line as its key and "COUNT OFFSET" as its value. Count
 * and position are one message, so a crash cannot separate them. A task that takes a partition over
 * reads the results first, and then skips the lines that they cover.
 */
public final class CountLines implements StreamTask, InitableTask, ClosableTask {
  private static final SystemStream RESULTS = new SystemStream("kafka", "counts");
  private static final AtomicInteger RUNNING_TASKS = new AtomicInteger();

  private final Map<String, Long> counts = new HashMap<>();
  private long countedOffset = -1;

  @Override
  public void init(Context context) {
    RUNNING_TASKS.incrementAndGet();
  }

  @Override
  public void close() {
    RUNNING_TASKS.decrementAndGet();
  }

  @Override
  public void process(IncomingMessageEnvelope message, MessageCollector out, TaskCoordinator all) {
    String line = (String) message.getKey();
    var source = message.getSystemStreamPartition();
    if (source.getSystemStream().equals(RESULTS)) {
      String[] result = ((String) message.getMessage()).split(" ");
      if (advanceTo(result[1])) {
        counts.put(line, Long.parseLong(result[0]));
      }
    } else if (advanceTo(message.getOffset())) {
      String result = counts.merge(line, 1L, Long::sum) + " " + countedOffset;
      int partition = source.getPartition().getPartitionId();
      out.send(new OutgoingMessageEnvelope(RESULTS, partition, line, result));
    }
  }

  /** False if the line at this offset is counted already. */
  private boolean advanceTo(String offset) {
    long before = countedOffset;
    countedOffset = Math.max(before, Long.parseLong(offset));
    return countedOffset > before;
  }

  /** The check passes while this process has partitions, so its turn lasts until it works again. */
  private static void serveHealth(InetSocketAddress address) throws IOException {
    HttpServer server = HttpServer.create(address, 0);
    server.createContext("/health", exchange -> {
      exchange.sendResponseHeaders(RUNNING_TASKS.get() > 0 ? 200 : 503, -1);
      exchange.close();
    });
    server.start();
  }

  /** Arguments: the file with the properties; address and port for the check. */
  public static void main(String[] arguments) throws IOException {
    // Samza's other threads would keep a failed process alive, and it would not be started again.
    Thread.currentThread().setUncaughtExceptionHandler((thread, failure) -> {
      failure.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    Properties properties = new Properties();
    try (Reader file = Files.newBufferedReader(Path.of(arguments[0]))) {
      properties.load(file);
    }
    Map<String, String> settings = new HashMap<>();
    properties.stringPropertyNames().forEach(key -> settings.put(key, properties.getProperty(key)));
    serveHealth(new InetSocketAddress(arguments[1], Integer.parseInt(arguments[2])));

    var application = new LegacyTaskApplication(CountLines.class.getName());
    var runner = new LocalApplicationRunner(application, new MapConfig(settings));
    // Closes the session, so that the other processes need not wait for its timeout.
    Runtime.getRuntime().addShutdownHook(new Thread(runner::kill));
    runner.run();
    runner.waitForFinish();
    System.exit(0);
  }
}
