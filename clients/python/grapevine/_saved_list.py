"""Keeps lists and followed keys in files, so that a new client can work without its daemon.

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
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from ._background_log import background_log
from ._discovery import Settings
from ._errors import Unavailable
from ._values import Json, T, read_entry

_BYTES_MAX = 16 << 20
_AGE_SECONDS_MAX = 3600
_REFRESH_SECONDS = 60
_MARK_SECONDS = 5
_MARK_SUFFIX = ".json.followed"
_WAITED_SUFFIX = ".json.waited"
_NEEDED_FIELDS = {"id": str, "host_id": str, "address": str, "port": int, "weight": int}
# GRAPEVINE_LISTS may name a folder that also has other files of the user.
_OWN_FILE = re.compile(r"[0-9a-f]{32,64}\.(json|json\.followed|json\.waited|.*tmp)")

# Each entry has a process id, so the child of a fork sweeps and logs once by itself.
_swept: set[tuple[int, Path]] = set()
_logged: set[tuple[int, Path]] = set()


class _SavedFile:
    """No method fails; the first failure of a process is logged."""

    _suffix: str
    _field: str
    _expires: bool

    def __init__(self, settings: Settings, subject: list[object]) -> None:
        self._settings = settings
        self._subject = subject
        self._items: list[Json] | None = None
        self._last_path: Path | None = None  # It changes when the token is replaced.
        self._lock = threading.RLock()  # A refresh must not undo a newer write.

    def reset_after_fork(self) -> None:
        self._lock = threading.RLock()

    def load(self) -> list[Json] | None:
        """None if there is no usable file."""
        if folder := self._settings.lists:
            with _logging_failure(folder), self._lock, contextlib.suppress(FileNotFoundError):
                _check_private(folder)
                self._last_path = self._path_in(folder)
                found = self._read(self._last_path)
                if self._items is None:
                    self._items = found
                return found
        return None

    def save(self, items: list[Json] | None) -> None:
        """None deletes the file."""
        if folder := self._settings.lists:
            with _logging_failure(folder), self._lock:
                self._items = items or []
                self._delete(folder)  # A write can fail, and must not leave the old file behind.
                if items is not None:
                    self._write(folder)

    def _is_item(self, data: Json) -> bool:
        raise NotImplementedError

    def _read(self, path: Path) -> list[Json] | None:
        with open(path, "rb") as file:
            if _is_expired(found := os.fstat(file.fileno())) and self._expires:
                return None
            if found.st_size > _BYTES_MAX:
                raise ValueError(f"{path.name} has more than {_BYTES_MAX} bytes")
            content = json.loads(file.read(found.st_size))
        items = content.get(self._field) if isinstance(content, dict) else None
        if not isinstance(items, list) or not all(
            isinstance(each, dict) and self._is_item(each) for each in items
        ):
            raise ValueError(f"{path.name} is no list of {self._field}")
        return items

    def _path_in(self, folder: Path) -> Path:
        given = self._settings
        identity = ["python", given.url, given.state, given.overlay, given.configured_token()]
        digest = hashlib.sha256(json.dumps(identity + self._subject).encode())
        return folder / f"{digest.hexdigest()}{self._suffix}"

    def _write(self, folder: Path) -> None:
        folder.mkdir(0o700, exist_ok=True)
        _check_private(folder)
        path = self._path_in(folder)
        descriptor, draft = tempfile.mkstemp(".tmp", f"{path.stem}.", folder)
        try:
            # A buffer could be written a second time by the child of a fork.
            with open(descriptor, "wb", buffering=0) as file:
                content = json.dumps({self._field: self._items}).encode()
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


class SavedKeys(_SavedFile):
    """The file of the followed keys below one prefix."""

    _suffix, _field, _expires = ".keys", "entries", False

    def __init__(self, settings: Settings, prefix: str) -> None:
        super().__init__(settings, [prefix])

    def _is_item(self, data: Json) -> bool:
        texts = (data.get("key"), data.get("value", ""), data.get("value_base64", ""))
        return all(isinstance(each, str) for each in texts) and bool(read_entry(data).type)


class SavedList(_SavedFile):
    """The file of one lookup, and its marks."""

    _suffix, _field, _expires = ".json", "instances", True

    def __init__(self, settings: Settings, name: str, tags: Sequence[str]) -> None:
        super().__init__(settings, [name, sorted(set(tags))])
        self.refresh_at = 0.0  # The monotonic time from which a use must call `refresh`.

    def save(self, items: list[Json] | None) -> None:
        """An empty list also deletes the file."""
        self.refresh_at = time.monotonic() + _REFRESH_SECONDS
        super().save(items or None)
        self._on_file(_WAITED_SUFFIX, Path.unlink)

    def refresh(self, now: float) -> None:
        """Keeps the file of a list that is in use from expiring."""
        self.refresh_at = now + _REFRESH_SECONDS
        if folder := self._settings.lists:
            with _logging_failure(folder), self._lock:
                if not self._items:
                    return
                try:
                    _check_private(folder)
                    os.utime(self._path_in(folder))
                except FileNotFoundError:
                    self._write(folder)

    def mark_followed(self) -> None:
        """Says that a process has followed the list until the daemon went."""
        if self._items:
            self._on_file(_MARK_SUFFIX, Path.touch)

    def mark_waited(self) -> None:
        """Says that a process begins the full wait for the daemon."""
        with self._lock:
            if self._items is None:  # Otherwise the daemon's list has just arrived.
                self._on_file(_WAITED_SUFFIX, lambda path: path.open("a").close())

    def waited_seconds(self) -> float:
        """The time since any process has begun that wait, or 0."""
        return max(0, self._age_seconds(_WAITED_SUFFIX) or 0)

    def exists(self) -> bool:
        return self._has_recent(".json", _AGE_SECONDS_MAX)

    def is_unfollowed(self) -> bool:
        """Whether there is a list that may have missed changes."""
        return self.exists() and not self._has_recent(_MARK_SUFFIX, _MARK_SECONDS)

    def _has_recent(self, suffix: str, seconds: float) -> bool:
        return (age := self._age_seconds(suffix)) is not None and age < seconds

    def _age_seconds(self, suffix: str) -> float | None:
        return self._on_file(suffix, lambda path: time.time() - path.stat().st_mtime)

    def _on_file(self, suffix: str, action: Callable[[Path], T]) -> T | None:
        if folder := self._settings.lists:
            with _logging_failure(folder), contextlib.suppress(FileNotFoundError):
                _check_private(folder)
                return action(self._path_in(folder).with_suffix(suffix))
        return None

    def _is_item(self, data: Json) -> bool:
        has_fields = all(isinstance(data.get(key), kind) for key, kind in _NEEDED_FIELDS.items())
        return has_fields and data["weight"] > 0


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
            background_log.warning(
                "grapevine: cannot use the saved lists in %s: %s", folder, failure
            )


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
