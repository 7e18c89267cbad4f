#!/bin/sh
# The metadata shows everybody with which list this process was started.
exec grapevine service run kafka --port 9092 --tcp --drain 0s \
    --meta "zookeeper=$(sed -n 's/^zookeeper.connect=//p' kafka.properties)" -- \
    pipeline-java servers -Xmx192m kafka.Kafka kafka.properties
