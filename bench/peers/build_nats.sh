#!/usr/bin/env bash
# Builds build/peers/nats-server for all benchmarks, in the version of bench/throughput/go.mod.
set -euo pipefail
cd "$(dirname "$0")/../throughput"
exec go build -buildvcs=false -o ../../build/peers/nats-server github.com/nats-io/nats-server/v2
