package grapevine.scaladsl

import grapevine.{Json, ServiceHttpClient}
import java.net.http.HttpClient
import java.nio.file.Path
import java.util.concurrent.CompletionException
import org.apache.pekko.NotUsed
import org.apache.pekko.actor.typed.ActorRef
import org.apache.pekko.stream.scaladsl.{Source, SourceWithContext}
import org.apache.pekko.stream.{KillSwitch, Materializer}
import org.apache.pekko.util.ByteString
import scala.concurrent.duration._
import scala.concurrent.{Await, Future}
import scala.jdk.CollectionConverters._
import scala.jdk.DurationConverters._
import scala.jdk.FutureConverters._
import scala.jdk.OptionConverters._
import scala.util.control.NonFatal

object Client {
  private val AnswerTimeMax = 2.minutes // No query waits longer.

  /** What is not given comes from GRAPEVINE_URL and so on, or from the daemon's files. */
  def apply(
      overlay: Option[String] = None,
      url: Option[String] = None,
      token: Option[String] = None,
      tokenFile: Option[Path] = None,
      state: Option[Path] = None,
      ca: Option[Path] = None,
      timeout: FiniteDuration = 30.seconds
  ): Client = {
    val options = new grapevine.Options().timeout(timeout.toJava)
    overlay.foreach(options.overlay)
    url.foreach(options.url)
    token.foreach(options.token)
    tokenFile.foreach(options.tokenFile)
    state.foreach(options.state)
    ca.foreach(options.ca)
    new Client(new grapevine.Client(options))
  }
}

/** One overlay of the daemon of this host, which need not run yet. No call blocks. */
final class Client(java: grapevine.Client) extends Resource {
  private val threads = new Threads

  /** Flushes its publishers, deregisters its instances, and ends all else that it has opened. */
  def close(): Future[Unit] = threads.waiting {
    try java.close()
    finally threads.release()
  }

  /** Completes when the daemon has all registrations and subscriptions of this client. */
  def ready(): Future[Unit] = timed(_.ready())

  /** Any route; without a leading / it is below the overlay. The body has maps and sequences. */
  def request(method: String, path: String, body: Any = None): Future[Json] =
    timed(_.request(method, path, ToJava.json(body)))

  /** Gives the id of the event. Calls keep their order, and wait while a member cannot keep up. */
  def publish(topic: String, payload: ByteString, after: Seq[String] = Nil): Future[String] =
    threads.counted(java.publishAsync(topic, payload.toArray, after: _*).asScala)
  def publish(topic: String, text: String): Future[String] = publish(topic, ByteString(text))

  /** For many events whose ids you do not need. */
  def publisher(): Publisher = new Publisher(java.publisher(), threads)

  def subscribe(): Future[Subscription] = subscribe(Filter())
  def subscribe(topics: String*): Future[Subscription] = subscribe(Filter(topics))
  def subscribe(filter: Filter): Future[Subscription] =
    timed(java => new Subscription(java.subscribe(ToJava.filter(filter)), threads))

  /** Each run subscribes, takes items on demand, and unsubscribes at its end. */
  def source(filter: Filter): Source[Item, NotUsed] = Streams.of(subscribe(filter))(_.next())

  /** Each item has the cursor to store when it has been handled. */
  def sourceWithCursor(filter: Filter): SourceWithContext[Item, String, NotUsed] =
    SourceWithContext.fromTuples(Streams.of(subscribe(filter))(_.nextWithCursor()))

  /** Lists an instance while this process runs. */
  def register(service: Service): Future[Registration] =
    timed(java => new Registration(java.register(ToJava.service(service)), threads))

  /** Keeps a copy of the available instances that have all these tags. */
  def lookup(name: String, tags: String*): Future[Lookup] =
    // A lookup that has its list must not wait behind requests to a daemon that hangs.
    threads.waiting(new Lookup(java.lookup(name, tags: _*), threads, java.timeout))

  /** An HTTP client with the settings of this one, for which `http://web/` is the service web. */
  def httpClient(http: HttpClient): ServiceHttpClient = new ServiceHttpClient(java, http)

  /** The instances now and after each change. A slow reader skips lists. */
  def instances(name: String, tags: String*): Source[Seq[Instance], NotUsed] =
    Streams.of(lookup(name, tags: _*))(_.nextChange())

  def members(): Future[Seq[Member]] =
    timed(java => FromJava.seq(java.members()).map(FromJava.member))

  /** Sends messages until the actor stops, the switch is shut down, or the client is closed. */
  def watchMembers(actor: ActorRef[MemberEvent])(implicit materializer: Materializer): KillSwitch =
    Streams.watchMembers(this, actor)

  /** The record of the member with this name or id, or of this one. */
  def record(member: Option[String] = None): Future[Map[String, String]] =
    timed(java => FromJava.map(java.record(member.getOrElse(""))))
  def setRecord(key: String, value: String): Future[Unit] =
    timed(_.setRecord(key, value))
  def deleteRecord(key: String): Future[Unit] = timed(_.deleteRecord(key))

  /** A key of the shared map. */
  def get(key: String): Future[Option[Entry]] =
    timed(_.get(key).toScala.map(FromJava.entry))
  def put(key: String, value: ByteString, ttl: Option[FiniteDuration] = None): Future[Entry] =
    change(_.put(key, value.toArray, ttl.getOrElse(Duration.Zero).toJava))
  def put(key: String, text: String): Future[Entry] = put(key, ByteString(text))

  /** Changes a counter. */
  def add(key: String, amount: Long = 1): Future[Entry] = change(_.add(key, amount))
  def changeSet(
      key: String,
      add: Set[String] = Set.empty,
      remove: Set[String] = Set.empty
  ): Future[Entry] =
    change(_.changeSet(key, add.asJava, remove.asJava))
  def delete(key: String): Future[Unit] = timed(_.delete(key))

  /** All keys of the shared map that begin with the prefix, sorted. */
  def entries(prefix: String = ""): Future[Seq[Entry]] =
    timed(java => FromJava.seq(java.entries(prefix)).map(FromJava.entry))

  /** Waits for the present keys that begin with the prefix, and keeps a copy of them current. */
  def follow(prefix: String): Future[FollowedKeys] =
    timed(java => new FollowedKeys(java.follow(prefix), threads))

  /** Asks all members, or those that match conditions such as "dc=fra". */
  def ask(
      name: String,
      payload: ByteString = ByteString.empty,
      where: Seq[String] = Nil,
      timeout: FiniteDuration = 2.seconds
  ): Future[Query.Result] = timed { java =>
    val result = java.ask(name, payload.toArray, timeout.toJava, where: _*)
    val answers =
      FromJava.seq(result.answers).map(it => Query.Answer(it.member, FromJava.bytes(it.payload)))
    Query.Result(answers, FromJava.map(result.missing))
  }

  /** Answers the queries of this name, up to 64 at a time. A failure is logged. */
  def serve(name: String)(answer: Query => Future[ByteString]): Future[Handler] = {
    def reply(query: grapevine.Query) =
      try
        Await.result(
          answer(Query(query.sender, FromJava.bytes(query.payload))),
          Client.AnswerTimeMax
        )
      catch {
        case NonFatal(cause) => throw new CompletionException(cause)
      } // Java logs only unchecked ones.
    timed(java => new Handler(java.serve(name, reply(_).toArray), threads))
  }

  private def change(call: grapevine.Client => grapevine.Entry) = timed(
    call.andThen(FromJava.entry)
  )

  /** The wait for a thread is part of the timeout. */
  private def timed[A](call: grapevine.Client => A): Future[A] = {
    val begun = System.nanoTime()
    threads.request(call(java.withTimeout(java.timeout.minusNanos(System.nanoTime() - begun))))
  }
}
