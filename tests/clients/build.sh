#!/usr/bin/env bash
# build.sh [python] [go] [java] [spring] [ansible] [programs]: fetches and builds Consul's clients
# into build/clients, for tests/system/test_clients.py and tests/consul. The files beside this
# script name their versions. Uses no network if they are there.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
out=$PWD/../../build/clients
mkdir -p "$out"

fetch_with_pip() {
    cmp -s "$1/requirements.txt" "$out/$1/requirements.txt" && return
    rm -rf "${out:?}/$1"
    python3 -m pip install --quiet --no-deps --no-compile --target "$out/$1" \
        -r "$1/requirements.txt"
    cp "$1/requirements.txt" "$out/$1"
}

fetch_with_maven() {
    cmp -s "$1/pom.xml" "$out/$1/pom.xml" && return
    rm -rf "${out:?}/$1"
    mvn --batch-mode --quiet --file "$1/pom.xml" "-DoutputDirectory=$out/$1" \
        org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies
    cp "$1/pom.xml" "$out/$1"
}

build_python() { fetch_with_pip python; }

build_ansible() { fetch_with_pip ansible; }

build_go() {
    [[ -z $(gofmt -l go) ]] || {
        echo "error: not formatted: run gofmt -w tests/clients/go" >&2
        exit 1
    }
    export CGO_ENABLED=0
    go -C go build -p "${JOBS:-2}" -o "$out/" . github.com/hashicorp/consul-template
    go -C go vet -p "${JOBS:-2}" .
}

build_java() { fetch_with_maven java; }

build_spring() {
    fetch_with_maven spring
    javac -proc:none -cp "$out/spring/*" -d "$out/spring" spring/Shop.java
}

build_programs() {
    cmp -s programs/versions.txt "$out/programs/versions.txt" && return
    command -v micromamba >/dev/null || {
        echo "error: micromamba is needed to fetch Consul, Nomad, Prometheus and Traefik:" \
            "put it on the path, as \"Micromamba Installation\" in Mamba's manual describes" >&2
        exit 3
    }
    rm -rf "$out/programs"
    micromamba create --quiet --yes --prefix "$out/programs" --override-channels \
        --channel conda-forge --file programs/versions.txt
    cp programs/versions.txt "$out/programs"
}

for part in "$@"; do "build_$part"; done
