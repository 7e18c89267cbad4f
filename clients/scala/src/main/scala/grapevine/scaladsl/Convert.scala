package grapevine.scaladsl

import org.apache.pekko.util.ByteString
import scala.concurrent.duration._
import scala.jdk.CollectionConverters._
import scala.jdk.DurationConverters._

private object ToJava {
  def duration(time: Duration): java.time.Duration = time match {
    case finite: FiniteDuration => finite.toJava
    case _ => java.time.Duration.ofDays(36500)
  }

  def json(value: Any): Any = value match {
    case option: Option[_] => option.map(json).orNull
    case bytes: ByteString => bytes.toArray
    case fields: collection.Map[_, _] =>
      fields.map { case (key, each) => s"$key" -> json(each) }.asJava
    case list: Iterable[_] => list.map(json).toSeq.asJava
    case plain => plain
  }

  def filter(from: Filter): grapevine.Filter = {
    val to = new grapevine.Filter()
    if (from.topics ne NoList) to.topics(from.topics: _*)
    if (from.keys ne NoList) to.keys(from.keys: _*)
    if (from.services ne NoList) to.services(from.services: _*)
    if (from.members) to.members()
    if (from.records) to.records()
    if (from.fromOldest) to.fromOldest()
    from.cursor.foreach(to.cursor(_))
    to
  }

  def service(from: Service): grapevine.Service = {
    val to = new grapevine.Service(from.name).tags(from.tags: _*).status(from.status.java)
    from.port.foreach(to.port)
    from.id.foreach(to.id)
    from.address.foreach(to.address)
    from.weight.foreach(to.weight)
    from.needs.foreach(to.needs)
    from.policy.foreach(to.policy)
    if (from.external) to.external()
    to.metadata(from.metadata.asJava).checks(from.checks.map(check): _*)
  }

  private def check(from: Check): grapevine.Check = {
    val to = from.kind match {
      case Check.Http(target, method, headers, insecure) =>
        val http = grapevine.Check.http(target).headers(headers.asJava)
        method.foreach(http.method)
        if (insecure) http.insecure() else http
      case Check.Tcp(target) => target.fold(grapevine.Check.tcp())(grapevine.Check.tcp(_))
      case Check.Ttl(ttl) => grapevine.Check.ttl(ttl.toJava)
      case Check.Process => grapevine.Check.process()
    }
    from.name.foreach(to.name)
    from.interval.map(_.toJava).foreach(to.interval)
    from.timeout.map(_.toJava).foreach(to.timeout)
    from.rise.foreach(to.rise)
    from.fall.foreach(to.fall)
    from.removeAfter.map(_.toJava).foreach(to.removeAfter)
    to
  }
}

private object FromJava {
  // Java has null for a field that the daemon leaves out.
  def seq[A](list: java.util.List[A]): Seq[A] = Option(list).fold(Seq.empty[A])(_.asScala.toVector)
  def map[A](fields: java.util.Map[String, A]): Map[String, A] =
    Option(fields).fold(Map.empty[String, A])(_.asScala.toMap)
  def bytes(array: Array[Byte]): ByteString =
    Option(array).fold(ByteString.empty)(ByteString.fromArrayUnsafe)

  def item(from: grapevine.Item): Item = from match {
    case e: grapevine.Item.Event =>
      Item.Event(e.id, e.topic, bytes(e.payload), e.publisher, e.sequence, e.publishedAtMs)
    case gap: grapevine.Item.Gap => Item.Gap(gap.publisher, gap.first, gap.last)
    case missed: grapevine.Item.Missed => Item.Missed(missed.reason)
    case it: grapevine.Item.MemberChange => Item.MemberChange(it.kind, member(it.member))
    case it: grapevine.Item.RecordChange =>
      Item.RecordChange(it.member, map(it.changes).view.mapValues(Option(_)).toMap)
    case it: grapevine.Item.KeyChange => keyChange(it)
    case it: grapevine.Item.ServiceChange => Item.ServiceChange(it.kind, instance(it.instance))
  }

  def keyChange(from: grapevine.Item.KeyChange): Item.KeyChange =
    Item.KeyChange(from.key, Option(from.entry).map(entry))

  def member(from: grapevine.Member): Member =
    Member(from.id, from.name, from.status, seq(from.addresses), map(from.labels), from.isSelf)

  def instance(from: grapevine.Instance): Instance = Instance(
    from.id,
    from.name,
    from.address,
    Some(from.port).filter(_ != 0),
    from.endpoint,
    seq(from.tags),
    map(from.metadata),
    from.weight,
    from.status,
    from.isAvailable,
    from.host,
    from.hostId,
    map(from.labels),
    Option(from.rttUs).map(_.longValue.micros)
  )

  def entry(from: grapevine.Entry): Entry = from.`type` match {
    case "counter" => Entry.Counter(from.key, from.version, from.count)
    case "set" =>
      val set = Entry.Elements(from.key, from.version, seq(from.elements).toSet)
      set.unlisted = from.count - set.elements.size
      set
    case _ => Entry.Value(from.key, from.version, bytes(from.value))
  }

  def drainResult(from: grapevine.DrainResult): DrainResult = {
    def readers(list: java.util.List[grapevine.DrainResult.Reader]) =
      seq(list).map(it => Reader(it.host, it.kind, it.who, it.count, it.state, it.reason))
    DrainResult(from.isConfirmed, readers(from.readers), readers(from.behind))
  }
}
