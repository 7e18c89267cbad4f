#!/bin/sh
brokers=$(cat brokers)
# The drain and the longest request must together fit into the grace that `machine` gives.
exec grapevine service run ingest --port 8090 --http /health --drain 1s \
    --meta "kafka=$brokers" -- pipeline-python ingest "$ADDRESS" 8090 "$brokers"
