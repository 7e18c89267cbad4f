#!/usr/bin/env bash
# Runs the benchmarks. ./dev bench builds first.
#
#   bench/run.sh                    all but those that compare with other systems
#   bench/run.sh NAME...            these, in turn
#   bench/run.sh NAME OPTION...     one
#   bench/run.sh --smallest         all, as smallest.txt says; a missed goal is no failure
#
# GRAPEVINE_BINARY is the daemon under test, GRAPEVINE_BENCH_DIR where micro benchmarks were built.
set -euo pipefail
cd "$(dirname "$0")/.."
export GRAPEVINE_BINARY=${GRAPEVINE_BINARY:-$PWD/build/bench/grapevine}
export GRAPEVINE_BENCH_DIR=${GRAPEVINE_BENCH_DIR:-$PWD/build/bench}
export PYTHONDONTWRITEBYTECODE=1

MISSED=4                 # As in goals.py.
SMALLEST_SECONDS_MAX=900 # The first run of a line can include a build of NATS.
LOGS=build/log/benchmarks

declare -A programs
for file in bench/*.py bench/*/run bench/*/main.cpp; do
    name=${file#bench/} && name=${name%%[./]*}
    # The other files are parts of a script.
    if [[ -x $file ]]; then
        programs[$name]=$file
    elif [[ $file == *.cpp && ! -f bench/$name.py ]]; then
        programs[bench_$name]=$GRAPEVINE_BENCH_DIR/bench_$name
    fi
done
mapfile -t names < <(printf '%s\n' "${!programs[@]}" | sort)

are_names() {
    local word
    for word in "$@"; do [[ -n $word && -n ${programs[$word]:-} ]] || return 1; done
}

run_each() {
    local name failed=0
    for name in "$@"; do
        echo "== $name"
        "${programs[$name]}" || failed=1
    done
    return "$failed"
}

# run_lines 'NUMBER NAME OPTION...'...: in turn. The option PROGRAM stands for the daemon.
run_lines() {
    local line words log code started
    for line in "$@"; do
        read -ra words <<<"$line"
        words=("${words[@]/#PROGRAM/$GRAPEVINE_BINARY}")
        log=$LOGS/${words[1]}-${words[0]}.txt code=0 started=$SECONDS
        timeout --foreground --verbose --kill-after 10 "$SMALLEST_SECONDS_MAX" \
            bench/run.sh "${words[@]:1}" >"$log" 2>&1 || code=$?
        if ((code == 0 || code == MISSED)); then
            printf 'ok  %4d s  %s\n' $((SECONDS - started)) "${line#* }"
        else
            printf '%s\nFAILED  bench/run.sh %s: exit code %d, see %s\n' \
                "$(tail -n 15 "$log" | sed 's/^/    /')" "${words[*]:1}" "$code" "$log"
        fi
    done
}

run_smallest() {
    local name number line lines=()
    for name in "${names[@]}"; do
        grep -Eq "^$name( |$)" bench/smallest.txt ||
            echo "FAILED  $name has no smallest size: add a line to bench/smallest.txt"
    done
    while IFS=: read -r number line; do
        if [[ -n $line ]]; then
            lines+=("$number $line")
        else
            # Without the trap, a job in the background would ignore Ctrl-C.
            (trap - INT && run_lines "${lines[@]}") </dev/null &
            lines=()
        fi
    done < <(grep -nv '^#' bench/smallest.txt && echo)
    wait
}

if (($# == 0)); then
    own=()
    for name in "${names[@]}"; do [[ ${programs[$name]} == */run ]] || own+=("$name"); done
    run_each "${own[@]}"
elif [[ $* == --smallest ]]; then
    rm -rf "$LOGS" && mkdir -p "$LOGS"
    run_smallest | tee "$LOGS/results"
    awk '/^ok / { passed++ } /^FAILED / { failed++ }
         END { printf "%d passed, %d failed\n", passed, failed; exit failed > 0 }' "$LOGS/results"
elif (($# > 1)) && are_names "$@" && [[ ${programs[$1]} != */run ]]; then
    run_each "$@"
elif are_names "$1"; then
    exec "${programs[$1]}" "${@:2}"
else
    echo "error: no benchmark '$1': give only --smallest, or one of: ${names[*]}" >&2
    exit 2
fi
