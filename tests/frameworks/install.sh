#!/usr/bin/env bash
# install.sh node|python|go|java current|oldest FOLDER: installs a library as its users do, with the
# frameworks and the programs of the guide and of these tests. With the current frameworks, the
# library comes from a built package. With the oldest, it comes from a git URL if its language
# allows that. PREVIOUS_RELEASE names the commit of that release.
set -euo pipefail
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=${HERE%/*/*}
AGE=$2 OUT=$3
CLONE=$(mktemp -d)
trap 'rm -rf "$CLONE"' EXIT
export npm_config_audit=false npm_config_fund=false npm_config_loglevel=error
export npm_config_allow_git=all # By default, npm 12 refuses git URLs.

# guide_block TAG N: the Nth block of code with this tag.
guide_block() {
    awk -v tag="$1" -v n="$2" '/^```/ { on = (substr($0, 4) == tag && ++seen == n); next } on' \
        "$ROOT/docs/guide/frameworks.md"
}

# choose CURRENT OLDEST
choose() { if [[ $AGE == current ]]; then echo "${1//$'\n'/}"; else echo "$2"; fi; }

install_node() {
    local library=git+file://$CLONE packages
    if [[ $AGE == current ]]; then
        (cd "$CLONE/clients/typescript" && npm ci --prefer-offline && npm pack)
        library=$(echo "$CLONE"/clients/typescript/*.tgz)
    fi
    echo '{"name": "@example/shop", "type": "module"}' >package.json
    npm install --prefer-offline "$library"
    [[ $(ls node_modules) == grapevine-client ]] # The library brings no framework.
    read -ra packages < <(choose \
        'socket.io@4.8.4 @openfeature/server-sdk@1.23.0 @socket.io/redis-adapter@8.3.0 ioredis@5
            @socket.io/redis-emitter@5.1.0' \
        'socket.io@4.7.5 socket.io-adapter@2.5.5 @openfeature/server-sdk@1.13.5')
    npm install --prefer-offline "${packages[@]}" socket.io-client@4.8.4 ws@8
    cp "$HERE"/programs/*.js .
    { guide_block js 1 && cat server_commands.js; } >server.js
    guide_block js 2 >example.js
    if [[ $AGE == current ]]; then install_previous_node; fi
}

# The same server in the folder `previous`, with the library of the previous release.
install_previous_node() {
    local library=previous/node_modules/grapevine-client
    mkdir -p "$library"
    git -C "$ROOT" archive "$PREVIOUS_RELEASE:clients/typescript" src package.json tsconfig.json |
        tar -C "$library" -x
    local tools=$CLONE/clients/typescript/node_modules
    "$tools/.bin/tsc" --project "$library" --noCheck --declaration false --typeRoots "$tools/@types"
    cp package.json server.js commands.js previous
}

install_python() {
    # Beside extras, the pip of Debian 12 accepts only a URL with a host.
    local library="git+file://localhost$CLONE#subdirectory=clients/python" packages
    python3 -m venv --without-pip venv
    local pip=(python3 -m pip --disable-pip-version-check --python venv/bin/python)
    if [[ $AGE == current ]]; then
        "${pip[@]}" wheel --quiet --no-deps "$CLONE/clients/python"
        library=file://$(echo "$PWD"/*.whl)
    fi
    read -ra packages < <(choose \
        'channels==4.3.2 django==5.2.20 daphne==4.2.3 openfeature-sdk==0.11.0
            channels-redis==4.3.0 requests httpx' \
        'channels==4.0.0 django==4.2.16 daphne==4.0.0 openfeature-sdk==0.8.0 msgpack==1.0.5')
    "${pip[@]}" install --quiet --no-compile "grapevine-client[channels,openfeature] @ $library" \
        "${packages[@]}"
    cp -r "$HERE"/programs/{*.py,shop,restartable} .
    guide_block python 1 >>shop/settings.py
    guide_block python 2 >shop/chat.py
    guide_block python 3 | sed "s/_and_wait(/$(choose _and_wait '')(/" >example.py
}

install_go() {
    export GOFLAGS='-buildvcs=false' GONOSUMDB=grapevine.example
    (cd "$CLONE/clients/go" && go run ./cmd/proxy "$CLONE/modules")
    mkdir -p source/{example,flags}
    cd source
    guide_block go 1 >example/main.go
    cp "$HERE/programs/flags.go" flags
    go mod init application
    GOPROXY=file://$CLONE/modules,$(go env GOPROXY) go get grapevine.example/grapevine/openfeature \
        "github.com/open-feature/go-sdk@$(choose v1.20.0 v1.11.0)"
    go build -mod=mod -o "$OUT/" ./...
    go mod verify
}

install_java() {
    local maven=(mvn -B -q "-Dmaven.repo.local=$ROOT/build/libraries/tools/java/m2")
    export MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1"
    "${maven[@]}" --file "$CLONE/clients/java" install
    "${maven[@]}" --file "$CLONE/clients/java/openfeature" install
    "${maven[@]}" --file "$HERE/programs/pom.xml" "-Dsdk.version=$(choose 1.22.0 1.16.0)" \
        org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
        "-DoutputDirectory=$OUT/jars" "-DmarkersDirectory=$CLONE/markers"
    guide_block java 1 >Shop.java
    javac -cp 'jars/*' -d . Shop.java "$HERE/programs/Flags.java"
}

# The clone has the files as they are now, committed or not.
git -C "$ROOT" ls-files -z --cached --others --exclude-standard clients package.json .gitignore |
    tar -C "$ROOT" --null -T - -c | tar -C "$CLONE" -x
git -C "$CLONE" init --quiet
git -C "$CLONE" add .
git -C "$CLONE" -c user.name=test -c user.email=test@example.com commit -q --no-gpg-sign -m copy
rm -rf "$OUT"
mkdir -p "$OUT"
cd "$OUT"
"install_$1"
