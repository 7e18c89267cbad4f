package grapevine;

import grapevine.GrapevineException.Closed;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The open publishers of a client. */
final class Publishers {
  private static final int OPEN_MAX = 256; // As many as a session has parts.
  private final EventRoutes routes;
  private final Set<Publisher> open = new HashSet<>();
  private boolean isClosed;

  Publishers(EventRoutes routes) {
    this.routes = routes;
  }

  synchronized Publisher open() {
    if (isClosed) throw new Closed();
    if (open.size() == OPEN_MAX) {
      throw new IllegalStateException(OPEN_MAX + " publishers are open; close some, or share one");
    }
    var publisher = new Publisher(routes, this::remove);
    open.add(publisher);
    return publisher;
  }

  /** Waits for their events. They log their failures. */
  void close() {
    List<Publisher> all;
    synchronized (this) {
      isClosed = true;
      all = List.copyOf(open);
    }
    all.forEach(Publisher::beginClosing);
    all.forEach(Publisher::awaitEnd);
  }

  private synchronized void remove(Publisher publisher) {
    open.remove(publisher);
  }
}
