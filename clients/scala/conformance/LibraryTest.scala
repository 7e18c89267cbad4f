import grapevine.scaladsl._
import grapevine.scaladsl.testing.Group
import java.net.{InetAddress, ServerSocket}
import java.nio.file.Files
import java.util.concurrent.{LinkedBlockingQueue, RejectedExecutionException, TimeUnit}
import org.apache.pekko.actor.ActorSystem
import org.apache.pekko.actor.typed.scaladsl.Behaviors
import org.apache.pekko.actor.typed.scaladsl.adapter._
import org.apache.pekko.stream.Attributes
import org.apache.pekko.stream.scaladsl.{Keep, Sink}
import org.apache.pekko.util.ByteString
import scala.concurrent.duration._
import scala.concurrent.{Await, Future}
import scala.jdk.CollectionConverters._
import scala.util.{Try, Using}

/** What the scenarios cannot see: streams, actors and threads. */
object LibraryTest {
  private val Patience = 40.seconds
  private implicit lazy val system: ActorSystem = ActorSystem("test")

  def main(arguments: Array[String]): Unit =
    try {
      Using.resource(new Group(2)) { group =>
        sourcesTakeOnDemandAndResume(group.client())
        theEndOfAStreamClosesItsPart(group.client())
        sourcesEndWithRefusalsAndWithTheClient(group.client())
        membersAreMessages(group)
      }
      requestsAreLimited()
      theWaitForAThreadIsPartOfTheTimeout()
      until("all threads have ended")(threadsOf("grapevine").isEmpty)
    } finally system.terminate()

  private def sourcesTakeOnDemandAndResume(client: Client): Unit = {
    val subscription = result(client.subscribe("n"))
    for (number <- 1 to 20) result(client.publish("n", s"$number"))
    val filter = Filter(Seq("n"), fromOldest = true)
    val all = result(client.sourceWithCursor(filter).asSource.take(20).runWith(Sink.seq))
    assert(all.map(pair => text(pair._1)) == (1 to 20).map(_.toString))
    def after(cursor: String) =
      text(result(client.source(Filter(Seq("n"), cursor = Some(cursor))).runWith(Sink.head)))
    assert(after(all(4)._2) == "6")

    val queue =
      subscription.source.runWith(Sink.queue[Item]().addAttributes(Attributes.inputBuffer(1, 1)))
    assert(result(queue.pull()).map(text).contains("1"))
    result(client.members()) // A source without back pressure would read on meanwhile.
    val untaken = after(subscription.cursor).toInt
    assert(untaken <= 5, s"it has read up to $untaken, more than the buffer of the sink")
    queue.cancel()
  }

  private def theEndOfAStreamClosesItsPart(client: Client): Unit = {
    val lists = client.instances("web").runWith(Sink.queue[Seq[Instance]]())
    assert(result(lists.pull()).contains(Nil))
    result(client.register(Service("web", Some(80))))
    assert(result(lists.pull()).get.map(_.port) == Seq(Some(80)))
    def readers = result(client.request("GET", "services/web/readers")).each("readers").count
    until("the daemon has the reader")(readers == 1)
    lists.cancel()
    until("the lookup is closed")(readers == 0)

    // This stream is cancelled while it waits for an item.
    val quiet = result(client.subscribe("quiet"))
    val queue = quiet.source.runWith(Sink.queue[Item]())
    until("the stream waits")(waitingSubscriptions == 1)
    queue.cancel()
    until("the stream has stopped waiting")(waitingSubscriptions == 0)
    assert(result(quiet.next()).isEmpty)
  }

  private def sourcesEndWithRefusalsAndWithTheClient(client: Client): Unit = {
    val wrong = Try(result(client.source(Filter(Seq("a*"))).run()))
    assert(wrong.failed.get.isInstanceOf[Refused])
    val done = result(client.subscribe("quiet")).source.toMat(Sink.ignore)(Keep.right).run()
    result(client.close())
    result(done)
  }

  private final class Watch(client: Client) {
    private val messages = new LinkedBlockingQueue[MemberEvent]
    val actor = system.spawnAnonymous(Behaviors.receiveMessage[MemberEvent] { message =>
      messages.put(message)
      Behaviors.same
    })
    val switch = client.watchMembers(actor)

    def next(): MemberEvent = Option(messages.poll(Patience.toSeconds, TimeUnit.SECONDS)).get
    def skipTo(wanted: PartialFunction[MemberEvent, Unit]): Unit =
      Iterator.continually(next()).collectFirst(wanted).get
  }

  private def membersAreMessages(group: Group): Unit = {
    val closed = group.client()
    result(closed.close())
    assert(new Watch(closed).next().asInstanceOf[MemberEvent.Failed].cause.isInstanceOf[Closed])

    val steady = new Watch(group.client(0))
    val all = steady.next().asInstanceOf[MemberEvent.Current].members
    assert(all.map(_.name).sorted == Seq("d0", "d1"))

    // This client's daemon appears only after several timeouts, and is then replaced.
    val link = group.state().resolveSibling("link")
    Using.resource(Client(state = Some(link), timeout = 500.millis)) { client =>
      val moving = new Watch(client)
      def expectListOf(name: String) = moving.skipTo {
        case MemberEvent.Current(members) if members.exists(it => it.isSelf && it.name == name) =>
      }
      for (_ <- 1 to 3) assert(Try(result(client.ready())).isFailure)
      Files.createSymbolicLink(link, group.state(1))
      expectListOf("d1")
      group.kill(1)
      Files.delete(link)
      Files.createSymbolicLink(link, group.state(0))
      expectListOf("d0")
      steady.skipTo { case MemberEvent.Changed("died", member) if member.name == "d1" => }

      until("both streams wait")(waitingSubscriptions == 2)
      moving.switch.shutdown()
      until("the switch has ended one subscription")(waitingSubscriptions == 1)
      system.stop(steady.actor.toClassic)
      until("the end of the actor has ended the other")(waitingSubscriptions == 0)
    }
  }

  private def requestsAreLimited(): Unit = {
    val nowhere = Files.createTempDirectory("gv")
    Files.delete(nowhere)
    val client = Client(state = Some(nowhere), timeout = 1.hour)
    val accepted = Seq.fill(64 + 10000)(client.publish("t", ByteString.empty))
    assert(Try(result(client.members())).failed.get.isInstanceOf[RejectedExecutionException])
    result(client.close())
    assert(accepted.forall(each => Try(result(each)).failed.get.isInstanceOf[Closed]))
  }

  private def theWaitForAThreadIsPartOfTheTimeout(): Unit =
    Using.resource(new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) { silent =>
      val url = s"http://127.0.0.1:${silent.getLocalPort}"
      Using.resource(Client(Some("test"), Some(url), timeout = 1.second)) { client =>
        // With a second for each round of 64, the last one would need longer than the test waits.
        val last = Seq.fill(64 * 50)(client.members()).last
        assert(Try(result(last)).failed.get.isInstanceOf[Unavailable])
      }
    }

  private def threadsOf(name: String) =
    Thread.getAllStackTraces.asScala.filter(_._1.getName.startsWith(name)).values

  private def waitingSubscriptions =
    threadsOf("grapevine-scala").count(_.exists(_.getClassName == "grapevine.Subscription"))

  private def text(item: Item) = item.asInstanceOf[Item.Event].text

  private def result[A](future: Future[A]): A = Await.result(future, Patience)

  private def until(what: String)(isDone: => Boolean): Unit = {
    val deadline = Patience.fromNow
    while (!isDone) {
      assert(deadline.hasTimeLeft(), s"expected that $what")
      Thread.sleep(10)
    }
  }
}
