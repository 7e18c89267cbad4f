#!/bin/sh
# usage: fit_in_memory.sh MEBIBYTES [ROOT]     ROOT has proc and sys; only tests name it.
# Prints how many processes of this size the free memory holds, and at least 1. ./dev and CMake
# limit their compilers with it.
set -eu
cd "${2:-/}"

# A container sees the memory of its host, so the limits of our cgroup and its parents count too.
limit_files() {
    echo sys/fs/cgroup/memory/memory.limit_in_bytes # cgroups 1
    cgroup=$(sed -n 's/^0:://p' proc/self/cgroup)
    while [ -n "$cgroup" ]; do
        echo "sys/fs/cgroup$cgroup/memory.max"
        cgroup=${cgroup%/*}
    done
    echo sys/fs/cgroup/memory.max
}

limit_files | awk -v size="$1" '
    BEGIN {
        while ((getline <"proc/meminfo") > 0) if ($1 == "MemAvailable:") bytes = $2 * 1024
    }
    (getline limit <$0) > 0 && limit ~ /^[0-9]+$/ && limit + 0 < bytes { bytes = limit + 0 }
    END {
        count = int(bytes / 1048576 / size)
        print (count > 0 ? count : 1)
    }'
