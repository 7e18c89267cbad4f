#!/usr/bin/env bash
# Installs what web/package-lock.json names, unless it is there: then no network is used.
# usage: npm_packages.sh [build]     With `build`, only Vite and what the page contains.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../web"
# Two steps of ./dev test can call this at once.
exec 8<package-lock.json
flock 8
stamp=node_modules/.installed${1:+-$1}
for known in node_modules/.installed "$stamp"; do
    if cmp -s package-lock.json "$known"; then exit 0; fi
done

# Not `npm ci`: that refuses a lock file without the packages of other platforms, which mirrors of
# the registry need not have. With --no-save the lock file is obeyed and not changed.
install() {
    npm install --no-save --no-audit --no-fund --prefer-offline --loglevel=error && return
    echo "error: the packages of web/package-lock.json could not be installed" >&2
    echo "  cure: connect to the npm registry, or build without the page: -DGRAPEVINE_WEB=OFF" >&2
    exit 1
}

if [[ ${1:-} == build ]]; then
    # npm can omit only all tools or none, so it gets a copy of package.json with Vite as the only
    # tool. Vite cannot be among the dependencies, because those decide which licences we ship.
    rm -rf build/packages
    mkdir -p build/packages
    cp package-lock.json build/packages
    node -p 'const all = require("./package.json");
        JSON.stringify({ ...all, devDependencies: { vite: all.devDependencies.vite } })' \
        >build/packages/package.json
    (cd build/packages && install)
    rm -rf node_modules
    mv build/packages/node_modules .
else
    install
fi
cp package-lock.json "$stamp"
