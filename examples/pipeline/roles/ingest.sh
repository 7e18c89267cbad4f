#!/bin/sh
brokers=$(cat brokers)
exec grapevine service run ingest --port 8090 --http /health --meta "kafka=$brokers" -- \
    pipeline-python ingest "$ADDRESS" 8090 "$brokers"
