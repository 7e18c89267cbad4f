/** Client of the Grapevine gossip daemon. */
module grapevine.client {
  requires static com.fasterxml.jackson.core; // The jar contains a renamed copy.
  requires static java.net.http;

  exports grapevine;
  exports grapevine.testing;
}
