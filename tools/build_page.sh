#!/usr/bin/env bash
# Builds web/ and makes of it what cmake/GrapevinePage.cmake compiles.
# usage: build_page.sh FOLDER [LAB.WASM]     With lab.wasm, the page plays runs itself.
set -euo pipefail
folder=$(realpath "$1")
wasm=${2:+$(realpath "$2")}
cd "$(dirname "${BASH_SOURCE[0]}")/.."
# ./dev starts this beside the first C++ files, because ninja would begin it last; ninja's own call
# then waits here, and finds the work done.
exec 9>"$folder/lock"
flock 9
changed=$(find web/src web/public web/*.json web/*.ts web/index.html examples/{rumor,gossip} \
    tools/build_page.sh tools/embed_page.mjs ${wasm:+"$wasm"} \
    -type f -newer "$folder/page_assets.S" -print -quit 2>/dev/null || echo nothing-was-built)
[[ -n $changed || ! -f $folder/wasm || $(<"$folder/wasm") != "$wasm" ]] || exit 0
tools/npm_packages.sh build
# The folder of assets is emptied by Vite itself.
(cd web && GRAPEVINE_WASM=$wasm npx --no-install vite build --logLevel warn \
    ${wasm:+--config vite.wasm.config.ts} --outDir "$folder/dist" --emptyOutDir)
node tools/embed_page.mjs "$folder/dist" "$folder"
echo "$wasm" >"$folder/wasm"
