import grapevine.scaladsl._
import java.io.PrintStream
import java.nio.charset.StandardCharsets.UTF_8
import org.apache.pekko.actor.ActorSystem
import org.apache.pekko.stream.scaladsl.{Sink, Source}
import scala.concurrent.Await
import scala.concurrent.duration.Duration
import scala.util.Using

/** A chat with presence: Chat NAME */
object Chat {
  def main(arguments: Array[String]): Unit = arguments match {
    case Array(name) =>
      implicit val system: ActorSystem = ActorSystem("chat")
      try Using.resource(Client())(chat(_, name))
      finally system.terminate()
    case _ =>
      System.err.println("usage: Chat NAME")
      sys.exit(2)
  }

  private def chat(client: Client, name: String)(implicit system: ActorSystem): Unit = {
    val out = new PrintStream(System.out, true, UTF_8)
    Await.result(client.subscribe("chat.message"), Duration.Inf).source.runForeach {
      case event: Item.Event => out.println(event.text)
      case _ => out.println("* messages may be missing")
    }
    client
      .instances("chat")
      .map(_.map(_.id).sorted.mkString(", "))
      .prepend(Source.single(""))
      .sliding(2)
      .collect { case Seq(before, now) if now != before => s"* here: $now" }
      .runWith(Sink.foreach(out.println(_: String)))
    Await.result(client.register(Service("chat", id = Some(name))), Duration.Inf)
    for (line <- scala.io.Source.fromInputStream(System.in, "UTF-8").getLines())
      Await.result(client.publish("chat.message", s"$name: $line"), Duration.Inf)
  }
}
