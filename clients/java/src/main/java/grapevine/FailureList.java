package grapevine;

import grapevine.GrapevineException.Refused;
import grapevine.Publisher.Failure;
import java.util.ArrayList;
import java.util.List;

/** The failures of a publisher in their order. Equal neighbours are one range. */
final class FailureList {
  // At the limit, the last range grows, and then also covers events that were published.
  private static final int RANGES_MAX = 1024;
  private final List<Failure> ranges = new ArrayList<>();

  void add(Failure next) {
    Failure last = ranges.isEmpty() ? null : ranges.get(ranges.size() - 1);
    boolean continues = last != null && last.last() + 1 == next.first() && isAlike(last, next);
    if (continues || ranges.size() == RANGES_MAX) {
      boolean wasSent = last.wasSent() || !continues;
      ranges.set(ranges.size() - 1, new Failure(last.first(), next.last(), last.cause(), wasSent));
    } else {
      ranges.add(next);
    }
  }

  List<Failure> take() {
    var all = List.copyOf(ranges);
    ranges.clear();
    return all;
  }

  private static boolean isAlike(Failure one, Failure other) {
    if (one.cause() instanceof Refused left && other.cause() instanceof Refused right) {
      return left.status == right.status && left.field.equals(right.field);
    }
    return one.wasSent() == other.wasSent() && one.cause().getClass() == other.cause().getClass();
  }
}
