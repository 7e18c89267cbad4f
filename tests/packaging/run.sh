#!/usr/bin/env bash
# run.sh FILE [TEST...]: runs tests of this folder, such as `run.sh install test_the_tarball`.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
here=tests/packaging
file=$here/test_${1:?name a file of tests, such as install}.py
if ((EUID != 0)); then
    echo "error: these tests start containers, which takes root: run them with sudo" >&2
    exit 3
fi
if [[ $1 == container ]] && ! cmp -s {$here,build/schemas}/requirements.txt; then
    rm -rf build/schemas
    python3 -m pip install --quiet --no-deps --target build/schemas -r $here/requirements.txt
    cp $here/requirements.txt build/schemas
fi
# The program that users get. These files take any program, by default that of build/dev.
[[ $1 =~ ^(deploys|kubernetes|pipeline_hosts|programs|provisioning|setup)$ ]] ||
    export GRAPEVINE_BINARY=build/release/grapevine
PYTHONPATH=packaging:tests/system python3 -B "$file" "${@:2}" || {
    echo "replay with: $here/run.sh $*"
    exit 1
}
# Two steps have a second file.
case $* in
    deploys) exec $here/run.sh programs ;;
    platforms) exec $here/run.sh kubernetes ;;
esac
