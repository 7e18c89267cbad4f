# shellcheck shell=bash
# For clients/conformance/tool.sh.
export npm_config_audit=false npm_config_fund=false npm_config_update_notifier=false

tools() {
    cmp -s package-lock.json node_modules/.installed && return
    npm ci --prefer-offline --loglevel=error
    cp package-lock.json node_modules/.installed
}

task_missing() { absent node npm; }

task_format() { tools && npx prettier --write --log-level warn src examples conformance; }

task_lint() { tools && npm run lint; }

task_install() {
    tools
    npm pack --loglevel=error --pack-destination "$OUTSIDE"
    cd "$OUTSIDE" || exit
    echo '{"type": "module"}' >package.json
    npm install --offline ./*.tgz
    readme_block ts 1 >hello.ts
    readme_block ts 2 >server.ts
    ln -s "$LIBRARY"/node_modules/{express,@types} node_modules
    # Checks the declarations of the package too.
    "$LIBRARY/node_modules/.bin/tsc" --strict --skipDefaultLibCheck --module nodenext ./*.ts
    cp -r . "$LIBRARY"/dist/{conformance/driver,examples/chat}.js "$OUT"
    cp "$LIBRARY/conformance/page.html" "$OUT/node_modules/grapevine-client"
    program driver-typescript node "$OUT/driver.js"
    program readme-typescript node "$OUT/hello.js"
    program server-typescript env HOST=127.0.0.1 PORT=0 node "$OUT/server.js"
    program chat node "$OUT/chat.js"
}
