#!/usr/bin/env bash
# Builds the program of an earlier commit, for tests that run a daemon of then beside one of now.
# usage: tests/compatibility/build_release.sh COMMIT
#
# Prints the path of the program; what is built already is only named. Takes ten minutes on two
# cores, and needs the section [released] of packages.txt, which ./dev soak installs. JOBS limits
# how many compilers run at once.
set -euo pipefail

(($# == 1)) || {
    echo 'usage: tests/compatibility/build_release.sh COMMIT' >&2
    exit 2
}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
commit=$(git rev-parse --verify --quiet --end-of-options "$1^{commit}") || {
    echo "error: this clone has no commit $1" >&2
    echo '  cure: if it is shallow, fetch the rest: git fetch --unshallow' >&2
    exit 1
}
folder=$PWD/build/released/${commit:0:7}
program=$folder/build/grapevine

if [[ ! -x $program ]]; then
    # The sources appear as a whole or not at all, so that an interrupted run leaves nothing half.
    if [[ ! -d $folder/source ]]; then
        rm -rf "$folder/unpacked"
        mkdir -p "$folder/unpacked"
        git archive "$commit" | tar -x -C "$folder/unpacked"
        mv "$folder/unpacked" "$folder/source"
    fi
    # A build type without flags of its own: -O0 compiles fastest and is quick enough for a test.
    # Another compiler than that of the release may have new warnings, which were errors: -w.
    cmake -S "$folder/source" -B "$folder/build" -G Ninja -DCMAKE_BUILD_TYPE=None \
        "-DCMAKE_CXX_FLAGS=-O0 -w" -DGRAPEVINE_TESTS=OFF -DGRAPEVINE_WEB=OFF >&2
    cmake --build "$folder/build" -j "${JOBS:-$(nproc)}" --target grapevine >&2
fi
printf '%s\n' "$program"
