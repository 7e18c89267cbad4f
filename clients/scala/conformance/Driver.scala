import grapevine.Json
import grapevine.scaladsl._
import grapevine.scaladsl.testing.Group
import java.io.PrintStream
import java.nio.charset.StandardCharsets.{ISO_8859_1, UTF_8}
import java.nio.file.Path
import org.apache.pekko.util.ByteString
import scala.collection.mutable
import scala.concurrent.duration._
import scala.concurrent.{Await, Future}
import scala.jdk.CollectionConverters._

/** Obeys the lines of the conformance suite. */
object Driver {
  private val parts = mutable.Map.empty[String, Resource]
  private var client: Client = _
  private var group: Group = _

  private implicit class Fields(json: Json) {
    private def has(key: String) = json.get(key).value != null
    def optional(key: String): Option[String] = Option.when(has(key))(json.text(key))
    def int(key: String): Option[Int] = Option.when(has(key))(json.number(key).toInt)
    def time(key: String): Option[FiniteDuration] = int(key).map(_.millis)
    def path(key: String): Option[Path] = optional(key).map(Path.of(_))
    def list(key: String): Seq[Json] = json.each(key).iterator.asScala.toSeq
    def texts(key: String): Seq[String] = list(key).map(_.text())
    def pairs(key: String): Map[String, String] = plain(json.get(key).value) match {
      case fields: Map[_, _] => fields.map { case (name, value) => s"$name" -> s"$value" }
      case _ => Map.empty
    }
    def payload: ByteString =
      ByteString(json.text("payload") * int("repeat").getOrElse(1), ISO_8859_1)
    def numbers: Iterator[ByteString] = (int("first").get to int("last").get).iterator
      .map(each => ByteString("0".repeat(int("size").get - s"$each".length) + each))
  }

  def main(arguments: Array[String]): Unit = {
    val output = new PrintStream(System.out, true, UTF_8)
    val lines = scala.io.Source.fromInputStream(System.in, "UTF-8").getLines().map(Json.parse)
    val (work, rest) = lines.span(_.text("do") != "end")
    work.foreach(line => output.println(new Json(answer(line))))
    rest.nextOption().map(_.text("how")).foreach {
      case "throw" => throw new IllegalStateException("asked to fail")
      case "exit" => sys.exit(1)
      case "signal" =>
        new ProcessBuilder("sh", "-c", s"kill ${ProcessHandle.current.pid}").start()
        Thread.sleep(1.hour.toMillis)
      case _ =>
    }
  }

  private def answer(line: Json): Any =
    try toJson(obey(line))
    catch errorOf

  private def errorOf: PartialFunction[Throwable, Any] = {
    case failed: NotPublished =>
      failed.failures.asScala.map(it => s"${it.first}-${it.last} ${errorOf(it.cause)}").asJava
    case refused: Refused => s"error: refused ${refused.status} ${refused.field}".trim
    case failure: Unavailable =>
      System.err.println(failure)
      if (failure.wasSent) "error: unknown outcome" else "error: unavailable"
    case _: Closed => "error: closed"
    case wrong: IllegalArgumentException =>
      wrong.printStackTrace()
      "error: invalid"
  }

  private def obey(line: Json): Any = {
    def keep(part: Future[Resource]): Unit = parts(line.text("part")) = result(part)
    line.text("do") match {
      case "connect" => client = connect(line)
      case "disconnect" => Option(client).map(_.close())
      case "ready" => client.ready()
      case "group_start" =>
        group = new Group(line.int("size").get)
        client = group.client()
        group.state().toString
      case "group_kill" => group.kill(line.int("index").get)
      case "group_close" => group.close()
      case "spawn" => new ProcessBuilder(line.texts("command"): _*).start().pid
      case "publisher" => parts(line.text("part")) = client.publisher()
      case "subscribe" => keep(client.subscribe(filter(line)))
      case "register" => keep(client.register(service(line)))
      case "lookup" => keep(client.lookup(line.text("name"), line.texts("tags"): _*))
      case "follow" => keep(client.follow(line.text("prefix")))
      case "serve" => keep(client.serve(line.text("name"))(echo))
      case verb =>
        line.optional("part").fold(request(verb, line))(name => onPart(verb, parts(name), line))
    }
  }

  private def request(verb: String, line: Json): Any = {
    val key = line.text("key")
    verb match {
      case "request" =>
        client.request(line.text("method"), line.text("path"), plain(line.get("body").value))
      case "publish" => client.publish(line.text("topic"), line.payload, line.texts("after"))
      case "publish_numbers" =>
        line.numbers.map(client.publish(line.text("topic"), _)).toVector.map(result).distinct.size
      case "members" => result(client.members()).map(it => s"${it.name} ${it.status}").sorted
      case "record" => client.record(line.optional("member"))
      case "set_record" => client.setRecord(key, line.text("value"))
      case "delete_record" => client.deleteRecord(key)
      case "get" => client.get(key)
      case "put" => client.put(key, line.payload, line.time("ttl_ms"))
      case "add" => client.add(key, line.number("amount"))
      case "change_set" =>
        client.changeSet(key, line.texts("add").toSet, line.texts("remove").toSet)
      case "delete" => client.delete(key)
      case "lookup_each" =>
        (1 to line.int("count").get).count(_ =>
          result(client.lookup(line.text("name"))).pick().nonEmpty
        )
      case "entries" => result(client.entries(line.text("prefix"))).size
      case "list" => client.entries(line.text("prefix"))
      case "set_size" =>
        result(client.changeSet(key, line.texts("add").toSet).mapTo[Entry.Elements]).count
      case "ask" =>
        val asked = client.ask(
          line.text("name"),
          line.payload,
          line.texts("where"),
          line.time("timeout_ms").get
        )
        val Query.Result(answers, missing) = result(asked)
        val texts = answers.map(it => s"${it.member}: ${describe(it.payload)}")
        (texts ++ missing.keys.map(name => s"$name is missing")).sorted
    }
  }

  private def onPart(verb: String, part: Resource, line: Json): Any = (verb, part) match {
    case ("close", _) => part.close()
    case ("send", it: Publisher) => it.publish(line.text("topic"), line.payload)
    case ("send_numbers", it: Publisher) =>
      // Calls overlap, so that the scenarios also check the order of those that wait for room.
      line.numbers.map(it.publish(line.text("topic"), _)).grouped(100).foreach(_.foreach(result))
    case ("flush", it: Publisher) =>
      result(it.flush())
      Nil
    case ("next", it: Subscription) => it.next()
    case ("tally", it: Subscription) => tally(it, line)
    case ("cursor", it: Subscription) => it.cursor
    case ("report", it: Registration) => it.report(health(line.text("status")), line.text("output"))
    case ("wait_for_drain", it: Registration) => it.whenAskedToEnd
    case ("drain", it: Registration) => it.drainFor(line.time("wait_ms").get)
    case ("drain_readers", it: Registration) =>
      val drained = result(line.time("timeout_ms").fold(it.drain())(it.drain(_)))
      Map[String, Any](
        "is_confirmed" -> drained.isConfirmed,
        "readers" -> drained.readers.map(r => s"${r.host} ${r.kind} ${r.count} ${r.state}").sorted,
        "behind" -> drained.behind.map(_.host).distinct.sorted
      )
    case ("text", it: FollowedKeys) => it.text(line.text("key"), "none")
    case ("copy", it: FollowedKeys) => it.entries
    case ("changes", it: FollowedKeys) => it.changes()
    case ("is_stale", it: FollowedKeys) => it.isStale
    case ("wait", it: Lookup) => it.waitFor(line.int("count").get)
    case ("instances", it: Lookup) => it.instances.map(describe).sorted
    case ("random", it: Lookup) => Seq.fill(500)(describe(it.random())).distinct.sorted
    case ("nearest", it: Lookup) => Seq.fill(500)(describe(it.nearest())).distinct.sorted
    case ("pick", it: Lookup) => Seq.fill(500)(describe(it.pick())).distinct.sorted
    case ("is_stale", it: Lookup) => it.isStale
    case ("failed", it: Lookup) => it.instances.filter(_.id == line.text("id")).foreach(it.failed)
    case ("call", it: Lookup) => Seq.fill(line.int("count").getOrElse(1))(call(it, line)).last
    case ("owners", it: Lookup) =>
      Seq.tabulate(line.int("count").get)(n => it.owner(s"é$n").map(_.id))
    // The scenarios write a zone id as RFC 6874 does, and java.net.URI does not.
    case ("endpoints", it: Lookup) =>
      it.instances.map(i => s"${i.id} ${i.endpoint} ${i.url.toString.replace("%", "%25")}").sorted
    case _ => sys.error(s"no verb $verb for this part")
  }

  private def call(lookup: Lookup, line: Json): Map[String, Any] = {
    val (outcomes, isIdempotent) = (line.texts("outcomes"), line.is("is_idempotent"))
    val tried = mutable.Buffer.empty[Instance]
    def attempt(instance: Instance): Future[String] = {
      tried += instance
      outcomes.take(tried.size).last match {
        case "ok" => Future.successful("ok")
        case "not_sent" => Future.failed(new NotSent(new Exception("asked to fail")))
        case "no_answer" => Future.failed(new NoAnswer(new Exception("asked to fail")))
        case _ => throw new IllegalStateException("asked to fail")
      }
    }
    val called = line
      .time("timeout_ms")
      .fold(lookup.call(isIdempotent)(attempt))(lookup.call(isIdempotent, _)(attempt))
    val outcome =
      try result(called)
      catch {
        case _: NotSent => "not_sent"
        case _: NoAnswer => "no_answer"
        case _: IllegalStateException => "other"
        case _: NoInstance => "error: no instance"
        case _: Unavailable => "error: unavailable"
      }
    Map("result" -> outcome, "attempts" -> tried.size, "instances" -> tried.distinct.size)
  }

  private def tally(subscription: Subscription, line: Json): Seq[String] = {
    val (last, size) = (line.number("last"), line.int("size").get)
    @annotation.tailrec
    def from(next: Long, kinds: Vector[String]): Seq[String] = {
      def plus(kind: String) = if (kinds.lastOption.contains(kind)) kinds else kinds :+ kind
      if (next > last) kinds
      else
        result(subscription.next()) match {
          case Some(event: Item.Event) if event.text == "0" * (size - s"$next".length) + next =>
            from(next + 1, plus("event"))
          case Some(Item.Gap(_, `next`, end)) => from(end + 1, plus("gap"))
          case Some(_: Item.Missed) => from(next, plus("missed"))
          case _ => plus(s"wrong at $next")
        }
    }
    from(line.number("first"), Vector.empty)
  }

  private def echo(query: Query): Future[ByteString] =
    if (query.text == "fail") Future.failed(new Exception("asked to fail"))
    else Future.successful(ByteString(s"${query.sender} asks ") ++ query.payload)

  private def result[A](future: Future[A]): A = Await.result(future, Duration.Inf)

  private def plain(value: Any): Any = value match {
    case fields: java.util.Map[_, _] => fields.asScala.view.mapValues(plain).toMap
    case list: java.util.List[_] => list.asScala.map(plain).toSeq
    case other => other
  }

  private def toJson(value: Any): Any = value match {
    case future: Future[_] => toJson(result(future))
    case Some(inner) => toJson(inner)
    case () => null
    case fields: Map[_, _] => fields.view.mapValues(toJson).toMap.asJava
    case list: Seq[_] => list.map(toJson).asJava
    case None | _: Item | _: Entry => describe(value)
    case other => other
  }

  private def describe(value: Any): String = value match {
    case option: Option[_] => option.fold("none")(describe)
    case bytes: ByteString => bytes.decodeString(ISO_8859_1)
    case event: Item.Event => s"event ${event.topic} ${describe(event.payload)}"
    case Item.Gap(_, first, last) => s"gap $first $last"
    case Item.Missed(reason) => s"missed $reason"
    case Item.MemberChange(kind, member) => s"member $kind ${member.name}"
    case Item.RecordChange(_, changes) =>
      changes
        .map { case (key, to) => s"$key=${describe(to)}" }
        .toSeq
        .sorted
        .mkString("record ", ",", "")
    case Item.KeyChange(key, entry) => s"key $key ${describe(entry)}"
    case Item.ServiceChange(kind, instance) => s"service $kind ${describe(instance)}"
    case it: Instance => s"${it.id}@${it.host}:${it.port.getOrElse(0)}"
    case it: Entry.Value => describe(it.payload)
    case it: Entry.Counter => it.count.toString
    case it: Entry.Elements => it.elements.toSeq.sorted.mkString(",")
    case other => other.toString
  }

  private def connect(line: Json) = Client(
    line.optional("overlay"),
    line.optional("url"),
    line.optional("token"),
    line.path("token_file"),
    line.path("state"),
    line.path("ca"),
    line.time("timeout_ms").getOrElse(30.seconds)
  )

  private def filter(line: Json) = {
    def list(key: String, default: Seq[String]) =
      if (line.get(key).value == null) default else line.texts(key)
    Filter(
      list("topics", Filter().topics),
      line.is("members"),
      line.is("records"),
      list("keys", Filter().keys),
      list("services", Filter().services),
      line.optional("cursor"),
      line.is("from_oldest")
    )
  }

  private def service(line: Json) = Service(
    line.text("name"),
    line.int("port"),
    line.optional("id"),
    line.optional("address"),
    line.texts("tags"),
    line.pairs("metadata"),
    line.int("weight"),
    health(line.optional("status").getOrElse("passing")),
    line.list("checks").map(check),
    line.int("needs"),
    line.optional("policy"),
    line.is("external")
  )

  private def check(it: Json) = Check(
    it.text("type") match {
      case "http" =>
        Check.Http(it.text("target"), it.optional("method"), it.pairs("headers"), it.is("insecure"))
      case "tcp" => Check.Tcp(it.optional("target"))
      case "ttl" => Check.Ttl(it.time("ttl_ms").get)
      case _ => Check.Process
    },
    it.optional("name"),
    it.time("interval_ms"),
    it.time("timeout_ms"),
    it.int("rise"),
    it.int("fall"),
    it.time("remove_after_ms")
  )

  /** The type Health has no other values, so an application cannot make this mistake. */
  private def health(name: String): Health = Seq(Health.Passing, Health.Warning, Health.Critical)
    .find(_.toString.equalsIgnoreCase(name))
    .getOrElse(throw new IllegalArgumentException(name))
}
