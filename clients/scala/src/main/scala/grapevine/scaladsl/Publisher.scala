package grapevine.scaladsl

import org.apache.pekko.util.ByteString
import scala.concurrent.ExecutionContext.parasitic
import scala.concurrent.Future
import scala.util.control.NonFatal

/** Publishes many events in the order of the calls, and sends none twice. */
final class Publisher private[scaladsl] (java: grapevine.Publisher, threads: Threads)
    extends Resource {
  private var lastWaiting = Future.unit // The latest event that has found the buffer full.

  /** Completes when the event is in the buffer, which is at once unless that is full. */
  def publish(topic: String, payload: ByteString): Future[Unit] = synchronized {
    val bytes = payload.toArrayUnsafe()
    try
      if (lastWaiting.isCompleted && java.tryPublish(topic, bytes)) Future.unit
      else
        threads.counted {
          lastWaiting = afterWaitingEvents(java.publish(topic, bytes))
          lastWaiting
        }
    catch { case NonFatal(cause) => Future.failed(cause) }
  }
  def publish(topic: String, text: String): Future[Unit] = publish(topic, ByteString(text))

  /** Waits for all earlier events. Fails with `NotPublished` for failures since the last flush. */
  def flush(): Future[Unit] = afterWaitingEvents(java.flush())

  /** Flushes, and then accepts no more events. */
  def close(): Future[Unit] = afterWaitingEvents(java.close())

  private def afterWaitingEvents(call: => Unit): Future[Unit] =
    synchronized(lastWaiting).transformWith(_ => threads.waiting(call))(parasitic)
}
