package grapevine;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Counts the open lookups of each list. It keeps no reference to them, and waits for no daemon. */
final class Lookups {
  final Session session;
  final ListFolder folder;
  final KnownNames known = new KnownNames(this);
  private final Map<ServiceList.Key, ServiceList> lists = new HashMap<>();

  Lookups(Session session) {
    this.session = session;
    folder = new ListFolder(session.http.discovery);
  }

  synchronized Lookup open(String service, List<String> tags) {
    var key = new ServiceList.Key(service, Set.copyOf(tags));
    ServiceList list = lists.get(key);
    if (list == null || list.error != null) {
      lists.values().removeIf(each -> each.error != null);
      list = new ServiceList(session, key, new SavedList(folder, key));
      session.insert(list);
      if (folder.isEnabled) list.takeSavedLater();
      lists.put(key, list);
    }
    return share(list);
  }

  /** It opens no lookup. */
  synchronized boolean hasInstances(String service) {
    ServiceList list = lists.get(new ServiceList.Key(service, Set.of()));
    return list != null && !list.owners.isEmpty();
  }

  boolean hasSaved(String service) {
    return folder.has(new ServiceList.Key(service, Set.of()));
  }

  /** The list must not have lost its last lookup. */
  synchronized Lookup share(ServiceList list) {
    list.lookupCount++;
    return new Lookup(this, list);
  }

  /** The last lookup of a list begins its deletion. */
  synchronized void release(ServiceList list) {
    if (--list.lookupCount > 0) return;
    lists.remove(list.key, list);
    session.remove(list);
  }
}
