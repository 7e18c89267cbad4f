"""A network namespace without routes, for tests that run Consul or use its usual ports."""

import os
import pathlib
import subprocess
import sys

CHECKOUT = pathlib.Path(__file__).resolve().parents[2]
BUILT = CHECKOUT / "build/clients"
GUIDE = CHECKOUT / "docs/guide/consul.md"
_MARK = "CONSUL_TESTS_ISOLATED"


def is_isolated() -> bool:
    return _MARK in os.environ


def isolate() -> None:
    """Starts this script again in the namespace, and returns there.

    It gets its own processes too, so that the kernel ends all of them with the script.
    """
    if not is_isolated():
        os.environ[_MARK] = "1"
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", "--pid", "--fork",
                              "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for name in list(os.environ):
        if name.startswith("CONSUL_HTTP") or name.lower().endswith("_proxy"):
            del os.environ[name]
