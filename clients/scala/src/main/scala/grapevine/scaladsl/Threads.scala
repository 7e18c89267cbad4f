package grapevine.scaladsl

import java.util.concurrent._
import scala.concurrent.{ExecutionContext, Future}
import scala.util.Try

/** Runs the blocking calls of one Java client, so that they block no thread of the application. */
private final class Threads {
  private val RequestsRunningMax = 64
  private val RequestsWaitingMax = 10000
  private val places = new Semaphore(RequestsRunningMax + RequestsWaitingMax)
  private val requests = new Pool(RequestsRunningMax, RequestsRunningMax, new LinkedBlockingQueue)
  private val waits = new Pool(0, Int.MaxValue, new SynchronousQueue)

  /** For a call that ends within a timeout. */
  def request[A](call: => A): Future[A] = counted(Future(call)(requests.context))

  /** Begins a request unless too many are waiting. */
  def counted[A](begin: => Future[A]): Future[A] =
    if (places.tryAcquire())
      Future.fromTry(Try(begin)).flatten.andThen(_ => places.release())(ExecutionContext.parasitic)
    else
      Future.failed(
        new RejectedExecutionException(
          s"$RequestsWaitingMax requests are waiting; start fewer at a time, such as with mapAsync"
        )
      )

  /** For a call that may last, or must not wait for requests. Each gets a thread. */
  def waiting[A](call: => A): Future[A] = Future(call)(waits.context)

  /** Idle threads end at once. Later calls still run, and learn from Java that it is closed. */
  def release(): Unit = Seq(requests, waits).foreach(_.setKeepAliveTime(1, TimeUnit.MILLISECONDS))

  private final class Pool(min: Int, max: Int, queue: BlockingQueue[Runnable])
      extends ThreadPoolExecutor(min, max, 1, TimeUnit.MINUTES, queue) {
    val context: ExecutionContext = ExecutionContext.fromExecutor(this)
    allowCoreThreadTimeOut(true)
    setThreadFactory { work =>
      val thread = new Thread(work, "grapevine-scala")
      thread.setDaemon(true)
      thread
    }
  }
}
