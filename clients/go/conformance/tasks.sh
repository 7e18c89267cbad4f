# shellcheck shell=bash
# For clients/conformance/tool.sh.

# Debian's Go comes first: it is the oldest that must work, and Debian's staticcheck needs it.
if [[ -x /usr/lib/go/bin/go ]]; then export PATH=/usr/lib/go/bin:$PATH GOROOT=; fi
USUAL_PROXY=${GOPROXY:-https://proxy.golang.org} # Only the provider needs other modules.
export GOPROXY=off GOFLAGS=-buildvcs=false

OLDEST_GO=1.19.9
NEWEST_GO=1.26.3

is_all() { [[ ${GRAPEVINE_CLIENTS:-} == all ]]; }

task_missing() {
    absent go git
    if is_all; then absent micromamba; fi
}

task_format() { gofmt -w .; }

task_lint() {
    if gofmt -d . | grep .; then return 1; fi
    local module
    (cd openfeature && GOPROXY=$USUAL_PROXY go mod download)
    for module in . openfeature; do
        # Debian has another name for staticcheck.
        (cd $module && go vet ./... && "$(command -v go-staticcheck || echo staticcheck)" ./...)
    done
    if is_all; then
        GOOS=windows go build .
        GOOS=darwin go build .
    fi
}

shop_source() {
    readme_block go 2 |
        replace '"fmt"' '"application/driver-go/shop"' |
        replace '"web"' 'shop.Name' |
        replace 'http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {' '' |
        replace 'fmt.Fprint(w, "hello") })' '' |
        replace 'client.Close()' 'client.Close(); http.Handle("/", shop.Handler(client))'
}

# The lines of the README, with jobs that wait for a file.
worker_source() {
    cat <<GO
package main
import ("context"; "errors"; "fmt"; "log"; "os"; "os/signal"; "syscall"; "time")
import "grapevine.example/grapevine"
func main() {
$(readme_block go 4)
}
func sendMail(ctx context.Context, payload []byte) error {
    fmt.Println("begun")
    for _, err := os.Stat(os.Getenv("GATE")); err != nil; _, err = os.Stat(os.Getenv("GATE")) {
        time.Sleep(10 * time.Millisecond)
    }
    if string(payload) == "fail" { return errors.New("asked to fail") }
    return ctx.Err()
}
$(readme_block go 1 | sed -n '/^func must/,$p')
GO
}

# The adapter with this version of Go. It has its own module, because the version in go.mod selects
# the behaviour of net/http.
install_other_adapter() (
    if [[ $(go env GOVERSION) == "go${1%.*}".* ]]; then return; fi
    local folder=$TOOLS/go-$1
    [[ -x $folder/bin/go ]] || micromamba create --quiet --yes --prefix "$folder" \
        --override-channels --channel conda-forge "go-nocgo=$1"
    export PATH=$folder/bin:$PATH GOROOT='' CGO_ENABLED=0
    cp -r "$LIBRARY/conformance/adapter" "$OUTSIDE/adapter-$1"
    cd "$OUTSIDE/adapter-$1" || exit
    go mod init application
    go mod edit -replace "grapevine.example/grapevine=$LIBRARY"
    go mod tidy
    go build -o "$OUT/other-adapter-go-${1%.*}"
)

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
    mkdir server shop caller-go readme-go worker-go
    worker_source >worker-go/main.go
    shop_source >shop/main.go
    readme_block go 2 >server/main.go
    readme_block go 3 >caller-go/main.go
    readme_block go 1 >readme-go/main.go
    go mod init application
    GOPROXY=file://$OUTSIDE/modules GONOSUMDB=grapevine.example go get grapevine.example/grapevine
    go mod tidy
    go mod verify
    go build -o "$OUT/" ./...
    program server-go "$OUT/server" -listen 127.0.0.1:0
    program shop-go "$OUT/shop" -listen 127.0.0.1:0
    go test -c -vet=off -o "$OUT/own-test" grapevine.example/grapevine

    cd "$OUTSIDE/replacing" || exit
    readme_block go 2 >main.go
    go mod init application
    go mod edit -replace "grapevine.example/grapevine=$LIBRARY"
    go mod tidy
    go build

    if is_all; then
        install_other_adapter "$OLDEST_GO"
        install_other_adapter "$NEWEST_GO"
    fi
}
