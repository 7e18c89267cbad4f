# shellcheck shell=bash
# For clients/conformance/tool.sh.
export npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false

OLDEST_NODE=18.20.5
NEWEST_NODE=26.10.0

is_all() { [[ ${GRAPEVINE_CLIENTS:-} == all ]]; }

tools() {
    cmp -s package-lock.json node_modules/.installed && return
    npm ci --prefer-offline --loglevel=error
    cp package-lock.json node_modules/.installed
}

task_missing() {
    absent node npm git openssl
    if is_all; then absent micromamba; fi
}

# with_scripts TOOL OPTION...: for the JavaScript of the frameworks' tests and benchmark.
with_scripts() (
    cd ../.. && "$LIBRARY/node_modules/.bin/$1" "${@:2}" tests/frameworks/programs/*.js \
        bench/*.js bench/plain_callers/*.js
)

task_format() {
    tools
    npx prettier --write --log-level warn build.js src examples conformance
    with_scripts prettier --write --log-level warn --print-width 100
}

task_lint() {
    tools
    npm run lint
    with_scripts prettier --check --log-level warn --print-width 100
    with_scripts eslint --config "$LIBRARY/eslint.config.js"
    # The package.json in the root of the repository must describe the same package.
    node -e 'const { deepEqual } = require("node:assert/strict");
        const [own, root] = [require("./package.json"), require("../../package.json")];
        const lifted = JSON.parse(JSON.stringify(root).replaceAll("./clients/typescript/", "./"));
        for (const key of ["name", "version", "engines", "types", "exports", "browser",
            "typesVersions", "peerDependencies", "peerDependenciesMeta"])
            deepEqual(lifted[key], own[key]);
        deepEqual({ ...own.devDependencies, ...root.devDependencies }, own.devDependencies);'
}

# npm fetches the compiler for this, unless its cache has it.
install_from_git() {
    mkdir -p "$OUTSIDE/clone/clients/typescript"
    tar -c --exclude node_modules --exclude dist . | tar -x -C "$OUTSIDE/clone/clients/typescript"
    cp ../../{package.json,.gitignore} "$OUTSIDE/clone"
    cd "$OUTSIDE/clone" || exit
    git init --quiet
    git add .
    git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m copy
    mkdir "$OUT/from_git"
    cd "$OUT/from_git" || exit
    echo '{"type": "module"}' >package.json
    npm_config_prefer_offline=true npm_config_allow_git=all npm install "git+file://$OUTSIDE/clone"
    compile_examples
    program readme-typescript node "$PWD/hello.js"
    program own-test node "$PWD/library_test.js"
}

# install_other_adapter VERSION: the adapter with the fetch of that version of Node.
install_other_adapter() {
    if [[ $(node --version) == "v${1%%.*}".* ]]; then return; fi
    local folder=$TOOLS/node-$1
    [[ -x $folder/bin/node ]] || micromamba create --quiet --yes --prefix "$folder" \
        --override-channels --channel conda-forge "nodejs=$1"
    program "other-adapter-fetch-${1%%.*}" "$folder/bin/node" "$OUT/adapter.js"
}

shop_source() {
    echo 'import { orders } from "./shop_handler.js";'
    readme_block ts 2 |
        replace '"web"' 'process.env.SERVICE!' |
        replace 'new Client();' 'new Client(); app.post("/", orders(client));'
}

worker_source() {
    echo 'import { holdJob } from "./held_job.js";'
    readme_block ts 5 | replace 'async (job) => console.log(' 'async (job) => holdJob(job, '
}

compile_examples() {
    shop_source >shop.ts
    readme_block ts 2 >server.ts
    readme_block ts 3 >caller.ts
    readme_block ts 1 >hello.ts
    readme_block ts 4 >closing.ts
    readme_block ts 5 >worker.ts
    worker_source >held_worker.ts
    cp "$LIBRARY"/conformance/{*_test,shop_handler,held_job}.ts .
    # A CommonJS file gets the same class from `require` and from `import()`.
    echo 'import type { Client } from "grapevine-client";
        export const connect = async (): Promise<Client> =>
            new (await import("grapevine-client")).Client();' >both_forms.cts
    ln -s "$LIBRARY"/node_modules/{express,@types} node_modules
    # Checks the declarations of the package too.
    "$LIBRARY/node_modules/.bin/tsc" --strict --skipDefaultLibCheck --module nodenext \
        --target es2022 ./*.ts ./*.cts
}

task_install() {
    tools
    npm pack --loglevel=error --pack-destination "$OUTSIDE"
    cd "$OUTSIDE" || exit
    echo '{"type": "module"}' >package.json
    npm install --offline ./*.tgz
    compile_examples
    cp -r . "$LIBRARY"/dist/{conformance/{driver,adapter},examples/chat}.js "$OUT"
    cp "$LIBRARY/conformance/page.html" "$OUT/node_modules/grapevine-client"
    program driver-typescript node "$OUT/driver.js"
    program readme-typescript node "$OUT/hello.js"
    program server-typescript env HOST=127.0.0.1 PORT=0 node "$OUT/server.js"
    program shop-node env HOST=127.0.0.1 PORT=0 node "$OUT/shop.js"
    program worker-typescript node "$OUT/held_worker.js"
    program caller-typescript node "$OUT/caller.js"
    program adapter-fetch node "$OUT/adapter.js"
    program own-test node "$OUT/library_test.js"
    program chat node "$OUT/chat.js"
    cd "$LIBRARY" || exit
    if is_all; then
        install_other_adapter "$OLDEST_NODE"
        install_other_adapter "$NEWEST_NODE"
        install_from_git
    fi
}
