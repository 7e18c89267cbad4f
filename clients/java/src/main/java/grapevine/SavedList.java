package grapevine;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;

/** Keeps one list where a new client finds it while the daemon is away. No method throws. */
final class SavedList {
  private static final long TOUCH_NANOS = Duration.ofMinutes(1).toNanos();
  private final ListFolder folder;
  private final ServiceList.Key key;
  private List<Json> instances = List.of(); // Empty while there must be no file.
  private volatile long touchAtNanos = System.nanoTime();

  SavedList(ListFolder folder, ServiceList.Key key) {
    this.folder = folder;
    this.key = key;
  }

  /** An empty list deletes the file. */
  synchronized void save(List<Json> latest) {
    instances = latest;
    touchAtNanos = System.nanoTime() + TOUCH_NANOS;
    folder.with(key, latest.isEmpty() ? Files::deleteIfExists : this::write);
    folder.with(key, file -> Files.deleteIfExists(waitMark(file).toPath()));
  }

  /** Empty if there is no usable file. */
  synchronized List<Json> load() {
    folder.with(key, this::read);
    return instances;
  }

  synchronized void markFollowed() {
    if (!instances.isEmpty()) folder.markFollowed(key);
  }

  /** Whether there is a list that may have missed changes. */
  boolean isUnfollowed() {
    return folder.has(key) && !folder.isFollowed(key);
  }

  /** Lets later processes wait only for the rest. An existing mark keeps its time. */
  void markWait() {
    folder.with(key, file -> waitMark(file).createNewFile());
  }

  /** The time since a process began the full wait for the daemon, or zero. */
  Duration waited() {
    var begunMs = new AtomicLong();
    folder.with(key, file -> begunMs.set(waitMark(file).lastModified()));
    return Duration.ofMillis(begunMs.get() == 0 ? 0 : System.currentTimeMillis() - begunMs.get());
  }

  /** Keeps the file of a list that is in use from expiring. */
  void noteUse() {
    if (System.nanoTime() - touchAtNanos >= 0) touch();
  }

  private synchronized void touch() {
    if (System.nanoTime() - touchAtNanos < 0) return;
    touchAtNanos = System.nanoTime() + TOUCH_NANOS;
    if (instances.isEmpty()) return;
    folder.with(
        key,
        file -> {
          if (!ListFolder.touch(file)) write(file);
        });
  }

  private void write(Path file) throws IOException {
    ListFolder.write(file, new Json(Map.of("instances", instances)).toString());
  }

  private void read(Path file) throws IOException {
    String text = ListFolder.read(file);
    if (text == null) return;
    var found = Json.parse(text).each("instances").toList();
    if (found.isEmpty() || !found.stream().allMatch(SavedList::isInstance)) {
      throw new IOException(file + " has no list of instances");
    }
    instances = found;
    touchAtNanos = System.nanoTime();
  }

  private static File waitMark(Path list) {
    return new File(list + ".waited");
  }

  private static boolean isInstance(Json saved) {
    Instance instance = saved.as(Instance.class);
    if (instance == null || instance.id() == null || instance.address() == null) return false;
    return instance.weight() >= 0 && instance.port() >= 0 && instance.port() <= 65_535;
  }
}
