/** Client of the Grapevine gossip daemon. */
module grapevine.client {
  exports grapevine;
  exports grapevine.testing;
}
