package grapevine.scaladsl

import java.net.URI
import org.apache.pekko.util.ByteString
import scala.concurrent.duration.FiniteDuration

/** An empty list that a filter can tell from one that the application has given. */
private object NoList extends Seq[String] {
  def apply(index: Int): String = List.empty[String](index)
  def length: Int = 0
  def iterator: Iterator[String] = Iterator.empty
}

/**
 * What to follow. If it names nothing: all events. One that has only empty lists is refused.
 * `keys` are prefixes in the shared map.
 */
final case class Filter(
    topics: Seq[String] = NoList,
    members: Boolean = false,
    records: Boolean = false,
    keys: Seq[String] = NoList,
    services: Seq[String] = NoList,
    cursor: Option[String] = None,
    fromOldest: Boolean = false
)

/** An instance to register. What is not given has the daemon's default. */
final case class Service(
    name: String,
    port: Option[Int] = None,
    id: Option[String] = None,
    address: Option[String] = None,
    tags: Seq[String] = Nil,
    metadata: Map[String, String] = Map.empty,
    weight: Option[Int] = None,
    status: Health = Health.Passing,
    checks: Seq[Check] = Nil,
    needs: Option[Int] = None,
    policy: Option[String] = None,
    external: Boolean = false
)

/** What an application says of itself. An instance that is critical is in no list. */
sealed abstract class Health(private[scaladsl] val java: grapevine.Health)
object Health {
  case object Passing extends Health(grapevine.Health.PASSING)
  case object Warning extends Health(grapevine.Health.WARNING)
  case object Critical extends Health(grapevine.Health.CRITICAL)
}

/** A test that the daemon repeats. What is not given has the daemon's default. */
final case class Check(
    kind: Check.Kind,
    name: Option[String] = None,
    interval: Option[FiniteDuration] = None,
    timeout: Option[FiniteDuration] = None,
    rise: Option[Int] = None,
    fall: Option[Int] = None,
    removeAfter: Option[FiniteDuration] = None
)
object Check {
  sealed trait Kind

  /** The target is a path on the port of the instance, or a URL. */
  final case class Http(
      target: String,
      method: Option[String] = None,
      headers: Map[String, String] = Map.empty,
      insecure: Boolean = false
  ) extends Kind {
    override def toString: String = s"Http($target)" // Headers may hold secrets.
  }
  final case class Tcp(target: Option[String] = None) extends Kind
  final case class Ttl(ttl: FiniteDuration) extends Kind
  case object Process extends Kind
}

/** What carries bytes. */
sealed trait Payload {
  def payload: ByteString
  def text: String = payload.utf8String
}

/** What a subscription delivers. */
sealed trait Item
object Item {
  final case class Event(
      id: String,
      topic: String,
      payload: ByteString,
      publisher: String,
      sequence: Long,
      publishedAtMs: Long
  ) extends Item
      with Payload

  /** These events of this publisher are lost. Their topics are unknown. */
  final case class Gap(publisher: String, first: Long, last: Long) extends Item

  /** Items may be missing here: read members, records and keys again if you keep a copy. */
  final case class Missed(reason: String) extends Item
  final case class MemberChange(kind: String, member: Member) extends Item

  /** Keys of the record of the member with this id. A deleted one has no value. */
  final case class RecordChange(member: String, changes: Map[String, Option[String]]) extends Item
  final case class KeyChange(key: String, entry: Option[Entry]) extends Item
  final case class ServiceChange(kind: String, instance: Instance) extends Item
}

/** What `Client.watchMembers` sends to an actor. */
sealed trait MemberEvent
object MemberEvent {

  /** All members: first, and again whenever changes may have been missed. */
  final case class Current(members: Seq[Member]) extends MemberEvent
  final case class Changed(kind: String, member: Member) extends MemberEvent

  /** No further message follows. */
  final case class Failed(cause: Throwable) extends MemberEvent
}

/** A daemon of the overlay. Its status is alive, suspect, dead or left. */
final case class Member(
    id: String,
    name: String,
    status: String,
    addresses: Seq[String],
    labels: Map[String, String],
    isSelf: Boolean
)

/** A service on one host. `endpoint` is such as 10.0.0.7:80 or [fd00::7]:80. */
final case class Instance(
    id: String,
    name: String,
    address: String,
    port: Option[Int],
    endpoint: String,
    tags: Seq[String],
    metadata: Map[String, String],
    weight: Int,
    status: String,
    isAvailable: Boolean,
    host: String,
    hostId: String,
    labels: Map[String, String],
    rtt: Option[FiniteDuration]
) {

  /** Without a path. A zone id is not escaped, as Java's HTTP clients need it. */
  def url: URI =
    URI.create(
      if (port.isEmpty && address.contains(':')) s"http://[$address]" else s"http://$endpoint"
    )
}

/** A key of the shared map. */
sealed trait Entry {
  def key: String
  def version: String
}
object Entry {
  final case class Value(key: String, version: String, payload: ByteString)
      extends Entry
      with Payload
  final case class Counter(key: String, version: String, count: Long) extends Entry
  final case class Elements(key: String, version: String, elements: Set[String]) extends Entry {
    // It is no parameter, so that a pattern has three fields, as for the other entries.
    private[scaladsl] var unlisted = 0L

    /** Of all elements. Writes and subscriptions list only 1,024 of them. */
    def count: Long = elements.size + unlisted
  }
}

/** A question of the member with this name. */
final case class Query(sender: String, payload: ByteString) extends Payload
object Query {
  final case class Answer(member: String, payload: ByteString) extends Payload

  /** `missing` has the names of the members that should have answered, with reasons. */
  final case class Result(answers: Seq[Answer], missing: Map[String, String])
}

/** The end of a drain. The readers `behind` may still send requests to the instance. */
final case class DrainResult(isConfirmed: Boolean, readers: Seq[Reader], behind: Seq[Reader])

/** Programs on one host that use a service. The state is confirmed, assumed, behind or refused. */
final case class Reader(
    host: String,
    kind: String,
    who: String,
    count: Int,
    state: String,
    reason: String
)
