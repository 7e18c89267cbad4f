# shellcheck shell=bash
# For clients/conformance/tool.sh.
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore

# fetch FILE FOLDER: installs the packages of that list there, unless the folder has them.
fetch() {
    local wanted=$LIBRARY/conformance/$1
    if ! cmp -s "$wanted" "$2/$1"; then
        python3 -m pip install --quiet --no-deps --no-compile -U --target "$2" -r "$wanted"
        cp "$wanted" "$2"
    fi
}

tool() {
    fetch requirements.txt "$TOOLS"
    PYTHONPATH=$TOOLS python3 -m "$@"
}

# The servers of the README, with another name and a handler that calls the service "stock".
write_shops() {
    local name=('register("web"' 'register(os.environ["SERVICE"]')
    mkdir "$OUT/gunicorn_shop"
    readme_block python 7 | replace "${name[@]}" |
        replace 'import grapevine' 'import os, grapevine' >"$OUT/gunicorn_shop/gunicorn.conf.py"
    readme_block python 6 | replace 'def app(environ, start_response):' '
import os, time, requests, grapevine.adapters.requests
http = grapevine.adapters.requests.mount(requests.Session())

def app(environ, start_response):
    if environ["REQUEST_METHOD"] == "POST":
        order = environ["wsgi.input"].read()
        time.sleep(int(os.environ["DELAY_MS"]) / 1000)
        answer = http.post("http://stock/", data=order, timeout=30)
        start_response(f"{answer.status_code} {answer.reason}", [])
        return [answer.content]' >"$OUT/gunicorn_shop/app.py"
    readme_block python 3 | replace "${name[@]}" | replace '@app.get("/")' '
import asyncio, grapevine.adapters.httpx
http = grapevine.adapters.httpx.AsyncClient(timeout=30)

@app.post("/")
async def buy(request: fastapi.Request) -> fastapi.Response:
    order = await request.body()
    await asyncio.sleep(int(os.environ["DELAY_MS"]) / 1000)
    answer = await http.post("http://stock/", content=order)
    return fastapi.Response(answer.content, answer.status_code)

@app.get("/")' >"$OUT/fastapi_shop.py"
}

# write_worker NAME BLOCK SLEEP: that worker of the README, with jobs that wait for a file.
write_worker() {
    readme_block python "$2" | replace 'import grapevine' 'import os, time, grapevine' |
        replace 'print("mail for order", job.text)' 'os.write(1, b"begun\n")
    while not os.path.exists(os.environ["GATE"]):
        '"$3"'(0.01)
    assert job.text != "fail", "asked to fail"' >"$OUT/worker_$1.py"
    program "worker-$1" python3 "$OUT/worker_$1.py"
}

# The oldest versions that pyproject.toml allows. The tests of the adapters' options run there too.
install_oldest() {
    fetch requirements-oldest.txt "$TOOLS/oldest"
    local name python=(env "PYTHONPATH=$TOOLS/oldest" python3)
    for name in httpx httpx-async requests; do
        program "other-adapter-$name-oldest" "${python[@]}" "$OUT/wheel/adapter_driver.py" "$name"
    done
    mv "$OUT/own-test" "$OUT/own-test-newest"
    program own-test-oldest "${python[@]}" "$OUT/wheel/library_test.py" --quiet AdapterTest
    # shellcheck disable=SC2016
    program own-test sh -c '"$0-newest" && "$0-oldest"' "$OUT/own-test"
}

task_missing() { absent pip3 git; }

task_format() { tool black --line-length 100 "$@" . ../conformance; }

task_lint() {
    task_format --check
    flake8 --config ../../.flake8 . ../conformance
    PYTHONPATH=$TOOLS MYPYPATH=../../tests mypy --strict --follow-imports=silent \
        --cache-dir "$TOOLS/mypy" grapevine examples/*.py conformance/*.py ../conformance/*.py
}

# The suite runs on the wheel, the examples on what pip installs from a git URL.
task_install() {
    cp conformance/{adapter_driver,driver,*_test}.py examples/chat.py "$OUT"
    cd "$OUTSIDE" || exit
    mkdir clients
    cp -r "$LIBRARY" clients/python
    git init --quiet
    git add .
    git -c user.name=test -c user.email=test@example.com commit --quiet --no-gpg-sign -m copy
    local offline=(--quiet --no-index --no-build-isolation)
    tool pip wheel "${offline[@]}" ./clients/python
    tool pip install "${offline[@]}" --target "$OUT/wheel" ./*.whl
    tool pip install "${offline[@]}" --target "$OUT" "git+file://$PWD#subdirectory=clients/python"
    mv "$OUT"/{adapter_driver,driver,*_test}.py "$OUT/wheel"
    readme_block python 1 >"$OUT/hello.py"
    readme_block python 2 >"$OUT/hello_asyncio.py"
    mkdir "$OUT/gunicorn_app"
    readme_block python 6 >"$OUT/gunicorn_app/app.py"
    readme_block python 7 >"$OUT/gunicorn_app/gunicorn.conf.py"
    readme_block python 3 >"$OUT/fastapi_app.py"
    readme_block python 4 >"$OUT/caller_httpx.py"
    readme_block python 5 >"$OUT/caller_requests.py"
    # Gunicorn makes a control socket in XDG_RUNTIME_DIR, which the suite sets.
    local python=(env "PYTHONPATH=$OUT:$TOOLS" HOST=127.0.0.1 PORT=0 python3)
    local gunicorn=("${python[@]}" -m gunicorn --preload --workers 2 --bind 127.0.0.1:0 app:app)
    write_shops
    write_worker python 8 time.sleep
    write_worker asyncio 9 'await asyncio.sleep'
    program shop-python env -C "$OUT/gunicorn_shop" "${gunicorn[@]}"
    program shop-asyncio "${python[@]}" "$OUT/fastapi_shop.py"
    program server-python env -C "$OUT/gunicorn_app" "${gunicorn[@]}"
    program server-asyncio "${python[@]}" "$OUT/fastapi_app.py"
    program caller-python "${python[@]}" "$OUT/caller_requests.py"
    program caller-asyncio "${python[@]}" "$OUT/caller_httpx.py"
    local name
    for name in httpx httpx-async requests; do
        program "adapter-$name" "${python[@]}" "$OUT/wheel/adapter_driver.py" "$name"
    done
    program own-test "${python[@]}" "$OUT/wheel/library_test.py" --quiet
    program driver-python python3 "$OUT/wheel/driver.py"
    program driver-asyncio python3 "$OUT/wheel/driver.py" --asyncio
    program readme-python python3 "$OUT/hello.py"
    program readme-asyncio python3 "$OUT/hello_asyncio.py"
    program fork-test python3 "$OUT/wheel/fork_test.py" --quiet
    program chat python3 "$OUT/chat.py"
    if [[ ${GRAPEVINE_CLIENTS:-} == all ]]; then install_oldest; fi
}
