package grapevine.scaladsl

import java.util.concurrent.atomic.AtomicBoolean
import org.apache.pekko.actor.typed.ActorRef
import org.apache.pekko.actor.typed.scaladsl.adapter._
import org.apache.pekko.stream.scaladsl.{Keep, Sink, Source}
import org.apache.pekko.stream.{
  KillSwitch,
  KillSwitches,
  Materializer,
  WatchedActorTerminatedException
}
import org.apache.pekko.{Done, NotUsed}
import scala.concurrent.ExecutionContext.parasitic
import scala.concurrent.Future

private object Streams {

  /** Each run opens a part, reads it on demand, and closes it however the stream ends. */
  def of[P <: Part, A](open: => Future[P])(read: P => Future[Option[A]]): Source[A, NotUsed] =
    Source.unfoldResourceAsync[A, P](() => open, read, _.close().map(_ => Done)(parasitic))

  def watchMembers(client: Client, actor: ActorRef[MemberEvent])(implicit
      materializer: Materializer
  ): KillSwitch = {
    // The list must be read after the daemon has the subscription, or a change could be lost.
    def current: Source[MemberEvent, NotUsed] = Source
      .lazyFuture(() => client.ready().flatMap(_ => client.members())(parasitic))
      .map[MemberEvent](MemberEvent.Current)
    val patiently = current.recoverWithRetries(-1, { case _: Unavailable => current })
    val isFirst = new AtomicBoolean(true)
    // The first item is made up, and asks for the list.
    val items = of(client.subscribe(Filter(members = true))) { subscription =>
      if (isFirst.getAndSet(false)) Future.successful(Some(Item.Missed("start")))
      else subscription.next()
    }
    items
      .flatMapConcat {
        case Item.MemberChange(kind, member) => Source.single(MemberEvent.Changed(kind, member))
        case _: Item.Missed => patiently
        case _ => Source.empty
      }
      .viaMat(KillSwitches.single)(Keep.right)
      .watch(actor.toClassic)
      .recoverWithRetries(
        1,
        {
          case _: WatchedActorTerminatedException => Source.empty
          case cause => Source.single(MemberEvent.Failed(cause))
        }
      )
      .to(Sink.foreach(actor ! _))
      .run()
  }
}
