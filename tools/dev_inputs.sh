# shellcheck shell=bash
# Part of ./dev: the files by which `./dev test release` and `./dev test interop` remember a pass.

# files PATHSPEC...: those that git knows, or would add. A pattern without a file is an error.
files() { git ls-files --cached --others --exclude-standard --error-unmatch -- "$@"; }
without_unit_tests() { files "$@" ':!*_test.cpp' ':!*/testdata/*' ':!src/*.md'; }
marked_tests() { git grep --untracked -l "mark\.$1" -- tests/system; }

build_files() { files CMakeLists.txt CMakePresets.json cmake packages.txt; }

# What the packaged program is made of. Not the program itself, because it contains the hash of the
# commit.
product_files() {
    build_files
    without_unit_tests src lab/scenarios web examples/{gossip,rumor} \
        tools/{build_page.sh,embed_page.mjs,npm_packages.sh} ':!web/e2e' ':!*.test.ts' ':!*.md'
    files packaging/package.py
}

runner_files() {
    files dev tools/{dev_tests,as_root,without_capabilities}.sh pytest.ini \
        tests/{conftest.py,harness}
}
system_helpers() {
    files tests/{system,compatibility,conformance} ':!tests/system/test_*' ':!*.md'
}
unit_tests() { files src tests/{CMakeLists.txt,support,golden,allocations,maelstrom} ':!*.md'; }

# packaging_tests NAME...
packaging_tests() {
    local name
    files packaging tests/packaging ':!tests/packaging/test_*' ':!*.md'
    for name in "$@"; do files "tests/packaging/test_$name.py"; done
}

# inputs_of STEP: one file on each line; none for a step whose pass is not remembered.
inputs_of() {
    if [[ " ${RELEASE_STEPS[*]} " == *" $1 "* ]]; then
        product_files
        runner_files
        tests_of "$1"
    else
        subject_of "$1"
    fi
}

# What a step of a release reads besides the product. Documents count where it tests them.
tests_of() {
    case $1 in
        build) unit_tests ;;
        web) files web docs/guide/dashboard.md ':!web/README.md' ;;
        system | scenarios)
            files '*.md' docs examples packaging clients bench lab \
                tests/{system,compatibility,conformance,clients,maelstrom}
            ;;
        released) files tests/compatibility/{build_release.sh,interfaces/release.json} ;;
        upgrades) system_helpers; marked_tests upgrades ;;
        libraries) files clients package.json examples/chat tests/libraries ;;
        platforms)
            packaging_tests platforms kubernetes
            files docs/guide/run-in-containers.md docs/reference/kubernetes.md
            ;;
        install) packaging_tests install container; files examples ':!*.md' ;;
        tsan | tsan-builds) unit_tests; system_helpers; marked_tests sanitized ;;
        bare | bare-builds)
            # It runs ./dev test, whose checks of documents the step system has too.
            packaging_tests bare; unit_tests; system_helpers; marked_tests smoke
            files tools web clients/{python,conformance} ':!*.md'
            ;;
        determinism) files tests/determinism.sh ;;
    esac
}

# The subject of a step with other products or machines: the code that faces them, the examples and
# pages that the step follows, and its tests. The rest of the product does not count.
subject_of() {
    case $1 in
        site)
            without_unit_tests src/{browser,sim} web lab/scenarios cmake/GrapevineWasm.cmake
            files docs tools/build_manual.py
            ;;
        calls) without_unit_tests src/service clients tests/calls ;;
        deploys)
            packaging_tests deploys programs
            without_unit_tests src/{render,cli/render} 'src/cli/commands/service*' \
                examples/{haproxy,nginx} docs/tutorial/first-service.md
            ;;
        consul-clients)
            without_unit_tests src/{api/consul,dns} tests/{consul,clients,system/test_clients.py} \
                bench/peers docs/guide/{consul,containers,dns,load-balancers}.md
            ;;
        grpc-clients)
            without_unit_tests src/{xds,runtime/grpc} 'tests/clients/grpc-*' \
                tests/{clients/build.sh,system/test_xds.py}
            ;;
        frameworks)
            files clients/{go,java,python,typescript} examples/presence docs/guide/frameworks.md \
                tests/{frameworks,compatibility/interfaces/release.json}
            ;;
        benchmarks) files bench ':!*.md' ;;
        mono) files clients/{csharp,conformance} ;;
        setup)
            packaging_tests setup
            without_unit_tests src/dns 'src/cli/commands/dns*' src/cli/commands/join.cpp \
                examples/alerts README.md docs/guide/first-host.md
            ;;
        provisioning) packaging_tests provisioning; files examples/{ansible,chef} ;;
        containers)
            without_unit_tests src/{containers,cli/commands/containers.cpp} examples/containers \
                tests/containers docs/guide/containers.md
            ;;
        other-builds) subject_of unit-gcc; subject_of arm ;;
        unit-gcc) build_files; unit_tests ;;
        arm)
            build_files; packaging_tests arm
            without_unit_tests src/{base,crypto,runtime,wire} examples/raspberry-pi
            ;;
        pipeline) files examples/pipeline tests/pipeline docs/tutorial/pipeline.md ;;
        pipeline-hosts)
            packaging_tests pipeline_hosts
            files examples/{pipeline,ansible,chef} docs/tutorial/pipeline.md
            ;;
        kubernetes)
            packaging_tests recipes
            without_unit_tests src/{discovery,daemon/seeds} examples/socket-io \
                docs/guide/run-in-containers.md docs/reference/kubernetes.md
            ;;
        alerts)
            without_unit_tests src/status packaging/prometheus examples/alerts tests/alerts \
                docs/guide/alerts.md
            ;;
    esac
}
