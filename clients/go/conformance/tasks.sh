# shellcheck shell=bash
# For clients/conformance/tool.sh.

# Debian's Go comes first: it is the oldest that must work, and Debian's staticcheck needs it.
if [[ -x /usr/lib/go/bin/go ]]; then export PATH=/usr/lib/go/bin:$PATH GOROOT=; fi
export GOPROXY=off GOFLAGS=-buildvcs=false

task_missing() { absent go git; }

task_format() { gofmt -w .; }

task_lint() {
    if gofmt -d . | grep .; then return 1; fi
    go vet ./...
    # Debian has another name for it.
    "$(command -v go-staticcheck || echo staticcheck)" ./...
}

# The programs use the module that is fetched from a clone.
task_install() {
    export GOMODCACHE=$OUTSIDE/cache GOFLAGS="$GOFLAGS -modcacherw"
    mkdir -p "$OUTSIDE"/{clone/clients,application,replacing}
    cp -r . "$OUTSIDE/clone/clients/go"
    cd "$OUTSIDE/clone" || exit
    git init --quiet
    git add .
    git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m copy
    (cd clients/go && go run ./cmd/proxy "$OUTSIDE/modules")

    cd "$OUTSIDE/application" || exit
    cp -r "$LIBRARY/conformance" driver-go
    cp -r "$LIBRARY/examples/chat" chat
    mv driver-go/adapter adapter-go
    mkdir server caller-go readme-go
    readme_block go 1 >server/main.go
    readme_block go 2 >caller-go/main.go
    readme_block go 3 >readme-go/main.go
    go mod init application
    GOPROXY=file://$OUTSIDE/modules GONOSUMDB=grapevine.example go get grapevine.example/grapevine
    go mod tidy
    go mod verify
    go build -o "$OUT/" ./...
    program server-go "$OUT/server" -listen 127.0.0.1:0
    go test -c -vet=off -o "$OUT/own-test" grapevine.example/grapevine

    cd "$OUTSIDE/replacing" || exit
    readme_block go 1 >main.go
    go mod init application
    go mod edit -replace "grapevine.example/grapevine=$LIBRARY"
    go mod tidy
    go build
}
