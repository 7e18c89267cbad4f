package grapevine.scaladsl.testing

import grapevine.scaladsl.Client
import java.nio.file.Path
import java.util.concurrent.ConcurrentLinkedQueue
import scala.concurrent.Await
import scala.concurrent.duration.Duration

/** Throw-away daemons d0, d1, ... on loopback that know each other. Its calls block. */
final class Group(size: Int = 1) extends AutoCloseable {
  private val java = new grapevine.testing.Group(size)
  private val clients = new ConcurrentLinkedQueue[Client]

  /** The state folder of one daemon. */
  def state(index: Int = 0): Path = java.state(index)

  /** A new client of one daemon. It is closed with the group. */
  def client(index: Int = 0): Client = {
    val client = new Client(java.client(index))
    clients.add(client)
    client
  }

  /** Ends one daemon as a crash would. */
  def kill(index: Int): Unit = java.kill(index)

  def close(): Unit =
    try clients.forEach(client => Await.result(client.close(), Duration.Inf))
    finally java.close()
}
