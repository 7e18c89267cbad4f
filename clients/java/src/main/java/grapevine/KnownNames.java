package grapevine;

import grapevine.GrapevineException.Closed;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Decides whether a host whose default port is written out is a service. */
final class KnownNames {
  private static final Duration ANSWER_TIME_MAX = Duration.ofSeconds(1);
  private static final int NAMES_MAX = 32; // At the limit, the oldest is closed.
  private final Map<String, Existence> followed = new LinkedHashMap<>();
  private final Lookups lookups;

  /** Unlike a list, it does not make the daemon miss a service of that name. */
  private static final class Existence extends Part {
    private final TimeLimit answerLimit = TimeLimit.after(ANSWER_TIME_MAX);
    private volatile boolean isService;
    private volatile String answeredIn = ""; // The id of the session.

    Existence(Session session, String name) {
      super(session, "lookups", Map.of("name", name, "only_existence", true));
    }

    /** Empty if the daemon has not said it, or if its "no" may be outdated. */
    Optional<Boolean> answer() {
      boolean isFollowed = error == null && session.isLive(answeredIn);
      return Optional.of(isService).filter(isYes -> isYes || isFollowed);
    }

    Optional<Boolean> awaitAnswer() {
      Session.await(lock, () -> error != null || answer().isPresent(), answerLimit);
      return answer();
    }

    @Override
    void take(Json item) {
      isService = item.is("is_service");
      answeredIn = session.id;
    }
  }

  KnownNames(Lookups lookups) {
    this.lookups = lookups;
  }

  CompletableFuture<Boolean> has(String name) {
    var known = lookups.hasInstances(name) ? Optional.of(true) : keptAnswer(name);
    if (known.isPresent()) return CompletableFuture.completedFuture(known.get());
    return CompletableFuture.supplyAsync(() -> find(name), work -> Session.thread(work).start());
  }

  private synchronized Optional<Boolean> keptAnswer(String name) {
    return Optional.ofNullable(followed.get(name)).flatMap(Existence::answer);
  }

  /** A request to a host without an address would fail, so it waits for an absent daemon. */
  private boolean find(String name) {
    if (lookups.hasSaved(name)) return true;
    try {
      return follow(name).awaitAnswer().orElseGet(() -> !resolves(name));
    } catch (Closed closed) {
      return false; // A closed client still lets requests to ordinary hosts pass.
    }
  }

  private synchronized Existence follow(String name) {
    Existence part = followed.get(name);
    if (part == null || part.error != null) {
      part = new Existence(lookups.session, name);
      lookups.session.insert(part);
      followed.put(name, part);
    }
    if (followed.size() > NAMES_MAX) {
      lookups.session.remove(followed.remove(followed.keySet().iterator().next()));
    }
    return part;
  }

  private static boolean resolves(String name) {
    try {
      return InetAddress.getAllByName(name).length > 0;
    } catch (UnknownHostException unknown) {
      return false;
    }
  }
}
