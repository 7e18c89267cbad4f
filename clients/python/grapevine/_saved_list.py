"""Keeps the last list of a lookup in a file, so that a new client can call without its daemon.

The name of the file depends on the token, so a client finds only what its token could read.
All processes of a user share the files. They need no lock, because each write is a rename.
"""

import contextlib
import hashlib
import json
import os
import re
import stat
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from ._background_log import background_log
from ._discovery import Settings
from ._errors import Unavailable
from ._values import Json

_BYTES_MAX = 16 << 20
_AGE_SECONDS_MAX = 3600
_REFRESH_SECONDS = 60
_MARK_SECONDS = 5
_MARK_SUFFIX = ".json.followed"
_NEEDED_FIELDS = {"id": str, "host_id": str, "address": str, "port": int, "weight": int}
# GRAPEVINE_LISTS may name a folder that also has other files of the user.
_OWN_FILE = re.compile(r"[0-9a-f]{32,64}\.(json|json\.followed|.*tmp)")

# Each entry has a process id, so the child of a fork sweeps and logs once by itself.
_swept: set[tuple[int, Path]] = set()
_logged: set[tuple[int, Path]] = set()


class SavedList:
    """The file of one lookup. No method fails; the first failure of a process is logged."""

    def __init__(self, settings: Settings, name: str, tags: Sequence[str]) -> None:
        self.refresh_at = 0.0  # The monotonic time from which a use must call `refresh`.
        self._settings = settings
        self._lookup = [name, sorted(set(tags))]
        self._instances: list[Json] | None = None
        self._last_path: Path | None = None  # It changes when the token is replaced.
        self._lock = threading.RLock()  # A refresh must not undo a newer write.

    def reset_after_fork(self) -> None:
        self._lock = threading.RLock()

    def load(self) -> list[Json]:
        """Empty if there is no usable file."""
        if folder := self._settings.lists:
            with _logging_failure(folder), self._lock, contextlib.suppress(FileNotFoundError):
                _check_private(folder)
                self._last_path = self._path_in(folder)
                found = _read(self._last_path)
                if self._instances is None:
                    self._instances = found
                return found
        return []

    def save(self, instances: list[Json]) -> None:
        """An empty list deletes the file."""
        if folder := self._settings.lists:
            with _logging_failure(folder), self._lock:
                self._instances = instances
                self.refresh_at = time.monotonic() + _REFRESH_SECONDS
                self._delete(folder)  # A write can fail, and must not leave the old list behind.
                if instances:
                    self._write(folder)

    def refresh(self, now: float) -> None:
        """Keeps the file of a list that is in use from expiring."""
        self.refresh_at = now + _REFRESH_SECONDS
        if folder := self._settings.lists:
            with _logging_failure(folder), self._lock:
                if not self._instances:
                    return
                try:
                    _check_private(folder)
                    os.utime(self._path_in(folder))
                except FileNotFoundError:
                    self._write(folder)

    def mark_followed(self) -> None:
        """Says that a process has followed the list until the daemon went."""
        if (folder := self._settings.lists) and self._instances:
            with _logging_failure(folder), contextlib.suppress(FileNotFoundError):
                _check_private(folder)
                self._path_in(folder).with_suffix(_MARK_SUFFIX).touch()

    def exists(self) -> bool:
        return self._has_recent(".json", _AGE_SECONDS_MAX)

    def is_unfollowed(self) -> bool:
        """Whether there is a list that may have missed changes."""
        return self.exists() and not self._has_recent(_MARK_SUFFIX, _MARK_SECONDS)

    def _has_recent(self, suffix: str, seconds: float) -> bool:
        if folder := self._settings.lists:
            with _logging_failure(folder), contextlib.suppress(FileNotFoundError):
                _check_private(folder)
                found = self._path_in(folder).with_suffix(suffix).stat()
                return time.time() - found.st_mtime < seconds
        return False

    def _path_in(self, folder: Path) -> Path:
        given = self._settings
        identity = ["python", given.url, given.state, given.overlay, given.configured_token()]
        digest = hashlib.sha256(json.dumps(identity + self._lookup).encode())
        return folder / f"{digest.hexdigest()}.json"

    def _write(self, folder: Path) -> None:
        folder.mkdir(0o700, exist_ok=True)
        _check_private(folder)
        path = self._path_in(folder)
        descriptor, draft = tempfile.mkstemp(".tmp", f"{path.stem}.", folder)
        try:
            # A buffer could be written a second time by the child of a fork.
            with open(descriptor, "wb", buffering=0) as file:
                content = json.dumps({"instances": self._instances}).encode()
                if file.write(content) != len(content):
                    raise OSError("the file system is full")
            os.replace(draft, path)
        except OSError:
            os.unlink(draft)
            raise
        if self._last_path and self._last_path != path:
            self._last_path.unlink(missing_ok=True)
        self._last_path = path
        if _is_first_time(_swept, folder):
            _delete_expired(folder)

    def _delete(self, folder: Path) -> None:
        with contextlib.suppress(FileNotFoundError):
            _check_private(folder)
            if self._last_path:
                self._last_path.unlink(missing_ok=True)
            self._path_in(folder).unlink()


def _is_first_time(done: set[tuple[int, Path]], folder: Path) -> bool:
    is_first = (key := (os.getpid(), folder)) not in done
    done.add(key)
    return is_first


@contextlib.contextmanager
def _logging_failure(folder: Path) -> Iterator[None]:
    try:
        yield
    except (OSError, ValueError, RecursionError, Unavailable) as failure:
        if _is_first_time(_logged, folder):
            background_log.warning("grapevine: cannot use the saved lists in %s: %s", folder, failure)


def _check_private(folder: Path) -> None:
    """Whoever can write a list decides where the calls go."""
    found = folder.lstat()
    if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.geteuid() or found.st_mode & 0o077:
        raise PermissionError("it must be a folder of this user with the mode 700, and no link")


def _is_expired(found: os.stat_result) -> bool:
    return time.time() - found.st_mtime >= _AGE_SECONDS_MAX


def _delete_expired(folder: Path) -> None:
    for path in folder.iterdir():
        with contextlib.suppress(FileNotFoundError):  # Another process was faster.
            if _OWN_FILE.fullmatch(path.name) and _is_expired(path.lstat()):
                path.unlink()


def _read(path: Path) -> list[Json]:
    with open(path, "rb") as file:
        if _is_expired(found := os.fstat(file.fileno())):
            return []
        if found.st_size > _BYTES_MAX:
            raise ValueError(f"{path.name} has more than {_BYTES_MAX} bytes")
        content = json.loads(file.read(found.st_size))
    instances = content.get("instances") if isinstance(content, dict) else None
    if not isinstance(instances, list) or not all(map(_is_instance, instances)):
        raise ValueError(f"{path.name} is no list of instances")
    return instances


def _is_instance(data: object) -> bool:
    return (
        isinstance(data, dict)
        and all(isinstance(data.get(key), kind) for key, kind in _NEEDED_FIELDS.items())
        and data["weight"] > 0
    )
