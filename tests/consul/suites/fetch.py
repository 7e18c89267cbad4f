"""Fetches the tests of Consul's clients into build/clients. Uses no network if they are there."""

import hashlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile

from harness.discovery import BUILT

FOLDER = BUILT / "suites"
REQUIREMENTS = pathlib.Path(__file__).with_name("requirements.txt")
GO_MODULES = {
    "api": ("v1.32.1", "h1:0+osr/3t/aZNAdJX558crU3PEjVrG4x6715aZHRgceE="),
    "sdk": ("v0.16.1", "h1:V8TxTnImoPD5cj0U9Spl0TUxcytjcbbJeADFF07KdHg="),
}
PY_CONSUL = "1.8.0"
PY_CONSUL_SHA256 = "ed9ab0adb335d33ea84f7622f372411f8e288bb09aee5e7632264d28d285a52c"

# The tests stay as they are. The package that starts their server gets these changes: it asks for
# no mesh, for whose certificates every test would wait, and it waits for the server for up to a
# minute, not for exactly two seconds.
SERVER_CHANGES = {
    '"enabled": true,': '"enabled": false,',
    "retry.TwoSeconds()": "retry.Timer{Timeout: time.Minute, Wait: 25 * time.Millisecond}",
    "failed = false": "return nil",
}


def fetch_go() -> None:
    for name, (version, wanted) in GO_MODULES.items():
        module = json.loads(subprocess.check_output(
            ["go", "mod", "download", "-json", f"github.com/hashicorp/consul/{name}@{version}"],
            cwd=FOLDER))
        assert module["Sum"] == wanted, f"{name} {version} has the checksum {module['Sum']}"
        # Side by side, as the go.mod of api expects them.
        subprocess.run(["cp", "-r", "--no-preserve=mode", module["Dir"], FOLDER / name], check=True)
    server = FOLDER / "sdk/testutil/server.go"
    text = server.read_text()
    for old, new in SERVER_CHANGES.items():
        assert text.count(old) == 1, f"{server} does not have {old} once"
        text = text.replace(old, new)
    server.write_text(text)
    subprocess.run(["go", "test", "-c", "-vet=off", "-p", os.environ.get("JOBS", "2"),
                    "-o", f"{FOLDER}/", ".", "./watch"],
                   cwd=FOLDER / "api", env={**os.environ, "CGO_ENABLED": "0"}, check=True)


def fetch_python() -> None:
    pip = [sys.executable, "-m", "pip", "--quiet"]
    subprocess.run([*pip, "install", "--no-deps", "--target", str(FOLDER / "python"),
                    "-r", str(REQUIREMENTS)], check=True)
    subprocess.run([*pip, "download", "--no-deps", "--no-binary", "py-consul",
                    "--dest", str(FOLDER), f"py-consul=={PY_CONSUL}"], check=True)
    archive = FOLDER / f"py_consul-{PY_CONSUL}.tar.gz"
    found = hashlib.sha256(archive.read_bytes()).hexdigest()
    assert found == PY_CONSUL_SHA256, f"{archive} has the checksum {found}"
    with tarfile.open(archive) as source:
        source.extractall(FOLDER)
    (FOLDER / f"py_consul-{PY_CONSUL}").rename(FOLDER / "py-consul")


def fetch() -> None:
    stamp = FOLDER / "fetched"
    wanted = pathlib.Path(__file__).read_text() + REQUIREMENTS.read_text()
    if stamp.exists() and stamp.read_text() == wanted:
        return
    if FOLDER.exists():
        shutil.rmtree(FOLDER)
    FOLDER.mkdir(parents=True)
    fetch_go()
    fetch_python()
    stamp.write_text(wanted)
