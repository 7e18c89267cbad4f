# shellcheck shell=bash
# Part of ./dev: the steps of `./dev test`, and the lists that they form.
# shellcheck disable=SC2034  # dev_steps.sh reads these variables.

DEFAULT_STEPS=(layers build unit web system clients simulated)
CHECK_STEPS=(format workflows scenarios mono lint-libraries sanitizers fuzz asan lint
    heavy year mutations)
# In the next two lists, each step begins when those before it in its lane have ended, and a step of
# the first lane also waits for those of other lanes that stand before it. So each build stands
# before its tests. tools/dev_inputs.sh has the inputs of these steps.
# Is this package right? A step of `.ci/run` is repeated only if it then tests the packaged program.
RELEASE_STEPS=(build web system scenarios released upgrades libraries platforms install
    tsan-builds tsan bare-builds bare determinism)
# Do other products and machines still work with it?
INTEROP_STEPS=(site calls deploys consul-clients grpc-clients frameworks benchmarks mono setup
    provisioning containers other-builds unit-gcc arm pipeline pipeline-hosts kubernetes alerts)
# Do new seeds and long runs find anything? `./dev soak` runs these after its rounds.
SOAK_STEPS=(seeds endurance year year-admission asan-simulated)
# The side lanes mostly wait for hosts and other products.
SIDE_LANES['libraries']='platforms install'
# These begin after `calls` and `deploys`, whose clients must keep a rate.
SIDE_LANES['consul-clients']='setup provisioning containers'
# These begin after the last step of the first lane that judges times.
SIDE_LANES['grpc-clients']='pipeline pipeline-hosts kubernetes alerts'
WAITING_STEPS='unit web system clients asan scenarios tsan mono libraries platforms'
WAITING_STEPS+=' consul-clients frameworks'
COMPUTING_STEPS='simulated heavy year asan-simulated mutations determinism year-admission seeds'
COMPUTING_STEPS+=' sanitizers lint released tsan-builds other-builds bare-builds'

# Which tests the steps web, system, clients and simulated run: `smoke` in ./dev test, `rest` in
# ./dev test checks, and otherwise `all`.
PART=all

# In `./dev test release` and `interop`: the program from the package, and where that is unpacked.
PACKAGED=''
UNPACKED=$PWD/build/unpacked

# For tests under the address sanitizer. The default quarantine of 256 MB costs a quarter of their
# time in page faults; our libraries are static, so the linker finds double definitions.
ASAN=detect_stack_use_after_return=1:strict_string_checks=1:quarantine_size_mb=16
ASAN+=:detect_odr_violation=0
# For steps that use that build for its planted bugs.
ASAN_LIGHT=detect_stack_use_after_return=0:quarantine_size_mb=1:malloc_context_size=0

# Puts the program that a step tests into GRAPEVINE_BINARY.
use_program() {
    [[ -n $PACKAGED ]] || build dev grapevine
    export GRAPEVINE_BINARY=${PACKAGED:-$PWD/build/dev/grapevine}
}

# A daemon refuses writes when its disk does not answer for three seconds, and a real disk can stall
# for longer after a build. So temporary files go to /dev/shm, if it has 2 GB and runs programs.
use_memory_for_files() {
    [[ -z ${TMPDIR:-} && -w /dev/shm ]] || return 0
    [[ $(findmnt -no OPTIONS -T /dev/shm) != *noexec* ]] || return 0
    (($(df -k --output=avail /dev/shm | tail -n 1) < 2000000)) || export TMPDIR=/dev/shm
}

step_layers() {
    run_logged python3 -B tools/check_layers.py
    run_logged python3 -B tools/check_layers_test.py
    run_logged python3 -B tools/wrap_comments_test.py
    run_logged tools/dev_steps_test.sh
    run_logged tools/fit_in_memory_test.sh
    check_smoke_marks
}

# Without a mark, a new file of tests would be missing from ./dev test.
check_smoke_marks() {
    local file code=0
    for file in tests/system/test_*.py web/e2e/*.e2e.ts; do
        ! grep -qE '[@.]smoke\b|^pytestmark.*(scenario|upgrades)' "$file" || continue
        say "error: $file has no smoke test: mark one, as tests/README.md describes"
        code=1
    done
    return $code
}

cpp_files() { find src tests bench examples -name '*.[ch]pp' -print0 2>/dev/null || true; }

step_workflows() {
    [[ -x build/actionlint/bin/actionlint ]] ||
        run_logged micromamba create --quiet --yes --prefix "$PWD/build/actionlint" \
            --override-channels --channel conda-forge actionlint=1.7
    run_logged build/actionlint/bin/actionlint .github/workflows/*.yml
}

step_lint() {
    git ls-files -z '*.sh' dev .ci/run bench/throughput/run \
        examples/pipeline/{bin,fetch,machine,pack,run,status,host/{postinst,prerm,resign,start}} |
        run_logged xargs -0 shellcheck -x
    run_logged flake8 . tests/consul/suites/consul
    run_logged mypy tools/*.py tests/compatibility tests/libraries bench/*.py lab
    run_logged mypy bench/plain_callers/caller.py
    run_logged mypy --ignore-missing-imports bench/peers/sidebyside bench/throughput/libraries
    run_logged mypy tests/alerts tests/calls tests/consul tests/containers tests/endurance
    run_logged mypy examples/gossip examples/presence
    run_logged mypy --ignore-missing-imports examples/pipeline/python
    run_logged mypy packaging tests/packaging examples/raspberry-pi examples/datacenters
    run_logged tools/npm_packages.sh
    run_logged npm --prefix web run lint
    run_logged python3 -B tools/lint_cpp_test.py
    # For the flags, and for the headers that the Thrift compiler writes.
    build asan gv_wire_thrift
    run_logged python3 -B tools/lint_cpp.py build/asan "$JOBS"
}

step_format() {
    local report
    if ! report=$(cpp_files | xargs -0 clang-format-19 --dry-run -Werror 2>&1); then
        printf '%s\n' "$report" | grep ': error: ' | cut -d: -f1 | sort | uniq -c |
            awk '{print "error: " $2 " is not formatted (" $1 " places): run ./dev format"}'
        exit 1
    fi
}

# What the later steps need, so that their times are those of their tests.
step_build() { build dev gv_everyday; }
step_sanitizers() { build asan; }

# run_unit_tests CTEST_OPTION...: without capabilities, as users run the product. Only the suites
# whose names end with AsRoot, which make namespaces or act as another user, have them.
run_unit_tests() {
    CTEST_WRAPPER=tools/without_capabilities.sh run_ctest "$@" -E 'AsRoot\.'
    CTEST_WRAPPER=tools/as_root.sh run_ctest "$@" -R 'AsRoot\.'
}

# Unit tests that may read a real clock.
step_unit() {
    build dev gv_everyday
    use_memory_for_files
    run_unit_tests --test-dir build/dev -j $((JOBS + 1)) -LE 'simulated|heavy'
}

build_tests_with_gcc() { CMAKE_OPTION=-DGRAPEVINE_TESTS=ON build release gv_everyday; }

# The packages are built by g++, which no other unit tests use.
step_unit-gcc() {
    build_tests_with_gcc
    use_memory_for_files
    GRAPEVINE_FEWER_SEEDS=1 run_unit_tests --test-dir build/release -j $((JOBS + 1)) -LE heavy
}

# The tests of the step unit, and some whole daemons, under the sanitizers.
step_asan() {
    build asan
    use_memory_for_files
    export GRAPEVINE_FEWER_SEEDS=1 ASAN_OPTIONS=$ASAN UBSAN_OPTIONS=print_stacktrace=1
    run_in_shards build/asan/test_machines build/asan/test_shell
    CTEST_SECONDS=900 run_ctest --test-dir build/asan -j $((JOBS + 1)) -LE 'mutations|simulated' \
        -E '^(machines|shell)/'
    test_sanitized_daemons asan
}

# run_in_shards PROGRAM...: all tests of these programs of GoogleTest, in a few processes. ctest
# starts one for each test, and with sanitizers a start takes longer than most tests.
run_in_shards() {
    local program shard shards=$((2 * JOBS))
    for program in "$@"; do
        for ((shard = 0; shard < shards; shard++)); do
            echo "GTEST_SHARD_INDEX=$shard $program --gtest_brief=1"
        done
    done | GTEST_TOTAL_SHARDS=$shards run_logged xargs -P "$JOBS" -L 1 timeout 1800 env || {
        printf '%s --gtest_filter=SUITE.CLAIM; ' "$@" >"$LOG_FOLDER/$STEP.command"
        return 1
    }
}

# test_sanitized_daemons PRESET
test_sanitized_daemons() {
    GRAPEVINE_BINARY=build/$1/grapevine GRAPEVINE_SLOWNESS=$((3 * ${GRAPEVINE_SLOWNESS:-1})) \
        run_pytest -n $((JOBS + 1)) --dist loadgroup -m sanitized
}

# Simulations read no clock: the same programs and data give the same result.
skip_if_same_programs() {
    local data
    mapfile -t data < <(find src lab tests/golden -type f ! -name '*.[ch]pp' ! -name '*.md')
    skip_if_unchanged "$@" "${data[@]}" dev tools/dev_tests.sh
}

# parts_of_program FOLDER...: what the program is linked from, without the hash of the commit and
# the page, which change no simulation.
parts_of_program() {
    find "$@" -maxdepth 1 -name 'libgv_*.a' ! -name libgv_commit.a ! -name libgv_page.a
    echo src/cli/main.cpp
}

# skip_if_same_tests FOLDER LABEL [CTEST_OPTION...]
skip_if_same_tests() {
    local programs
    programs=$(ctest --test-dir "$1" -L "${@:2}" --show-only=json-v1 |
        jq -r '[.tests[].command[0]] | unique[]')
    mapfile -t programs <<<"$programs"
    skip_if_same_programs "${programs[@]}"
}

# The other unit tests. Statistics pool all seeds, so the checks repeat those of ./dev test.
step_simulated() {
    [[ $PART != smoke ]] || export GRAPEVINE_FEWER_SEEDS=1
    build dev gv_everyday
    skip_if_same_tests build/dev simulated -LE heavy
    CTEST_WRAPPER=tools/without_capabilities.sh \
        run_ctest --test-dir build/dev -j "$JOBS" -L simulated -LE heavy
}

# The same under the sanitizers, with a twelfth of the seeds.
step_asan-simulated() {
    build asan test_sim test_allocations
    skip_if_same_tests build/asan simulated
    GRAPEVINE_FEWER_SEEDS=1 ASAN_OPTIONS=$ASAN UBSAN_OPTIONS=print_stacktrace=1 \
        run_ctest --test-dir build/asan -j "$JOBS" -L simulated
}

# What is too slow for sanitizers: larger simulations.
step_heavy() {
    build dev grapevine gv_tests_heavy
    skip_if_same_tests build/dev heavy
    run_ctest --test-dir build/dev -j "$JOBS" -L heavy
}

# The page: its own tests, and a browser on real daemons.
step_web() {
    local -A names=([smoke]=@smoke [rest]='^(?!.*@smoke)' [all]=.)
    use_program
    run_logged tools/npm_packages.sh
    use_memory_for_files
    [[ $PART == rest ]] || run_logged npm --prefix web test
    GRAPEVINE=$GRAPEVINE_BINARY run_logged tools/without_capabilities.sh \
        npm --prefix web run e2e -- -t "${names[$PART]}"
}

# What has threads: the runtime, and whole daemons.
step_tsan() {
    build tsan
    use_memory_for_files
    export GRAPEVINE_FEWER_SEEDS=1 TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1
    CTEST_SECONDS=900 run_ctest --test-dir build/tsan -j $((2 * JOBS)) -L threads
    test_sanitized_daemons tsan
}

fuzz_targets() {
    local source
    for source in tests/fuzz/fuzz_*.cpp; do basename "$source" .cpp; done
}

# fuzz_one TARGET SECONDS: the corpus in the repository is only read; a finding is kept in
# build/fuzz/crashes.
fuzz_one() {
    local target=$1 seconds=$2 replay=build/log/$STEP.command
    local learned=build/fuzz/corpus/${target#fuzz_} crashes=build/fuzz/crashes/$target-
    local given=tests/fuzz/corpus/${target#fuzz_}
    mkdir -p "$learned" build/fuzz/crashes
    local folders=("$learned")
    [[ -d $given ]] && folders+=("$given")
    # clang brings no program of its own that names the lines of a finding; binutils does. That
    # takes half a minute, so the fuzzer must not name each new function that it reaches.
    export ASAN_OPTIONS=allow_addr2line=1:external_symbolizer_path=/usr/bin/addr2line
    if ! "build/asan/tests/fuzz/$target" -max_total_time="$seconds" -timeout=10 -print_funcs=0 \
        -rss_limit_mb=1024 -print_final_stats=1 -artifact_prefix="$crashes" "${folders[@]}" \
        >"build/log/$target.txt" 2>&1; then
        grep -v '^#[0-9]' "build/log/$target.txt" | tail -n 40
        printf 'error: %s failed\n' "$target"
        printf 'build/asan/tests/fuzz/%s %s*' "$target" "$crashes" >"$replay"
        return 1
    fi
    printf '%s: %s inputs, no finding\n' "$target" \
        "$(sed -n 's/^stat::number_of_executed_units: *//p' "build/log/$target.txt")"
}

# fuzz_all SECONDS TARGET...: as many at once as there are jobs.
fuzz_all() {
    local seconds=$1
    shift
    build asan "$@"
    export -f fuzz_one
    export STEP FUZZ_SECONDS=$seconds
    # shellcheck disable=SC2016  # The inner shell expands it.
    run_logged xargs -P "$JOBS" -I{} bash -c 'fuzz_one {} "$FUZZ_SECONDS"' \
        < <(printf '%s\n' "$@")
}

step_fuzz() {
    local targets
    mapfile -t targets < <(fuzz_targets)
    fuzz_all 1 "${targets[@]}"
}

step_mutations() {
    build asan test_mutations
    skip_if_same_tests build/asan mutations
    GRAPEVINE_FEWER_SEEDS=1 ASAN_OPTIONS=$ASAN_LIGHT \
        run_ctest --test-dir build/asan -j "$JOBS" -L mutations
}

# Simulated years have no bad score.
check_year() {
    local parts=("$PACKAGED")
    use_program
    [[ -n $PACKAGED ]] || mapfile -t parts < <(parts_of_program build/dev)
    skip_if_same_programs "${parts[@]}" tools/check_year.py
    run_logged python3 -B tools/check_year.py "$GRAPEVINE_BINARY" "$@"
}
step_year-admission() { check_year --admission; }
step_year() { check_year; }

step_determinism() {
    build dev grapevine
    [[ -n $PACKAGED ]] || build release grapevine
    run_logged tests/determinism.sh "${PACKAGED:-build/release/grapevine}" build/dev/grapevine
}

# test_daemons AT_ONCE MARKS: the system tests that this expression of marks selects.
test_daemons() {
    build dev grapevine grapevine-maelstrom example_rumor
    run_logged tests/clients/build.sh python grpc-python
    use_memory_for_files
    use_program
    # The tests look for these two beside the program.
    [[ -z $PACKAGED ]] || cp build/dev/{grapevine-maelstrom,example_rumor} "${PACKAGED%/*}"
    [[ -z $PACKAGED ]] || export GRAPEVINE_SYMBOLS=$UNPACKED/symbols
    if ((EUID == 0)); then
        run_pytest -n "$1" --dist loadgroup -m "$2"
    else
        run_pytest -n "$1" --dist loadgroup -m "$2 and not root"
        AS_ROOT=1 run_pytest -n "$1" --dist loadgroup -m "$2 and root"
    fi
}

# Daemons wait more than they work, so more tests run at once than there are cores.
step_system() {
    local -A marks=([smoke]=' and smoke' [rest]=' and not smoke' [all]='')
    test_daemons $((4 * JOBS)) "not scenario and not upgrades${marks[$PART]}"
}
step_scenarios() {
    if [[ -n $PACKAGED ]]; then
        export GRAPEVINE_BUILD=$PWD/build/release
    else
        build dev grapevine-portable
    fi
    test_daemons $((2 * JOBS + 1)) scenario
}

# Our libraries: installed as users install them, and run against real daemons.
test_libraries() {
    use_program
    [[ ${1:-} == --only-lint ]] || use_memory_for_files
    local wrapper=()
    [[ $PART != smoke ]] || wrapper=(tools/without_capabilities.sh)
    JOBS=$JOBS run_logged "${wrapper[@]}" python3 -B clients/conformance/run.py "$@"
    fail_if_left_out
}

fail_if_left_out() {
    if grep -q '^LEFT OUT' "build/log/$STEP.txt"; then
        say "error: a library was left out: install what the line LEFT OUT names"
        exit 1
    fi
}

# Those whose tools the other steps need anyway.
step_clients() {
    if [[ $PART == smoke ]]; then
        test_libraries python --only readme events state followed_keys services calls queries
    else
        test_libraries --no-lint cpp python typescript
    fi
}

# All ten, with installs from git and oldest compilers. C# runs on .NET there.
step_libraries() {
    export GRAPEVINE_CLIENTS=all
    test_libraries --no-lint
    AS_ROOT=1 run_pytest tests/libraries
}
step_lint-libraries() {
    GRAPEVINE_CLIENTS=all test_libraries --only-lint
    # Without go vet, which would download and compile the clients of NATS and etcd.
    if gofmt -d bench tests/frameworks 2>&1 | grep .; then exit 1; fi
}
step_mono() { test_libraries --no-lint csharp; }

# pytest would skip the tests, and the step would pass.
need_root() {
    ((EUID != 0)) || return 0
    say "error: this step makes hosts or containers, which takes root: run it with sudo"
    exit 1
}

# test_packaging NAME...: a failure ends a file, because its tests can share their hosts.
test_packaging() {
    local name
    need_root
    for name in "$@"; do run_pytest -s --exitfirst "tests/packaging/test_$name.py"; done
}

step_calls() {
    need_root
    use_program
    GRAPEVINE_TIMED=${GRAPEVINE_TIMED:-1} JOBS=$JOBS run_pytest -s tests/calls
}

step_frameworks() {
    use_program
    use_memory_for_files
    run_pytest -n $((JOBS + 1)) -rA tests/frameworks
}

# The clients of Consul that take minutes to fetch, build or run, and Consul itself.
step_consul-clients() {
    use_program
    JOBS=$JOBS run_logged tests/clients/build.sh python go java spring ansible programs
    GRAPEVINE_CLIENTS=all AS_ROOT=1 run_pytest tests/system/test_clients.py
    GRAPEVINE_TIMED=${GRAPEVINE_TIMED:-1} AS_ROOT=1 \
        run_pytest -s tests/consul/test_{programs,differences}.py
    run_pytest -s tests/consul/test_suites.py
    run_logged bench/peers/run --bad-day --rows crash
}

step_containers() {
    need_root
    use_program
    run_logged tests/clients/build.sh programs
    # All containers end with the shell, also after Ctrl-C. It reaps their orphans too.
    # shellcheck disable=SC2016  # The inner shell expands it.
    GRAPEVINE_TIMED=${GRAPEVINE_TIMED:-1} run_logged unshare --pid --mount-proc --kill-child \
        bash -c '"$@"; exit $?' init pytest-3 --verbose --durations=10 -s tests/containers
}

step_grpc-clients() {
    use_program
    JOBS=$JOBS run_logged tests/clients/build.sh grpc-{python,go,java,node}
    GRAPEVINE_CLIENTS=all AS_ROOT=1 run_pytest -s tests/system/test_xds.py -k test_real_clients
}

step_pipeline() {
    use_program
    run_logged examples/pipeline/fetch
    AS_ROOT=1 run_pytest -s tests/pipeline
}

step_pipeline-hosts() {
    [[ -n ${GRAPEVINE_BINARY:-} && -z $PACKAGED ]] || use_program
    test_packaging pipeline_hosts
    command -v chef-solo || command -v cinc-solo ||
        note_step "Chef was skipped: it is not installed"
}

step_alerts() {
    use_program
    # All at once, because each waits for minutes.
    AS_ROOT=1 run_pytest -n 10 tests/alerts/test_pages.py
    AS_ROOT=1 run_pytest -n 3 -rA tests/alerts --ignore tests/alerts/test_pages.py
}

# Without use_memory_for_files, because large_map counts the writes to a disk.
step_benchmarks() {
    use_program
    build dev gv_benchmarks
    run_logged tests/clients/build.sh programs
    GRAPEVINE_BENCH_DIR=$PWD/build/dev run_logged bench/run.sh --smallest
}

step_site() {
    step_build_site
    [[ -n $PACKAGED ]] || build_with_lab
    GRAPEVINE=${PACKAGED:-$PWD/build/wasm/grapevine} run_logged npm --prefix web run e2e-site
}

build_with_lab() {
    build dev grapevine
    # A copy, because the other steps test the program without lab.wasm.
    (
        flock 9
        embed_wasm "$WASM"
        run_logged cmake --build build/dev -j "$JOBS" --target grapevine
        cp build/dev/grapevine build/wasm/grapevine
    ) 9>build/dev.lock
}

step_platforms() {
    build_for_packages
    GRAPEVINE_BINARY=build/release/grapevine test_packaging platforms kubernetes
}

step_install() {
    build_for_packages
    GRAPEVINE_BINARY=build/release/grapevine test_packaging install container
}

step_deploys() {
    [[ -n ${GRAPEVINE_BINARY:-} && -z $PACKAGED ]] || use_program
    test_packaging deploys programs
}

step_setup() {
    [[ -n ${GRAPEVINE_BINARY:-} && -z $PACKAGED ]] || use_program
    test_packaging setup
}

step_kubernetes() {
    local reason
    need_root
    reason=$(python3 -B tests/packaging/recipes.py --why-not)
    [[ -z $reason ]] || skip_step "$reason"
    [[ -n ${GRAPEVINE_BINARY:-} && -z $PACKAGED ]] || use_program
    test_packaging recipes
}

step_bare-builds() {
    need_root
    JOBS=$JOBS run_pytest -s tests/packaging/test_bare.py -k test_the_commands_install_and_build
}
step_bare() { JOBS=$JOBS test_packaging bare; }

step_provisioning() {
    [[ -n ${GRAPEVINE_BINARY:-} && -z $PACKAGED ]] || use_program
    test_packaging provisioning
}

# Steps of their own, so that these compile while other steps wait for daemons.
step_tsan-builds() { build tsan; }
step_other-builds() {
    build_tests_with_gcc
    build_for_arm
}

build_for_arm() {
    local architecture
    build wasm
    for architecture in arm64 armhf; do
        run_logged python3 -B packaging/cross.py $architecture "$WASM"
        run_logged cmake --build build/$architecture -j "$JOBS" \
            --target grapevine grapevine-portable test_portable
    done
}

step_arm() {
    build_for_packages
    build_for_arm
    GRAPEVINE_BINARY=build/release/grapevine test_packaging arm
}

step_released() { JOBS=$JOBS run_logged tests/compatibility/build_release.sh; }

step_upgrades() {
    use_program
    [[ -n ${GRAPEVINE_RELEASED:-} ]] || step_released
    use_memory_for_files
    run_pytest -n 2 -m upgrades
}

# A part of one round of ./dev soak.
fresh_soak_round() {
    SOAK_SEED=$(first_soak_seed)
    say "GRAPEVINE_SOAK_SEED=$SOAK_SEED"
    step_soak_round "$@"
}

step_endurance() {
    build dev
    use_program
    run_logged python3 -B tests/endurance/test_endurance.py
    fresh_soak_round -LE simulated
}

# The tests of `simulated` and `heavy` with new seeds. The largest groups and the longest runs are
# left to ./dev soak.
step_seeds() {
    local seed
    build dev grapevine gv_tests
    skip_if_same_tests build/dev 'simulated|heavy'
    seed=$(first_soak_seed)
    say "GRAPEVINE_SOAK_SEED=$seed"
    GRAPEVINE_SOAK_SEED=$seed run_ctest --test-dir build/dev -j "$JOBS" -L 'simulated|heavy'
}

step_packages() {
    local deb
    PACKAGE_WORDS=$(dpkg --print-architecture) step_package
    deb=$(grep '^/.*\.deb$' "build/log/$STEP.txt")
    rm -rf "$UNPACKED"
    run_logged dpkg-deb --extract "$deb" "$UNPACKED"
    run_logged cp "$(grep '^/.*-linux-.*\.debug$' "build/log/$STEP.txt")" "$UNPACKED/symbols"
}

# The Go of Debian 12 is too old for consul-template.
need_consul_clients() {
    need_packages clients
    go -C tests/clients/go list -m >/dev/null && return
    say_error "consul-clients needs Go 1.24.4 or later on the path: see https://go.dev/dl/"
    exit 3
}

# need_new_go STEP
need_new_go() {
    need_packages clients
    go -C tests/clients/grpc-go list -m >/dev/null && return
    say_error "$1 needs Go 1.26 or later on the path: see https://go.dev/dl/"
    exit 3
}

need_micromamba() {
    command -v micromamba >/dev/null && return
    say_error "the step $1 needs micromamba, which fetches programs from conda-forge" \
        "  put it on the path, as \"Micromamba Installation\" in Mamba's manual describes"
    exit 3
}

# need_for_steps STEP...: before the first step, so that no long run fails for a missing tool.
need_for_steps() {
    local step sections=(gcc test)
    for step in "$@"; do
        case $step in
            workflows | *libraries | calls | platforms | consul-clients | containers | setup | \
                kubernetes)
                need_micromamba "$step" ;;&
            lint) sections+=(lint sanitizers) ;;
            sanitizers | fuzz | asan* | tsan* | mutations) sections+=(sanitizers) ;;
            mono | pipeline | calls) sections+=(clients) ;;
            frameworks) sections+=(clients frameworks) ;;
            *libraries) sections+=(lint clients libraries) ;;
            containers | site | alerts) sections+=("$step") ;;
            benchmarks) need_micromamba "$step" && sections+=(bench peers) ;;
            packages) sections+=(site package) ;;
            other-builds) sections+=(site package roots arm64 armhf) ;;
            platforms) sections+=(site package roots platforms) ;;
            provisioning) sections+=(roots provisioning) ;;
            pipeline-hosts) sections+=(clients roots provisioning) ;;
            kubernetes) sections+=(roots kubernetes) ;;
            bare*) sections+=(roots) ;;
            deploys) sections+=(roots install) ;;
            setup) sections+=(roots install setup) ;;
            install) sections+=(site package roots install) ;;
            arm) sections+=(site package roots install arm64 armhf) ;;
        esac
    done
    [[ $PART == smoke || $* == build ]] || sections+=(checks)
    need_dev_packages "${sections[@]}"
    need_npm
    [[ " $* " != *" consul-clients "* ]] || need_consul_clients
    [[ " $* " != *" grpc-clients "* ]] || need_new_go grpc-clients
    [[ " $* " != *" frameworks "* ]] || need_new_go frameworks
    [[ " $* " != *" benchmarks "* ]] || go -C bench/throughput list -m >/dev/null || {
        say_error "benchmarks needs Go 1.26 or later on the path: see https://go.dev/dl/"
        exit 3
    }
}

# test_package STEP...: makes the packages, and runs the steps with their program.
test_package() {
    if ((EUID != 0)); then
        say_error "the tests of a package start containers, which takes root: run them with sudo"
        exit 3
    fi
    need_for_steps packages "$@"
    # Releases are made on Debian 12. The bare Debian 13 shows what packages.txt lacks for both.
    export GRAPEVINE_DEBIAN=${GRAPEVINE_DEBIAN:-13}
    remember_passes "$@"
    # It tests HEAD, so its pass says nothing about other files.
    [[ -z $(git status --porcelain) ]] || unset 'INPUT_HASH[bare]'
    PACKAGED=$UNPACKED/usr/bin/grapevine
    [[ -z ${SKIP_UNCHANGED:-} ]] ||
        say "steps that have passed with the same inputs are not repeated, unless you name them"
    run_steps packages
    ((STEPS_FAILED > 0)) || run_steps "$@"
    print_summary
}

check_steps() {
    local step known
    known=$(printf '%s\n' "${DEFAULT_STEPS[@]}" "${CHECK_STEPS[@]}" "${RELEASE_STEPS[@]}" \
        "${INTEROP_STEPS[@]}" "${SOAK_STEPS[@]}" | sort -u | xargs)
    for step in "$@"; do
        [[ " $known " == *" $step "* ]] ||
            usage_error "no test step '$step'; give checks, release or interop, or some of: $known"
    done
}

command_test() {
    case $* in
        '')
            SKIP_UNCHANGED=1 PART=smoke && set -- "${DEFAULT_STEPS[@]}"
            CLOSING_NOTE='./dev test checks runs the longer tests, and ./dev help lists all others'
            ;;
        checks)
            SKIP_UNCHANGED=1 PART=rest
            set -- build web system clients "${CHECK_STEPS[@]}" simulated
            ;;
        release)
            SKIP_UNCHANGED=1
            test_package "${RELEASE_STEPS[@]}"
            return
            ;;
        interop)
            SKIP_UNCHANGED=1
            test_package "${INTEROP_STEPS[@]}"
            return
            ;;
        'release '* | 'interop '*)
            check_steps "${@:2}"
            test_package "${@:2}"
            return
            ;;
    esac
    check_steps "$@"
    need_for_steps "$@"
    run_steps "$@"
    [[ " $* " != *" grpc-clients "* ]] || sed -n 's/^ *TIME  //p' build/log/grpc-clients.txt
    [[ " $* " != *" calls "* ]] || sed -n 's/^COUNT //p' build/log/calls.txt
    [[ " $* " != *" endurance "* ]] || sed -n 's/^COUNT //p' build/log/endurance.txt
    print_summary
}
