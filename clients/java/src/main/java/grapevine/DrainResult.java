package grapevine;

import java.util.List;

/** The end of a drain. If the daemon gave no answer, it is not confirmed and has no readers. */
public record DrainResult(boolean isConfirmed, List<Reader> readers) {
  /**
   * Programs on one host that use a service. The state is confirmed, assumed, behind or refused.
   */
  public record Reader(
      String host, String kind, String who, int count, String state, String reason) {
    public Reader {
      who = who == null ? "" : who;
      reason = reason == null ? "" : reason;
    }
  }

  /** The readers that may still send requests to the instance. */
  public List<Reader> behind() {
    return readers.stream()
        .filter(each -> !each.state.equals("confirmed") && !each.state.equals("assumed"))
        .toList();
  }
}
