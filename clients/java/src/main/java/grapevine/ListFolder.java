package grapevine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.File;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;

/** The files of saved lists, as one client sees them. Its first failure is logged. */
final class ListFolder {
  private static final Duration AGE_MAX = Duration.ofHours(1);
  private static final Duration MARK_AGE_MAX = Duration.ofSeconds(5);
  private static final int FILE_BYTES_MAX = 16 << 20;
  private static final String MARK_SUFFIX = ".followed";
  private static final AtomicBoolean IS_SWEPT = new AtomicBoolean();
  final boolean isEnabled;
  private final String given = System.getenv().getOrDefault("GRAPEVINE_LISTS", "");
  private final Discovery discovery;
  private final AtomicBoolean hasWarned = new AtomicBoolean();

  interface Action {
    void run(Path file) throws IOException;
  }

  ListFolder(Discovery discovery) {
    this.discovery = discovery;
    boolean isLinux = System.getProperty("os.name").equals("Linux");
    isEnabled = isLinux && !given.equals("off") && new File("/dev/shm").isDirectory();
  }

  /** Gives the path of a list to the action, unless the folder must not be used. Never throws. */
  void with(ServiceList.Key key, Action action) {
    with(List.of(key.service(), key.tags().stream().sorted().toList()), ".json", action);
  }

  /** As {@code with}, for the saved copy of the keys below a prefix. */
  void withCopy(String prefix, Action action) {
    with(List.of(prefix), ".keys", action);
  }

  private void with(List<?> key, String extension, Action action) {
    if (!isEnabled) return;
    try {
      action.run(open().resolve(hash(key) + extension));
    } catch (IOException | NoSuchAlgorithmException | RuntimeException failure) {
      if (!hasWarned.getAndSet(true)) BackgroundLog.warn("cannot use saved lists: " + failure);
    }
  }

  boolean has(ServiceList.Key key) {
    return hasRecent(key, "", AGE_MAX);
  }

  /** Says that a process has followed the list until the daemon went. */
  void markFollowed(ServiceList.Key key) {
    with(key, file -> Files.writeString(Path.of(file + MARK_SUFFIX), ""));
  }

  boolean isFollowed(ServiceList.Key key) {
    return hasRecent(key, MARK_SUFFIX, MARK_AGE_MAX);
  }

  private boolean hasRecent(ServiceList.Key key, String suffix, Duration ageMax) {
    long oldestMs = System.currentTimeMillis() - ageMax.toMillis();
    var isRecent = new AtomicBoolean();
    with(key, file -> isRecent.set(new File(file + suffix).lastModified() > oldestMs));
    return isRecent.get();
  }

  /** Null if the file is missing, or is a list that is too old. */
  static String read(Path file) throws IOException {
    try (var input = Files.newInputStream(file)) {
      if (isExpired(file)) return null;
      byte[] content = input.readNBytes(FILE_BYTES_MAX + 1);
      if (content.length > FILE_BYTES_MAX) throw new IOException(file + " is larger than 16 MiB");
      return new String(content, UTF_8);
    } catch (NoSuchFileException missing) {
      return null;
    }
  }

  static void write(Path file, String text) throws IOException {
    Files.deleteIfExists(file); // A write can fail, and must not leave the old list behind.
    // A temporary file has the mode 600.
    Path draft = Files.createTempFile(file.getParent(), file.getFileName() + ".", ".tmp");
    try {
      Files.move(Files.writeString(draft, text), file, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(draft);
    }
    if (!IS_SWEPT.getAndSet(true)) sweep(file.getParent());
  }

  /** False if the file is gone. */
  static boolean touch(Path file) throws IOException {
    try {
      Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
      return true;
    } catch (NoSuchFileException gone) {
      return false;
    }
  }

  private Path open() throws IOException {
    String user = PortOwner.callingUser();
    Path folder = Path.of(given.isEmpty() ? "/dev/shm/grapevine-lists-" + user : given);
    try {
      var rights = PosixFilePermissions.fromString("rwx------");
      Files.createDirectory(folder, PosixFilePermissions.asFileAttribute(rights));
    } catch (FileAlreadyExistsException exists) {
      // The check below decides whether it is ours.
    }
    var found = Files.readAttributes(folder, "unix:uid,mode,isDirectory", NOFOLLOW_LINKS);
    boolean isOwn = Integer.toUnsignedString((Integer) found.get("uid")).equals(user);
    boolean isPrivate = ((Integer) found.get("mode") & 077) == 0;
    if (isOwn && isPrivate && (Boolean) found.get("isDirectory")) return folder;
    throw new IOException(folder + " must be a folder of user " + user + " with the mode 700");
  }

  private String hash(List<?> key) throws NoSuchAlgorithmException {
    var client = Stream.of("java", discovery.identity());
    var identity = new Json(Stream.concat(client, key.stream()).toList());
    var digest = MessageDigest.getInstance("SHA-256");
    return HexFormat.of().formatHex(digest.digest(identity.toString().getBytes(UTF_8)));
  }

  private static void sweep(Path folder) throws IOException {
    try (var files = Files.newDirectoryStream(folder)) {
      for (Path file : files) {
        try {
          if (isExpired(file)) Files.delete(file);
        } catch (NoSuchFileException gone) {
          // Another process has renamed or deleted it.
        }
      }
    }
  }

  private static boolean isExpired(Path file) throws IOException {
    // Copies of keys do not expire, and GRAPEVINE_LISTS may name a folder with other files.
    if (!file.getFileName().toString().matches("[0-9a-f]{32,64}\\.json.*")) return false;
    return Files.getLastModifiedTime(file).toInstant().plus(AGE_MAX).isBefore(Instant.now());
  }
}
