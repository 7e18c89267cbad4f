# shellcheck shell=bash
# For clients/conformance/tool.sh.

# Debian's Go comes first: it is the oldest that must work, and Debian's staticcheck needs it.
if [[ -x /usr/lib/go/bin/go ]]; then export PATH=/usr/lib/go/bin:$PATH GOROOT=; fi
export GOPROXY=off GOFLAGS=-buildvcs=false

task_missing() { absent go; }

task_format() { gofmt -w .; }

task_lint() {
    if gofmt -d . | grep .; then return 1; fi
    go vet ./...
    # Debian has another name for it.
    "$(command -v go-staticcheck || echo staticcheck)" ./...
}

task_install() {
    cd "$OUTSIDE" || exit
    cp -r "$LIBRARY/conformance" driver-go
    cp -r "$LIBRARY/examples/chat" chat
    mkdir readme-go server
    readme_block go 1 >readme-go/main.go
    readme_block go 2 >server/main.go
    go mod init application
    go mod edit -replace "grapevine.example/grapevine=$LIBRARY"
    go mod tidy
    go build -o "$OUT/" ./...
    program server-go "$OUT/server" -listen 127.0.0.1:0
}
