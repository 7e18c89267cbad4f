#!/usr/bin/env bash
# fit_in_memory.sh obeys the smallest of the free memory and the limits of our cgroups.
set -euo pipefail

SCRIPT=$(dirname "${BASH_SOURCE[0]}")/fit_in_memory.sh
ROOT=$(mktemp -d)
trap 'rm -rf "$ROOT"' EXIT

# expect COUNT FILE TEXT: how many processes of 1 GiB fit after this file was written too.
expect() {
    local count
    echo "$3" >"$ROOT/$2"
    count=$("$SCRIPT" 1024 "$ROOT")
    [[ $count != "$1" ]] || return 0
    echo "error: with '$3' in $2, $count processes fit, and not $1"
    exit 1
}

mkdir -p "$ROOT"/{proc/self,sys/fs/cgroup/{memory,slice/unit}}
echo 0::/slice/unit >"$ROOT/proc/self/cgroup"
expect 32 proc/meminfo "MemAvailable: $((32 << 20)) kB"
expect 32 sys/fs/cgroup/slice/unit/memory.max max
expect 32 sys/fs/cgroup/memory/memory.limit_in_bytes 9223372036854771712
expect 16 sys/fs/cgroup/memory/memory.limit_in_bytes $((16 << 30))
expect 8 sys/fs/cgroup/slice/memory.max $((8 << 30))
expect 3 sys/fs/cgroup/memory.max $(((4 << 30) - 1))
expect 1 proc/meminfo "MemAvailable: 1000 kB"
