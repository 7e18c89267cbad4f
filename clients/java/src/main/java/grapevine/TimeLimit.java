package grapevine;

import java.time.Duration;
import java.util.concurrent.locks.LockSupport;

/** The moment of the monotonic clock at which a call ends. All steps of the call share it. */
record TimeLimit(long endNanos) {
  static TimeLimit after(Duration time) {
    return new TimeLimit(System.nanoTime()).plus(time);
  }

  TimeLimit plus(Duration time) {
    return new TimeLimit(
        endNanos + (time.compareTo(Part.FOREVER) > 0 ? Part.FOREVER : time).toNanos());
  }

  /** This limit, or the given time from now if that is earlier. */
  TimeLimit atMost(Duration time) {
    TimeLimit other = after(time);
    return other.endNanos - endNanos < 0 ? other : this;
  }

  long nanosLeft() {
    return Math.max(0, endNanos - System.nanoTime());
  }

  Duration left() {
    return Duration.ofNanos(nanosLeft());
  }

  boolean isOver() {
    return nanosLeft() == 0;
  }

  void sleep() {
    while (!isOver()) {
      if (Thread.interrupted()) throw GrapevineException.interrupted(new InterruptedException());
      LockSupport.parkNanos(nanosLeft());
    }
  }
}
