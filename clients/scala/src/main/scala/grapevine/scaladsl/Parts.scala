package grapevine.scaladsl

import grapevine.Lookup.Repeat
import java.time.{Duration => JavaDuration}
import org.apache.pekko.NotUsed
import org.apache.pekko.stream.scaladsl.Source
import scala.concurrent.duration._
import scala.concurrent.{Await, Future}
import scala.jdk.DurationConverters._
import scala.jdk.FutureConverters._
import scala.jdk.OptionConverters._
import scala.util.{Success, Try, Using}

/** The client, and what it opens. `Using` closes it, and blocks until that is done. */
trait Resource {
  def close(): Future[Unit]
}
object Resource {
  implicit val releasable: Using.Releasable[Resource] = it => Await.result(it.close(), Duration.Inf)
}

sealed abstract class Part(java: grapevine.Part, threads: Threads) extends Resource {
  def close(): Future[Unit] = threads.waiting(java.close())
}

/** Answers the queries of one name until it is closed. */
final class Handler private[scaladsl] (java: grapevine.Handler, threads: Threads)
    extends Part(java, threads)

/** Items in order, for one reader. */
final class Subscription private[scaladsl] (java: grapevine.Subscription, threads: Threads)
    extends Part(java, threads) {

  /** The position after the last item that `next` has given. Store it to continue there. */
  def cursor: String = java.cursor()

  /** None after the timeout, or when the subscription is closed. */
  def next(timeout: Duration = Duration.Inf): Future[Option[Item]] = read(timeout)(identity)

  /** Takes items on demand. The end of the stream closes the subscription. */
  def source: Source[Item, NotUsed] = Streams.of(Future.successful(this))(_.next())

  private[scaladsl] def nextWithCursor(): Future[Option[(Item, String)]] =
    read(Duration.Inf)(_ -> cursor)

  /** An item that has arrived needs no other thread. */
  private def read[A](timeout: Duration)(result: Item => A): Future[Option[A]] =
    Try(take(Duration.Zero).map(result)) match {
      case Success(None) => threads.waiting(take(timeout).map(result))
      case outcome => Future.fromTry(outcome)
    }

  private def take(timeout: Duration) =
    java.next(ToJava.duration(timeout)).toScala.map(FromJava.item)
}

/** An instance that is listed until it is closed, or this process ends. */
final class Registration private[scaladsl] (java: grapevine.Registration, threads: Threads)
    extends Part(java, threads) {

  /** Sets its health until the next report. */
  def report(status: Health, output: String = ""): Future[Unit] =
    threads.waiting(java.report(status.java, output))

  /** True when an operator asks the instance to end, or deregisters it; false when it is closed. */
  lazy val whenAskedToEnd: Future[Boolean] = threads.waiting(java.awaitDrain())

  /** Leaves all lists, then waits until the readers of the service have the new list. */
  def drain(timeout: FiniteDuration = 30.seconds): Future[DrainResult] =
    threads.waiting(FromJava.drainResult(java.drainReaders(timeout.toJava)))

  /** Leaves all lists, then waits for a fixed time and asks nobody. */
  def drainFor(time: FiniteDuration): Future[Unit] = threads.waiting(java.drain(time.toJava))
}

/** A copy of the keys below a prefix. Reads use whole keys, and do not wait. */
final class FollowedKeys private[scaladsl] (java: grapevine.FollowedKeys, threads: Threads)
    extends Resource {
  // It is no Part, so that matches on that sealed class stay exhaustive.
  def close(): Future[Unit] = threads.waiting(java.close())

  /** Throws IllegalArgumentException for a key outside the prefix. */
  def get(key: String): Option[Entry] = java.get(key).toScala.map(FromJava.entry)

  /** The value as UTF-8, or the default if the key has none. */
  def text(key: String, default: String = ""): String = java.text(key, default)

  /** Sorted by key. */
  def entries: Seq[Entry] = FromJava.seq(java.entries()).map(FromJava.entry)

  /** True while the daemon does not keep the copy current. */
  def isStale: Boolean = java.isStale()

  /** The keys that differ from the last call; at first all do. Empty at the timeout or the end. */
  def changes(timeout: Duration = Duration.Inf): Future[Seq[Item.KeyChange]] =
    threads.waiting(FromJava.seq(java.changes(ToJava.duration(timeout))).map(FromJava.keyChange))
}

/** A copy of the chosen instances of a service. */
final class Lookup private[scaladsl] (
    java: grapevine.Lookup,
    threads: Threads,
    clientTimeout: JavaDuration
) extends Part(java, threads) {
  private lazy val changes = java.changes().iterator()

  def instances: Seq[Instance] = FromJava.seq(java.instances()).map(FromJava.instance)

  /** By their weights. */
  def random(): Option[Instance] = java.random().toScala.map(FromJava.instance)

  /** True while the daemon does not keep the list current. The last list stays in use. */
  def isStale: Boolean = java.isStale()

  /** As `random`, but without the instances that have failed, unless all have. */
  def pick(): Option[Instance] = java.pick().toScala.map(FromJava.instance)

  /** Picks and calls avoid this instance for ten seconds. */
  def failed(instance: Instance): Unit = java.instances().forEach { each =>
    if (each.id == instance.id && each.hostId == instance.hostId) java.failed(each)
  }

  /**
   * Tries another instance after `NotSent`, and after `NoAnswer` if the call is idempotent. If an
   * attempt is running at the timeout, the call fails with a `TimeoutException`.
   */
  def call[A](isIdempotent: Boolean = false, timeout: Duration = clientTimeout.toScala)(
      attempt: Instance => Future[A]
  ): Future[A] = {
    val repeat = if (isIdempotent) Repeat.IDEMPOTENT else Repeat.UNSENT
    java
      .callAsync[A](
        repeat,
        ToJava.duration(timeout),
        (it: grapevine.Instance) => attempt(FromJava.instance(it)).asJava
      )
      .asScala
  }

  /** One of those on the host with the shortest round trip. */
  def nearest(): Option[Instance] = java.nearest().toScala.map(FromJava.instance)

  /** The same as `grapevine owners KEY --service NAME`, in every language. */
  def owner(key: String): Option[Instance] = java.owner(key).toScala.map(FromJava.instance)

  /** Waits for at least so many instances. False after the timeout, or when it is closed. */
  def waitFor(count: Int = 1, timeout: Duration = Duration.Inf): Future[Boolean] =
    threads.waiting(java.await(count, ToJava.duration(timeout)))

  private[scaladsl] def nextChange(): Future[Option[Seq[Instance]]] =
    threads.waiting(
      Option.when(changes.hasNext)(FromJava.seq(changes.next()).map(FromJava.instance))
    )
}
