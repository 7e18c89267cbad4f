#!/usr/bin/env bash
# Builds the program of an earlier commit, for tests that run a daemon of then beside one of now.
# usage: tests/compatibility/build_release.sh COMMIT
#
# Prints the path of the program. All clones share these programs, in ~/.cache/grapevine/released.
# A build takes some minutes, and needs the section [released] of packages.txt, which
# ./dev test upgrades installs. JOBS limits how many compilers run at once.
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
program=$folder/grapevine
# The program needs the shared libraries of the system that has built it.
system=$({ uname -m && cat /etc/os-release; } | sha1sum | cut -c1-8)
kept=${XDG_CACHE_HOME:-$HOME/.cache}/grapevine/released/$commit-$system
mkdir -p "$folder" "${kept%/*}"
exec 9>"$kept.lock"
flock 9

if [[ ! -x $kept ]]; then
    # The sources appear as a whole or not at all, so that an interrupted run leaves nothing half.
    if [[ ! -d $folder/source ]]; then
        rm -rf "$folder/unpacked"
        mkdir -p "$folder/unpacked"
        git archive "$commit" | tar -x -C "$folder/unpacked"
        mv "$folder/unpacked" "$folder/source"
    fi
    # A build type without flags of its own: clang with -O0 compiles fastest, and is quick enough
    # for a test. Another compiler than that of the release may have new warnings: -w.
    cmake --fresh -S "$folder/source" -B "$folder/build" -G Ninja -DCMAKE_BUILD_TYPE=None \
        -DCMAKE_CXX_COMPILER=clang++-19 "-DCMAKE_CXX_FLAGS=-O0 -w" -DGRAPEVINE_TESTS=OFF \
        -DGRAPEVINE_WEB=OFF >&2
    cmake --build "$folder/build" -j "${JOBS:-$(nproc)}" --target grapevine >&2
    strip -o "$kept.new" "$folder/build/grapevine"
    mv "$kept.new" "$kept"
    rm -rf "$folder/source" "$folder/build"
fi
# The hosts of tests see the checkout, but not the home folder.
cmp -s "$kept" "$program" || install "$kept" "$program"
printf '%s\n' "$program"
