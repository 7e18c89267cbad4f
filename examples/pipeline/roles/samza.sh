#!/bin/sh
# A job pauses while partitions are reassigned. --fall 10 keeps it listed during that pause.
exec grapevine service run samza --port 8091 --http /health --fall 10 --drain 0s \
    --meta "zookeeper=$(sed -n 's/.*zk.connect=//p' samza.properties)" \
    --meta "kafka=$(sed -n 's/.*bootstrap.servers=//p' samza.properties)" -- \
    pipeline-java samza -Xmx128m CountLines samza.properties "$ADDRESS" 8091
