#!/bin/sh
set -e
setpriv --pdeathsig KILL pipeline-python ensemble prepare
# Without skipACL, reconfig needs a password. No part of this example has one.
exec grapevine service run zookeeper --port 2181 --tcp --drain 0s -- \
    pipeline-java servers -Xmx64m -Dzookeeper.skipACL=yes \
    org.apache.zookeeper.server.quorum.QuorumPeerMain "$PWD/zoo.cfg"
