"""Finds the daemon, the token and the folder of the saved lists."""

import json
import os
import re
from dataclasses import dataclass, field
from pathlib import Path

from ._errors import Unavailable

_SYSTEM_SOCKET = "/run/grapevine/api.sock"


@dataclass(frozen=True)
class Endpoint:
    url: str
    token: str = field(repr=False)
    daemon_user: int | None = None  # Known if the token is that of a state folder.


class Settings:
    def __init__(self, **given: str | os.PathLike[str] | None) -> None:
        if os.environ.get("GRAPEVINE_NAMESPACE"):
            raise ValueError(
                "GRAPEVINE_NAMESPACE is set, but only overlays keep environments apart; follow the "
                'changelog\'s upgrade step "Environments"; setting GRAPEVINE_OVERLAY in its place '
                "is not enough"
            )

        def value(name: str) -> str:
            # Who names a state folder means that daemon, but not just any overlay of it.
            is_ignored = given["state"] and name != "overlay"
            inherited = "" if is_ignored else os.environ.get(f"GRAPEVINE_{name.upper()}", "")
            return os.fspath(given[name] or inherited)

        self.url, self.state, self.ca = value("url"), value("state"), value("ca")
        self.overlay, self.token_file = value("overlay"), value("token_file")
        self.token = "" if given["token_file"] and not given["token"] else value("token")
        self.token = self.token.strip()  # A Secret of Kubernetes may end with a line feed.
        self.lists = _lists_folder()
        if self.url and not re.match(r"(https?://|unix:).", self.url):
            raise ValueError(
                f"'{self.url}' is no URL of a daemon; write http://HOST:PORT or unix:PATH"
            )

    def configured_token(self) -> str:
        return self.token or (self.token_file and _read_token(Path(self.token_file)))

    def find(self) -> Endpoint:
        token = self.configured_token()
        user = _daemon_user(Path(self.token_file)) if token and not self.token else None
        if self.url:
            return Endpoint(self.url.rstrip("/"), token, user)
        home = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
        folders = [self.state] if self.state else [f"{home}/grapevine", "/var/lib/grapevine"]
        for folder in folders:
            try:
                run = json.loads(Path(folder, "run.json").read_bytes())
            except (OSError, ValueError):
                continue  # No daemon of ours runs there.
            if "socket" in run:
                return Endpoint(f"unix:{run['socket']}", token)
            address = re.sub(r"^(0\.0\.0\.0|\[::\]):", "127.0.0.1:", run["http"])
            scheme = "https" if run["tls"] else "http"
            if not token:
                path = Path(folder, "token")
                token, user = _read_token(path), _daemon_user(path)
            return Endpoint(f"{scheme}://{address}", token, user)
        if not self.state and os.path.exists(_SYSTEM_SOCKET):
            return Endpoint(f"unix:{_SYSTEM_SOCKET}", token)
        raise Unavailable(
            f"no readable run.json in {' or '.join(folders)}; "
            "start 'grapevine agent', or set GRAPEVINE_URL"
        )


def _lists_folder() -> Path | None:
    if given := os.environ.get("GRAPEVINE_LISTS"):
        return None if given == "off" else Path(given).absolute()
    return Path(f"/dev/shm/grapevine-lists-{os.geteuid()}") if os.path.isdir("/dev/shm") else None


def _daemon_user(token_file: Path) -> int | None:
    for path in (token_file, token_file.resolve()):
        try:
            return path.with_name("state.db").stat().st_uid
        except FileNotFoundError:
            continue
        except OSError as failure:
            raise Unavailable(f"cannot find the owner of the token: {failure}") from failure
    return None


def _read_token(path: Path) -> str:
    try:
        token = path.read_text(encoding="utf-8-sig", errors="replace").strip()
    except OSError as failure:
        raise Unavailable(f"cannot read the token: {failure}") from failure
    if not re.fullmatch(r"[!-~]+", token):
        raise Unavailable(f"{path} has no token; write the token into it, and nothing else")
    return token
