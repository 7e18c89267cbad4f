# shellcheck shell=bash
# Part of ./dev: runs steps, each into its own log, and sums up.
#
# A step NAME is the function step_NAME. It calls run_logged, run_ctest, run_pytest, skip_step and
# note_step.

LOG_FOLDER=build/log
STEPS_FAILED=0
STEP_ROWS=() # "name|result|seconds|processor seconds|note", for the table at the end
TESTS_PASSED=0
TESTS_FAILED=0
TESTS_SKIPPED=0
# Steps that mostly wait for daemons, and steps that only compute. The second kind starts with the
# first of the first kind, and uses the processor time that is left.
WAITING_STEPS=''
COMPUTING_STEPS=''
# Lanes of steps that run beside the others at the usual priority, by the step that starts each.
declare -A SIDE_LANES=()
declare -A LANE_OF=() # For each step that runs in the background, the process that performs it.
STEP_PID=''
declare -A UNREPORTED=() # For each such step until its result is shown, its number.
PASS_FOLDER=build/passed
declare -A INPUT_HASH=() # For each step whose pass is remembered there, the hash of its inputs.

if [[ -t 1 && -z ${NO_COLOR:-} && ${TERM:-dumb} != dumb ]]; then
    RED=$'\e[31m' GREEN=$'\e[32m' YELLOW=$'\e[33m' BOLD=$'\e[1m' PLAIN=$'\e[0m'
else
    RED='' GREEN='' YELLOW='' BOLD='' PLAIN=''
fi

say() { printf '%s\n' "$*"; }
say_error() {
    printf '%serror:%s %s\n' "$RED" "$PLAIN" "$1" >&2
    shift
    (($# == 0)) || printf '%s\n' "$@" >&2
}
minutes_and_seconds() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

# Runs a command, having written it to the log and noted it as the one to replay. A failure ends the
# step.
run_logged() {
    printf '%q ' "$@" >"$LOG_FOLDER/$STEP.command"
    printf '\n+ %s\n' "$(cat "$LOG_FOLDER/$STEP.command")"
    "$@" || exit 1
}

# Runs ctest; what it counts goes into the sum, and a failure ends the step. No test found is a
# failure: a claim that nobody makes does not hold. CTEST_SECONDS limits one test, and
# CTEST_WRAPPER names a program that starts ctest.
run_ctest() {
    run_logged ${CTEST_WRAPPER:+"$CTEST_WRAPPER"} ctest "$@" --output-on-failure \
        --timeout "${CTEST_SECONDS:-300}" --no-tests=error
}

# The same for pytest. With AS_ROOT set, it runs with tools/as_root.sh.
run_pytest() {
    run_logged ${AS_ROOT:+tools/as_root.sh} pytest-3 --verbose --durations=10 "$@"
}

# Ends the step without verdict; the reason is shown.
skip_step() {
    printf '%s\n' "$*" >"$LOG_FOLDER/$STEP.skipped"
    exit 0
}

# note_step TEXT: shown beside the result of the step, if it passes.
note_step() { printf '%s\n' "$*" >"$LOG_FOLDER/$STEP.note"; }

# skip_if_unchanged FILE...: for a step whose result depends only on these files. If SKIP_UNCHANGED
# is set, ends it when it has passed with the same files before.
skip_if_unchanged() {
    local inputs=$LOG_FOLDER/$STEP.inputs
    { sha1sum "$@" && env | sed -n '/^GRAPEVINE_/p'; } | sort >"$inputs"
    if [[ -n ${SKIP_UNCHANGED:-} ]] && cmp -s "$inputs" "$LOG_FOLDER/$STEP.passed"; then
        skip_step "unchanged since it passed; to run it: ./dev test $STEP"
    fi
    rm -f "$LOG_FOLDER/$STEP.passed"
}

# Reads names of files, and prints their hashes and which are executable. Some may be deleted.
describe_files() {
    local file present=()
    while IFS= read -r file; do
        [[ ! -f $file ]] || present+=("$file")
        [[ ! -x $file ]] || echo "executable $file"
    done
    printf '%s\n' "${present[@]}" | xargs -d '\n' sha1sum --
}

# hash_of_inputs STEP: of its function, the variables GRAPEVINE_*, and the files that `inputs_of`
# lists, committed or not. Prints nothing if it lists none.
hash_of_inputs() (
    shopt -s inherit_errexit
    set -e
    names=$(inputs_of "$1")
    [[ -n $names ]] || exit 0
    {
        declare -f "step_$1"
        env | sed -n '/^GRAPEVINE_/p' | LC_ALL=C sort
        LC_ALL=C sort -u <<<"$names" | describe_files
    } | sha1sum | cut -d' ' -f1
)

# remember_passes STEP...: call it before anything is built for these steps. A pass is kept only if
# the inputs are still the same at its end.
remember_passes() {
    local name
    mkdir -p "$PASS_FOLDER"
    for name in "$@"; do INPUT_HASH[$name]=$(hash_of_inputs "$name"); done
}

# keep_pass STEP RESULT...
keep_pass() {
    local hash=${INPUT_HASH[$1]:-}
    [[ -z $hash || $hash != "$(hash_of_inputs "$1")" ]] || echo "$hash ${*:2}" >"$PASS_FOLDER/$1"
}

# If SKIP_UNCHANGED is set and the step has passed with the same inputs, adds that result to the
# table. Otherwise it fails.
resume_step() {
    local hash seconds processor passed skipped note
    [[ -n ${SKIP_UNCHANGED:-} && -s $PASS_FOLDER/$1 ]] || return 1
    read -r hash seconds processor passed skipped note <"$PASS_FOLDER/$1"
    [[ $hash == "${INPUT_HASH[$1]:-}" ]] || return 1
    TESTS_PASSED=$((TESTS_PASSED + passed))
    TESTS_SKIPPED=$((TESTS_SKIPPED + skipped))
    STEP_ROWS+=("$1|passed|$seconds|$processor|$note${note:+, }in an earlier run")
}

# run_steps NAME...: all of them, also after one that failed.
run_steps() {
    local index=0 name left=()
    mkdir -p "$LOG_FOLDER"
    for name in "$@"; do resume_step "$name" || left+=("$name"); done
    set -- "${left[@]}"
    for name in "$@"; do
        rm -f "$LOG_FOLDER/$name".{skipped,note,command,result,inputs}
        [[ -z ${INPUT_HASH[$name]:-} ]] || rm -f "$PASS_FOLDER/$name"
        : >"$LOG_FOLDER/$name.txt"
    done
    LANE_OF=()
    trap interrupt_steps INT TERM
    for name in "$@"; do
        index=$((index + 1))
        [[ " $WAITING_STEPS " != *" $name "* ]] || start_lane 19 "$COMPUTING_STEPS" "$index" "$@"
        start_lane 0 "${SIDE_LANES[$name]:-}" "$index" "$@"
        if [[ -z ${LANE_OF[$name]:-} ]]; then
            run_step "$name" "[$index/$#]"
        elif [[ -n ${UNREPORTED[$name]:-} ]]; then
            STEP_PID=${LANE_OF[$name]}
            await_step "$name" "[$index/$#]"
        fi
    done
    trap - INT TERM
}

# Steps have process groups of their own, so that this ends all that they have started.
interrupt_steps() {
    local group
    for group in $STEP_PID "${LANE_OF[@]}"; do kill -- -"$group" 2>/dev/null || true; done
    printf '\ninterrupted\n'
    exit 130
}

# Leaves the exit code, the seconds and the processor's seconds in NAME.result.
perform_step() {
    local code=0 real user system TIMEFORMAT='%0R %0U %0S'
    {
        time {
            # With `&`, because `||` would switch off `set -e` inside.
            STEP=$1 "step_$1" >"$LOG_FOLDER/$1.txt" 2>&1 </dev/null &
            wait $! 2>>"$LOG_FOLDER/$1.txt" || code=$?
        }
    } 2>"$LOG_FOLDER/$1.times"
    read -r real user system < <(tail -n 1 "$LOG_FOLDER/$1.times")
    echo "$code $real $((user + system))" >"$LOG_FOLDER/$1.result"
}

# start_lane NICENESS STEPS BEGUN NAME...: of the names after the first BEGUN, performs those that
# are among the steps and in no lane yet, one after the other, in the background.
start_lane() {
    local niceness=$1 steps=$2 index=$3 name names=()
    shift 3
    for name in "${@:index+1}"; do
        index=$((index + 1))
        [[ " $steps " == *" $name "* && -z ${LANE_OF[$name]:-} ]] || continue
        names+=("$name")
        UNREPORTED[$name]="[$index/$#]"
    done
    ((${#names[@]} > 0)) || return 0
    set -m
    (
        set +m
        ((niceness == 0)) || renice -n "$niceness" -p $BASHPID >/dev/null
        for name in "${names[@]}"; do CTEST_SECONDS=1200 perform_step "$name"; done
    ) &
    for name in "${names[@]}"; do LANE_OF[$name]=$!; done
    set +m
}

# run_step NAME NUMBER
run_step() {
    rm -f "$LOG_FOLDER/$1.result" # It may be named twice.
    set -m
    (
        set +m
        perform_step "$1"
    ) &
    STEP_PID=$!
    set +m
    await_step "$@"
}

# await_step NAME NUMBER: STEP_PID performs it.
await_step() {
    unset "UNREPORTED[$1]"
    [[ -t 1 ]] || printf '%s %s ...\n' "$2" "${1//_/ }"
    show_progress "$2" "${1//_/ }" "$LOG_FOLDER/$1.txt" "$SECONDS"
    finish_step "$@"
}

# So that a failure in the background shows at once, and an interruption loses no result.
finish_ended_steps() {
    local name
    for name in "${!UNREPORTED[@]}"; do
        [[ -s $LOG_FOLDER/$name.result ]] || continue
        [[ ! -t 1 ]] || printf '\r\e[K'
        finish_step "$name" "${UNREPORTED[$name]}"
        unset "UNREPORTED[$name]"
    done
}

# On a terminal one line that is written over every second; in a log a line a minute.
show_progress() {
    local number=$1 name=$2 log=$3 started=$4 elapsed said=0 last
    while [[ ! -s ${log%.txt}.result ]] && kill -0 "$STEP_PID" 2>/dev/null; do
        finish_ended_steps
        elapsed=$((SECONDS - started))
        if [[ -t 1 ]]; then
            last=$(tail -c 400 "$log" 2>/dev/null | tr -d '\r\e' | sed '/^ *$/d' | tail -n 1)
            printf '\r\e[K%s %s %s  %.*s' "$number" "$name" "$(minutes_and_seconds "$elapsed")" \
                "$((${COLUMNS:-80} - 30))" "$last"
        elif ((elapsed >= said + 60)); then
            said=$elapsed
            printf '%s %s at %s: %.60s\n' "$number" "$name" "$(minutes_and_seconds "$elapsed")" \
                "$(tail -n 1 "$log")"
        fi
        sleep 0.2
    done
    [[ ! -t 1 ]] || printf '\r\e[K'
}

finish_step() {
    local name=$1 number=$2 log=$LOG_FOLDER/$1.txt code=1 seconds=0 processor=0 result note=''
    local passed_before=$TESTS_PASSED skipped_before=$TESTS_SKIPPED
    # A step that was killed leaves no result, and has failed.
    [[ ! -s ${log%.txt}.result ]] || read -r code seconds processor <"${log%.txt}.result"
    CTEST_FAILED=0
    if count_tests "$name"; then
        note=$CTEST_NOTE
    fi
    if ((code != 0)); then
        result=failed
        STEPS_FAILED=$((STEPS_FAILED + 1))
        # What failed outside of ctest (a build, a format) counts as one.
        ((CTEST_FAILED > 0)) || TESTS_FAILED=$((TESTS_FAILED + 1))
    elif [[ -f $LOG_FOLDER/$name.skipped ]]; then
        result=skipped
        note=$(cat "$LOG_FOLDER/$name.skipped")
    else
        result=passed
        [[ ! -f $LOG_FOLDER/$name.note ]] || note+=${note:+, }$(<"$LOG_FOLDER/$name.note")
        [[ ! -f $LOG_FOLDER/$name.inputs ]] || mv "$LOG_FOLDER/$name".{inputs,passed}
        keep_pass "$name" "$seconds" "$processor" $((TESTS_PASSED - passed_before)) \
            $((TESTS_SKIPPED - skipped_before)) "$note"
    fi
    [[ $result == skipped || -z ${LANE_OF[$name]:-} ]] || note+="${note:+, }beside other steps"
    STEP_ROWS+=("$name|$result|$seconds|$processor|$note")
    printf '%s %s: %s in %s%s\n' "$number" "${name//_/ }" "$(coloured "$result")" \
        "$(minutes_and_seconds "$seconds")" "${note:+ ($note)}"
    ((code == 0)) || show_failure "$name" "$log"
}

# Prints how many tests ran, failed and were skipped, by the closing lines of all runs of ctest,
# GoogleTest and pytest in a step. Prints nothing without such lines.
sums_of_step() {
    awk -F '[ ,]+' '/^[0-9]+% tests passed, / { failed += $4; total += $9 }
         /^\+ / { is_ctest = / ctest / } # It repeats the output of a failed GoogleTest.
         !is_ctest && /^\[=+\] [0-9]+ tests? from .* ran\./ { total += $2 }
         !is_ctest && /^\[  FAILED  \] .* \([0-9]+ ms\)$/ { failed++ }
         !is_ctest && /^\[  SKIPPED \] [0-9]+ tests?\.$/ { skipped += $4 }
         /^[ \t]+[0-9]+ - .* \(Skipped\)$/ { skipped++ }
         /^(=+ )?[0-9]+ (passed|failed|skipped|deselected|error)/ {
             for (at = 2; at <= NF; at++) {
                 if ($at ~ /^(passed|failed|skipped|errors?)$/) total += $(at - 1)
                 if ($at ~ /^(failed|errors?)$/) failed += $(at - 1)
                 if ($at == "skipped") skipped += $(at - 1)
             }
         }
         END { if (total) print total, failed + 0, skipped + 0 }' "$LOG_FOLDER/$1.txt"
}

# Adds the tests of a step to the sums, and says them in CTEST_FAILED and CTEST_NOTE. Fails when the
# step came to no sum.
count_tests() {
    local total skipped passed
    read -r total CTEST_FAILED skipped < <(sums_of_step "$1") || {
        CTEST_FAILED=0
        return 1
    }
    passed=$((total - CTEST_FAILED - skipped))
    TESTS_FAILED=$((TESTS_FAILED + CTEST_FAILED))
    TESTS_SKIPPED=$((TESTS_SKIPPED + skipped))
    TESTS_PASSED=$((TESTS_PASSED + passed))
    CTEST_NOTE="$passed passed, $CTEST_FAILED failed"
    ((skipped == 0)) || CTEST_NOTE+=", $skipped skipped"
}

# The lines that look like the cause, the end of the log, and what to type.
show_failure() {
    local name=$1 log=$2
    printf '%s-- %s: lines with errors --%s\n' "$BOLD" "$log" "$PLAIN"
    grep -nE 'error[: ]|ERROR: |FAILED|Failure$|\*\*\*(Failed|Exception|Timeout)|Assertion|seed' \
        "$log" | grep -vE ' Passed | PASSED |^[0-9]+:tests/\S+ *$|[0-9]:? +Start +[0-9]+: ' |
        head -n 20 | cut -c1-300 || true
    printf '%s-- the end of it --%s\n' "$BOLD" "$PLAIN"
    tail -n 40 "$log" | cut -c1-300
    [[ ! -f $LOG_FOLDER/$name.command ]] ||
        printf '%sreplay:%s %s\n' "$BOLD" "$PLAIN" "$(cat "$LOG_FOLDER/$name.command")"
}

coloured() {
    case $1 in
        passed) printf '%s%s%s' "$GREEN" "$1" "$PLAIN" ;;
        failed) printf '%s%s%s' "$RED" "$1" "$PLAIN" ;;
        *) printf '%s%s%s' "$YELLOW" "$1" "$PLAIN" ;;
    esac
}

# The ten tests that took longest, of all steps of this run. awk reads to the end, because a `head`
# that leaves early ends `sort` with SIGPIPE, and the whole run with it.
print_slowest() {
    local row log logs=()
    for row in "${STEP_ROWS[@]}"; do
        log=$LOG_FOLDER/${row%%|*}.txt
        ! grep -qsE ' Test +#|^[0-9.]+s call ' "$log" || logs+=("$log")
    done
    ((${#logs[@]} > 0)) || return 0
    printf '%sslowest tests%s\n' "$BOLD" "$PLAIN"
    cat "${logs[@]}" |
        sed -nE -e 's/^([0-9.]+)s call +tests\/([^@]+).*/\1 \2/p' \
            -e 's/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: ([^ ]+) \.*.* ([0-9.]+) sec.*/\2 \1/p' |
        sort -rn | awk 'NR <= 10 {printf "%8.1f s  %s\n", $1, $2}'
    printf '\n'
}

# Once more at the very end, because people and CI often see only the last lines of a long run.
print_causes() {
    local row name
    for row in "${STEP_ROWS[@]}"; do
        name=${row%%|*}
        [[ $row == "$name|failed|"* ]] || continue
        printf '%swhy %s failed%s\n' "$BOLD" "${name//_/ }" "$PLAIN"
        # pytest marks its explanations with E; the others explain after their line.
        { grep -h -E '^_+ .*test_.* _+$|^E  ' "$LOG_FOLDER/$name.txt" ||
            grep -h -A 5 -E 'error: |ERROR: |Failure$|FAIL|Assertion' "$LOG_FOLDER/$name.txt" ||
            tail -n 12 "$LOG_FOLDER/$name.txt"; } | awk 'NR <= 18 {print substr($0, 1, 500)}'
        printf '\n'
    done
}

# The table, the closing line, and the exit.
print_summary() {
    local row name result seconds processor note sum=0
    printf '\n%s%-14s %-8s %7s %9s%s\n' "$BOLD" step result seconds processor "$PLAIN"
    for row in "${STEP_ROWS[@]}"; do
        IFS='|' read -r name result seconds processor note <<<"$row"
        sum=$((sum + processor))
        printf '%-14s %s%*s %7s %9s  %s\n' "${name//_/ }" "$(coloured "$result")" \
            $((8 - ${#result})) '' "$seconds" "$processor" "$note"
    done
    printf '%-14s %-8s %7s %9s\n\n' all '' "$SECONDS" "$sum"
    print_slowest
    print_causes
    ((TESTS_SKIPPED == 0)) || printf '%s tests were skipped\n' "$TESTS_SKIPPED"
    printf '%s passed, %s failed%s\n' "$TESTS_PASSED" "$TESTS_FAILED" \
        "${CLOSING_NOTE:+; $CLOSING_NOTE}"
    ((STEPS_FAILED == 0)) || exit 1
}
