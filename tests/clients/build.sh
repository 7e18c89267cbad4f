#!/usr/bin/env bash
# build.sh [python] [go] [java] [spring] [ansible] [programs]: fetches and builds Consul's clients
# into build/clients, for tests/system/test_clients.py and tests/consul. The files beside this
# script name their versions. Uses no network if they are there. [grpc-python] [grpc-go] [grpc-java]
# [grpc-node] are the clients of gRPC, for tests/system/test_xds.py.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
out=$PWD/../../build/clients
mkdir -p "$out"

fetch_with_pip() {
    cmp -s "$1/requirements.txt" "$out/$1/requirements.txt" && return
    rm -rf "${out:?}/$1"
    # For the Python that runs pytest, which need not be the first on the path.
    /usr/bin/python3 -m pip install --quiet --no-deps --no-compile --target "$out/$1" \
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

# build_with_go FOLDER [PACKAGE...]
build_with_go() {
    [[ -z $(gofmt -l "$1") ]] || {
        echo "error: not formatted: run gofmt -w tests/clients/$1" >&2
        exit 1
    }
    export CGO_ENABLED=0
    go -C "$1" build -p "${JOBS:-2}" -o "$out/" . "${@:2}"
    go -C "$1" vet -p "${JOBS:-2}" .
}

build_go() { build_with_go go github.com/hashicorp/consul-template; }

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

build_grpc-python() { fetch_with_pip grpc-python; }

build_grpc-go() { build_with_go grpc-go; }

build_grpc-java() {
    fetch_with_maven grpc-java
    javac -proc:none -Xlint:all,-classfile -Werror -cp "$out/grpc-java/*" -d "$out/grpc-java" \
        grpc-java/Call.java
}

build_grpc-node() {
    cmp -s grpc-node/package-lock.json "$out/grpc-node/installed.json" && return
    mkdir -p "$out/grpc-node"
    cp grpc-node/package{,-lock}.json "$out/grpc-node"
    npm --prefix "$out/grpc-node" ci --ignore-scripts --no-audit --no-fund --loglevel=error
    cp grpc-node/package-lock.json "$out/grpc-node/installed.json"
}

for part in "$@"; do "build_$part"; done
