#!/usr/bin/env bash
# Same seed, same trace: plays scenarios, and links of the lab, with two builds of the program, and
# compares the hashes of everything that happened. ./dev runs it with g++ -O2 and clang -O1.
#
# usage: tests/determinism.sh GRAPEVINE OTHER_GRAPEVINE
set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
first=${1:?the first program}
second=${2:?the second program}
members=12
seeds=(1)
[[ ${GRAPEVINE_SOAK:-} != 1 ]] || seeds=(1 2 3)
results=$(mktemp)
trap 'rm -f "$results"' EXIT

links=(
    'experiment=rumor&members=200&loss=0.1&actions=500:kill:3;900:rumor:20'
    'experiment=rumor&members=200&rounds=own&algorithm=push-pull&fanout=3'
    'experiment=rumor&members=200&algorithm=tree'
    'experiment=sync&members=20&loss=0.1'
    'experiment=average&members=100&loss=0.1'
    'experiment=average&members=100&method=push-sum'
    'experiment=detection&members=12&duration_ms=8000&actions=4000:kill:3'
    'experiment=group&members=12&duration_ms=8000&actions=3000:rumor:3;4000:partition:0-3;6000:heal'
    'experiment=story&duration_ms=12000&actions=1000:add:1;3000:add:1;6000:kill:0;10000:add:1'
    'experiment=service&duration_ms=12000&crash=machine&actions=6000:kill:2;10000:restart:2'
)

# compare WHAT ARGUMENT...: runs each program with the arguments, the first one twice.
compare() {
    local what=$1 program hashes=()
    shift
    for program in "$first" "$first" "$second"; do
        hashes+=("$("$program" "$@" --json | jq -er .trace_hash)")
    done
    if [[ -n ${hashes[0]} && ${hashes[*]} == "${hashes[0]} ${hashes[0]} ${hashes[0]}" ]]; then
        echo "$what: ${hashes[0]}"
    else
        echo "error: $what: ${hashes[0]}, again ${hashes[1]}, other ${hashes[2]}"
    fi
}
export -f compare
export first second

# A line for each comparison: its name and the arguments, parted by tabs.
list() {
    local scenario seed link
    for scenario in "$root"/lab/scenarios/*.toml; do
        for seed in "${seeds[@]}"; do
            printf '%s --seed %s\tsim\t%s\t--members\t%s\t--seed\t%s\n' \
                "$(basename "$scenario")" "$seed" "$scenario" "$members" "$seed"
        done
    done
    for link in "${links[@]}"; do printf '%s\tlab\trun\t%s\n' "$link" "$link"; done
}

# shellcheck disable=SC2016  # The inner shell expands it.
list | xargs -P "$(nproc)" -d '\n' -n 1 bash -c 'IFS=$'"'\\t'"' read -ra words <<<"$1"
    compare "${words[@]}"' _ | tee "$results"

compared=$(wc -l <"$results")
different=$(grep -c '^error: ' "$results" || true)
if ((compared == 0)); then
    echo "error: no scenario in lab/scenarios"
    exit 1
fi
echo "$compared compared, $different different"
((different == 0))
