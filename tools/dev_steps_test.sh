#!/usr/bin/env bash
# The exit code of `./dev test`: 0 exactly when no step failed, whatever kinds of steps ran.
# And which changes discard a remembered pass.
set -euo pipefail

SOURCE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)/dev_steps.sh
FOLDER=$(mktemp -d)
trap 'rm -rf "$FOLDER"' EXIT

# run_in_shell STEP...: what a caller of ./dev sees, with the same options of the shell.
run_in_shell() {
    (cd "$FOLDER" && rm -f build/computed && bash -c '
        set -euo pipefail
        shopt -s nullglob
        source "$0"
        step_plain() { run_logged true; }
        step_broken() { run_logged false; }
        step_claiming() { printf "___ test_it ___\nE   the claim\n" && seq 100 && false; }
        step_skipping() { skip_step "no network"; }
        step_noting() { note_step "without Chef"; }
        step_python() {
            echo "=== 4 passed, 1 skipped, 7 deselected in 1.20s ==="
            echo "=== 1 failed, 1 passed, 2 errors in 61.00s (0:01:01) ===" && false
        }
        step_pure() { skip_if_unchanged input; grep -q good input; }
        step_careless() { false; true; }
        step_killed() { kill -KILL 0; }
        # These two end only if they run at the same time.
        step_waiting() { timeout 20 sh -c "until [ -f build/computed ]; do sleep 0.05; done"; }
        step_computing() { [[ $(nice) == 19 ]] && touch build/computed; }
        step_sharing() { step_waiting; }
        step_side() { touch build/computed; }
        step_second() { step_waiting; }
        # It ends only if two other lanes run, and once their results are kept.
        step_watching() {
            step_side
            timeout 20 sh -c "until [ -f $PASS_FOLDER/second -a -f $PASS_FOLDER/noting ]
                do sleep 0.05; done"
        }
        step_busy() { bash -c "ulimit -t 2; while true; do true; done" || true; }
        SIDE_LANES=([sharing]="side claiming" [plain]=second [watching]=noting)
        WAITING_STEPS=waiting COMPUTING_STEPS="computing broken careless killed tested"
        # 20,000 tests, more than a pipe holds.
        step_tested() {
            for number in {1..20000}; do
                printf "%d/20000 Test #%d: a/Test.%d ..... Passed 0.01 sec\n" \
                    "$number" "$number" "$number"
            done
            printf "100%% tests passed, 0 tests failed out of 20000\n"
        }
        step_editing() { echo more >>input; }
        inputs_of() { [[ $1 != pure && $1 != editing ]] || echo input; echo common; }
        [[ -z ${REMEMBER:-} ]] || remember_passes "$@"
        run_steps "$@"
        print_summary' "$SOURCE" "$@" 2>&1)
}

# expect CODE TEXT STEP...
expect() {
    local wanted=$1 text=$2 code=0 output
    shift 2
    output=$(run_in_shell "$@") || code=$?
    if [[ $code != "$wanted" || $output != *"$text"* ]]; then
        printf 'error: steps "%s": exit code %s, wanted %s and "%s" in:\n%s\n' \
            "$*" "$code" "$wanted" "$text" "$output"
        exit 1
    fi
}

expect 0 '0 passed, 0 failed' plain
expect 0 "(without Chef)" noting
expect 1 '(5 passed, 3 failed, 1 skipped)' python
CLOSING_NOTE="more" expect 0 '0 passed, 0 failed; more' plain
expect 0 '20000 passed, 0 failed' tested
expect 0 '20000 passed, 0 failed' plain tested plain
expect 0 'no network' skipping tested
expect 1 '0 passed, 1 failed' plain broken
expect 1 '20000 passed, 1 failed' broken tested
expect 1 '0 passed, 1 failed' careless
expect 1 $'why claiming failed\n___ test_it ___\nE   the claim' claiming plain
expect 0 '20000 passed, 0 failed, beside other steps' waiting computing tested
expect 1 '20000 passed, 2 failed' waiting computing broken careless tested
expect 1 '0 passed, 2 failed' waiting computing killed tested
expect 0 '(beside other steps)' plain sharing side
expect 1 '20000 passed, 1 failed' sharing waiting side claiming tested
touch "$FOLDER/common"
REMEMBER=1 expect 0 '[3/4] second: passed' plain watching second noting
rows='busy +passed +[0-9]+ +[12] .*plain +passed +[0-9]+ +0 '
[[ $(run_in_shell busy plain) =~ $rows ]] || {
    echo 'error: the table lacks the processor time of each step'
    exit 1
}

echo good >"$FOLDER/input"
SKIP_UNCHANGED=1 expect 0 'pure: passed' pure
SKIP_UNCHANGED=1 expect 0 'pure: skipped' pure
expect 0 'pure: passed' pure
SKIP_UNCHANGED=1 GRAPEVINE_SEED=2 expect 0 'pure: passed' pure
echo bad >"$FOLDER/input"
SKIP_UNCHANGED=1 expect 1 'pure: failed' pure
SKIP_UNCHANGED=1 expect 1 'pure: failed' pure

# A list repeats only what has not passed with the same inputs, and still counts everything.
export REMEMBER=1 SKIP_UNCHANGED=1
expect 1 '20000 passed, 1 failed' tested pure skipping
echo good >"$FOLDER/input"
expect 0 '[1/2] pure: passed' tested pure skipping
expect 0 '20000 passed, 0 failed, in an earlier run' tested pure
echo bad >"$FOLDER/input"
expect 1 '[1/1] pure: failed' tested pure
# A named step runs again, and its pass counts for the list.
SKIP_UNCHANGED='' expect 0 'noting: passed' noting
expect 0 'in an earlier run' noting
GRAPEVINE_SEED=2 expect 0 'noting: passed' noting
expect 0 'noting: passed' noting
chmod +x "$FOLDER/common"
expect 0 'noting: passed' noting
# An edit during a step leaves no pass, even if it is undone.
expect 0 'editing: passed' editing
echo bad >"$FOLDER/input"
expect 0 'editing: passed' editing

# The inputs of the real steps. Git lists them, so this part needs a clone.
cd "${SOURCE%/*/*}"
git ls-files --error-unmatch dev &>/dev/null || exit 0
# shellcheck source=tools/dev_steps.sh
source tools/dev_steps.sh
# shellcheck source=tools/dev_tests.sh
source tools/dev_tests.sh
# shellcheck source=tools/dev_inputs.sh
source tools/dev_inputs.sh
mkdir "$FOLDER/inputs"
for step in "${RELEASE_STEPS[@]}" "${INTEROP_STEPS[@]}"; do
    inputs_of "$step" >"$FOLDER/inputs/$step"
    [[ -n $(tests_of "$step")$(subject_of "$step") ]] || {
        echo "error: the step $step has no inputs: add them to tools/dev_inputs.sh"
        exit 1
    }
done

# expect_repeated FILE STEP...: a change of the file discards the passes of exactly these steps.
expect_repeated() {
    local found wanted
    found=$(cd "$FOLDER/inputs" && grep -lxF "$1" -- * | sort | xargs)
    wanted=$(printf '%s\n' "${@:2}" | sort | xargs)
    [[ $found != "$wanted" ]] || return 0
    echo "error: $1 is an input of '$found', wanted '$wanted'"
    exit 1
}
expect_repeated CONTRIBUTING.md system scenarios
expect_repeated docs/guide/alerts.md system scenarios site alerts
expect_repeated tests/packaging/test_install.py install
expect_repeated src/cli/main.cpp "${RELEASE_STEPS[@]}" other-builds unit-gcc
expect_repeated src/cli/run_test.cpp build tsan{,-builds} bare{,-builds} other-builds unit-gcc
