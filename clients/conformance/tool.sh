#!/usr/bin/env bash
# tool.sh LANGUAGE missing|lint|format|install: runs that function of LANGUAGE/conformance/tasks.sh
# in the folder of the library. Once the tools are there, no network is used.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../$1"
LIBRARY=$PWD
OUT=$(realpath -m "../../build/libraries/$1")         # What `install` makes.
TOOLS=$(realpath -m "../../build/libraries/tools/$1") # What is downloaded.
OUTSIDE=$(mktemp -d)                                  # Where a user's project would be.
trap 'rm -rf "$OUTSIDE"' EXIT
mkdir -p "$OUT" "$TOOLS"

# Prints those of the commands that are not installed.
absent() {
    local name
    for name in "$@"; do command -v "$name" >/dev/null || echo "$name"; done
}

# program NAME COMMAND...: makes $OUT/NAME run the command.
program() {
    printf '#!/usr/bin/env bash\nexec %s"$@"\n' "$(printf '%q ' "${@:2}")" >"$OUT/$1"
    chmod +x "$OUT/$1"
}

# readme_block TAG N: the Nth block of code with this tag in the README.
readme_block() {
    awk -v tag="$1" -v n="$2" '/^```/ { on = (substr($0, 4) == tag && ++seen == n); next } on' \
        "$LIBRARY/README.md"
}

# replace OLD NEW: copies its input with that change, and fails if the input lacks OLD.
replace() {
    local text
    text=$(cat)
    [[ $text == *"$1"* ]] || { echo "error: the README no longer has: $1" >&2 && return 1; }
    printf '%s\n' "${text/"$1"/"$2"}"
}

# shellcheck source=/dev/null
source conformance/tasks.sh
"task_$2"
