# shellcheck shell=bash
# For clients/conformance/tool.sh.
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore

tool() {
    local wanted=$LIBRARY/conformance/requirements.txt
    if ! cmp -s "$wanted" "$TOOLS/requirements.txt"; then
        python3 -m pip install --quiet --no-deps --no-compile -U --target "$TOOLS" -r "$wanted"
        cp "$wanted" "$TOOLS"
    fi
    PYTHONPATH=$TOOLS python3 -m "$@"
}

task_missing() { absent pip3 git; }

task_format() { tool black --line-length 100 "$@" . ../conformance; }

task_lint() {
    task_format --check
    flake8 --config ../../.flake8 . ../conformance
    PYTHONPATH=$TOOLS mypy --strict --cache-dir "$TOOLS/mypy" grapevine examples/*.py \
        conformance/*.py ../conformance/*.py
}

# The suite runs on the wheel, the examples on what pip installs from a git URL.
task_install() {
    cp conformance/{adapter_driver,driver,fork_test,library_test}.py examples/chat.py "$OUT"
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
    mv "$OUT"/{adapter_driver,driver,fork_test,library_test}.py "$OUT/wheel"
    readme_block python 6 >"$OUT/hello.py"
    readme_block python 7 >"$OUT/hello_asyncio.py"
    mkdir "$OUT/gunicorn_app"
    readme_block python 4 >"$OUT/gunicorn_app/app.py"
    readme_block python 5 >"$OUT/gunicorn_app/gunicorn.conf.py"
    readme_block python 1 >"$OUT/fastapi_app.py"
    readme_block python 2 >"$OUT/caller_httpx.py"
    readme_block python 3 >"$OUT/caller_requests.py"
    # Gunicorn makes a control socket in XDG_RUNTIME_DIR, which the suite sets.
    local python=(env "PYTHONPATH=$OUT:$TOOLS" HOST=127.0.0.1 PORT=0 python3)
    program server-python env -C "$OUT/gunicorn_app" "${python[@]}" -m gunicorn \
        --preload --workers 2 --bind 127.0.0.1:0 app:app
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
}
