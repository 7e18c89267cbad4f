#!/usr/bin/env bash
# Builds the program of the latest release, for tests that run its daemon beside today's.
#
# Prints the path of the program. All clones share it, in ~/.cache/grapevine/released. A build takes
# some minutes, and needs clang 19. JOBS limits how many compilers run at once.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
release=$(jq -r .commit tests/compatibility/interfaces/release.json)
commit=$(git rev-parse --verify --quiet "$release^{commit}") || {
    echo "error: this clone has no commit $release" >&2
    echo '  cure: if it is shallow, fetch the rest: git fetch --unshallow' >&2
    exit 1
}
folder=$PWD/build/released/${commit:0:7}
# The program needs the shared libraries of the system that has built it.
system=$({ uname -m && cat /etc/os-release; } | sha1sum | cut -c1-8)
kept=${XDG_CACHE_HOME:-$HOME/.cache}/grapevine/released/$commit-$system
mkdir -p "${kept%/*}"
exec 9>"$kept.lock"
flock 9

if [[ ! -x $kept ]]; then
    rm -rf "$folder"
    mkdir -p "$folder/source"
    git archive "$commit" | tar -x -C "$folder/source"
    # The build type of the preset dev compiles fastest. Unoptimized daemons fall behind under load.
    cmake -S "$folder/source" -B "$folder/build" --preset dev -DGRAPEVINE_TESTS=OFF \
        -DGRAPEVINE_WEB=OFF >&2
    CCACHE_BASEDIR=$folder/source \
        cmake --build "$folder/build" -j "${JOBS:-$(nproc)}" --target grapevine >&2
    strip -o "$kept.new" "$folder/build/grapevine"
    mv "$kept.new" "$kept"
    rm -rf "$folder"
fi
printf '%s\n' "$kept"
