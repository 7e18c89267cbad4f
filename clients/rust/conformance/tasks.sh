# shellcheck shell=bash
# For clients/conformance/tool.sh.

# Debian's Rust comes first, because it is the oldest that must work. RUSTUP_TOOLCHAIN selects
# another one.
if [[ -z ${RUSTUP_TOOLCHAIN-} && -x /usr/bin/cargo-clippy && -x /usr/bin/cargo-fmt ]]; then
    export PATH=/usr/bin:$PATH
fi
export CARGO_HOME=$OUTSIDE/cargo CARGO_TARGET_DIR=$TOOLS/target CARGO_BUILD_JOBS=1
export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false

# Fetches the crates of Cargo.lock, and makes them the only ones that cargo knows.
crates() {
    if ! cmp -s Cargo.lock "$TOOLS/Cargo.lock"; then
        # Before 1.68, cargo needs these variables to read the index without cloning all of it.
        RUSTC_BOOTSTRAP=1 CARGO_UNSTABLE_SPARSE_REGISTRY=true \
            cargo vendor --quiet --locked "$TOOLS/crates" >/dev/null
        cp Cargo.lock "$TOOLS"
    fi
    mkdir -p "$CARGO_HOME"
    printf '[source]\ncrates-io.replace-with = "own"\nown.directory = "%s"\n' "$TOOLS/crates" \
        >"$CARGO_HOME/config.toml"
}

# application NAME SOURCE: a user's project with the examples of the README.
application() {
    mkdir -p "$OUTSIDE/$1/src/bin"
    cd "$OUTSIDE/$1" || exit
    readme_block rust 2 >src/bin/server.rs
    readme_block rust 3 >src/bin/caller-rust.rs
    readme_block rust 1 >src/bin/readme-rust.rs
    cp "$LIBRARY/Cargo.lock" .
    cat >Cargo.toml <<END
[package]
name = "application"
version = "0.0.0"
edition = "2021"

[dependencies]
grapevine-client = { $2 }
log = "0.4"
serde_json = "1"
signal-hook = "0.3"
tiny_http = "0.12"
END
}

task_missing() { absent cargo cargo-clippy cargo-fmt git pkg-config; }

task_format() { cargo fmt; }

# Also runs the tests of what no scenario reaches.
task_lint() {
    crates
    cargo fmt -- --check
    for block in 1 2 3; do
        readme_block rust "$block" | rustfmt | diff - <(readme_block rust "$block")
    done
    cargo clippy --quiet --locked --all-targets --all-features -- -D warnings
    cargo clippy --quiet --locked -- -D warnings
    GRAPEVINE_BINARY=${GRAPEVINE_BINARY:-$LIBRARY/../../build/dev/grapevine} \
        cargo test --quiet --locked --all-features --lib --test library
}

# The suite runs on the package with TLS. The README's examples are built from a git URL, without
# features.
task_install() {
    crates
    cargo package --quiet --locked --no-verify --allow-dirty
    tar -C "$OUTSIDE" -xf "$CARGO_TARGET_DIR"/package/grapevine-client-0.9.0.crate
    application packaged 'path = "../grapevine-client-0.9.0", features = ["tls", "stream"]'
    cp "$LIBRARY"/{conformance/driver,examples/chat}.rs src/bin
    cargo build --quiet --bin driver --bin chat

    git init --quiet "$OUTSIDE/clone"
    cd "$OUTSIDE/clone" || exit
    mkdir -p clients/rust
    tar -C "$LIBRARY" --exclude=./target -c . | tar -C clients/rust -x
    git add .
    git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m copy
    application fetched "git = \"file://$OUTSIDE/clone\""
    cargo build --quiet

    cp "$CARGO_TARGET_DIR"/debug/{caller-rust,chat,readme-rust,server} "$OUT"
    cp "$CARGO_TARGET_DIR/debug/driver" "$OUT/driver-rust"
    program server-rust "$OUT/server" 127.0.0.1:0
}
