package grapevine

/** Grapevine with futures, options and Pekko's streams: a layer over the Java client. */
package object scaladsl {
  type Refused = GrapevineException.Refused
  type Unavailable = GrapevineException.Unavailable
  type Closed = GrapevineException.Closed
  type NoInstance = GrapevineException.NoInstance
  type NotPublished = GrapevineException.NotPublished
  type NotSent = GrapevineException.NotSent
  type NoAnswer = GrapevineException.NoAnswer
}
