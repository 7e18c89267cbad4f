"""A provider for OpenFeature: see docs/guide/frameworks.md."""

import json
import math
import os
import re
import time
from collections.abc import Callable
from typing import Any, NoReturn, TypeVar

from openfeature.event import ProviderEvent, ProviderEventDetails
from openfeature.exception import ErrorCode
from openfeature.flag_evaluation import FlagResolutionDetails, Reason
from openfeature.hook import Hook
from openfeature.provider import AbstractProvider, Metadata

from .._background_log import background_log
from .._client import Client
from .._errors import Error
from .._fork import start_thread
from .._keys import FollowedKeys
from .._values import Entry

__all__ = ["GrapevineProvider"]

_T = TypeVar("_T")
_CHECK_SECONDS = 0.5  # Followed keys do not signal that they have become stale.
_RETRY_SECONDS = 5
_NO_COPY = "the daemon has not sent the flags, and there is no saved copy"
_BOOLEANS = {
    **dict.fromkeys(("true", "on", "yes", "1"), True),
    **dict.fromkeys(("false", "off", "no", "0"), False),
}
_NUMBER = re.compile(r"\s*-?\d{1,400}(\.\d+)?(e[+-]?\d+)?\s*", re.ASCII | re.IGNORECASE)
# The log shows only a short word or number, because any other value may be a secret.
_HARMLESS = re.compile(r"[A-Za-z]{0,8}|[0-9.,-]{1,3}")
# As many as a prefix can have keys. At the limit all are forgotten, and may be logged once more.
_LOGGED_MAX = 10_000


class GrapevineProvider(AbstractProvider):
    """Reads the flag NAME from a local copy of the key `prefix` + NAME. It survives a fork."""

    def __init__(self, client: Client | None = None, prefix: str = "flags/") -> None:
        super().__init__()
        self._given_client, self._prefix = client, prefix
        self._client = client or Client()
        self._keys: FollowedKeys | None = None
        self._is_open = False
        self._watchers: dict[int, object] = {}  # Has a token for the thread of each process.
        self._logged: dict[int, object] = {}  # By the hash of a key and its unreadable value.

    def get_metadata(self) -> Metadata:
        return Metadata(name="Grapevine")

    def initialize(self, evaluation_context: object) -> None:
        """Never fails: a program must start without its flags if the daemon is away."""
        self._is_open, token = True, object()
        self._watchers = {os.getpid(): token}
        if keys := self._follow():
            keys.changes(0)  # The first call returns all keys, which is no change.
        # The SDK reports that the provider is ready when this returns.
        start_thread("grapevine flags", lambda: self._watch(token, ProviderEvent.PROVIDER_READY))

    def shutdown(self) -> None:
        self._is_open = False
        self._watchers = {}
        if self._keys:
            self._keys.close()
        if not self._given_client:
            self._client.close()
            self._client = Client()  # It connects only if the provider is set again.

    def get_provider_hooks(self) -> list[Hook]:
        """Starts the thread of a forked child. The SDK calls this for each evaluation, also if the
        fork came during `initialize`, after which it would call nothing else."""
        token = object()
        if self._is_open and self._watchers.setdefault(os.getpid(), token) is token:
            start_thread("grapevine flags", lambda: self._watch(token, None))
        return []

    def resolve_boolean_details(
        self, flag_key: str, default_value: bool, evaluation_context: object = None
    ) -> FlagResolutionDetails[bool]:
        return self._resolve(flag_key, default_value, "true or false", _boolean)

    def resolve_string_details(
        self, flag_key: str, default_value: str, evaluation_context: object = None
    ) -> FlagResolutionDetails[str]:
        return self._resolve(flag_key, default_value, "a text", str)

    def resolve_integer_details(
        self, flag_key: str, default_value: int, evaluation_context: object = None
    ) -> FlagResolutionDetails[int]:
        return self._resolve(flag_key, default_value, "a whole number", _integer)

    def resolve_float_details(
        self, flag_key: str, default_value: float, evaluation_context: object = None
    ) -> FlagResolutionDetails[float]:
        return self._resolve(flag_key, default_value, "a number", _number)

    def resolve_object_details(
        self, flag_key: str, default_value: Any, evaluation_context: object = None
    ) -> FlagResolutionDetails[Any]:
        return self._resolve(flag_key, default_value, "a JSON object or array", _structure)

    def _resolve(
        self, flag: str, default: _T, kind: str, parse: Callable[[str], _T | None]
    ) -> FlagResolutionDetails[_T]:
        def fail(code: ErrorCode, message: str) -> FlagResolutionDetails[_T]:
            return FlagResolutionDetails(default, code, message, Reason.ERROR)

        key, keys = self._prefix + flag, self._keys
        if not keys or not keys.has_copy:
            return fail(ErrorCode.PROVIDER_NOT_READY, _NO_COPY)
        if not (entry := keys.get(key)):
            return fail(ErrorCode.FLAG_NOT_FOUND, f"there is no key '{key}'")
        text = _text_of(entry)
        try:
            value = parse(text)
        except (ValueError, RecursionError) as error:
            self._log_unreadable(key, text, kind)
            return fail(ErrorCode.PARSE_ERROR, f"'{key}' is not JSON: {error}")
        if value is None:
            self._log_unreadable(key, text, kind)
            return fail(ErrorCode.TYPE_MISMATCH, f"'{key}' is not {kind}")
        # Older versions of the SDK have no name for the first reason.
        return FlagResolutionDetails(value, reason="STALE" if keys.is_stale else Reason.STATIC)

    def _log_unreadable(self, key: str, text: str, kind: str) -> None:
        """The SDK returns the default silently, so nobody else reports such a value."""
        pair, token = hash((key, text)), object()
        if pair not in self._logged and len(self._logged) >= _LOGGED_MAX:
            self._logged.clear()
        if self._logged.setdefault(pair, token) is not token:  # A lock would not survive a fork.
            return
        background_log.warning(
            "grapevine: the value%s of '%s' is not %s, so the program uses its default; "
            "correct it with 'grapevine state put', or read it as another type",
            f" '{text.strip()}'" if _HARMLESS.fullmatch(text.strip()) else "",
            key,
            kind,
        )

    def _follow(self) -> FollowedKeys | None:
        """After a refusal, the earlier copy stays in use."""
        try:
            keys = FollowedKeys(self._client._session, self._prefix, saved=True)
            keys._open(tolerates_oversize=True)
        except Error as error:
            background_log.error("grapevine: no flags: %s", error)
            return None
        self._keys = keys
        return keys

    def _watch(self, token: object, reported: ProviderEvent | None) -> None:
        keys, retry_at = self._keys, time.monotonic() + (_RETRY_SECONDS if reported else 0)
        while self._watchers.get(os.getpid()) is token:
            changes = []
            if not keys and time.monotonic() >= retry_at:
                keys, retry_at = self._follow(), time.monotonic() + _RETRY_SECONDS
            elif not keys:
                time.sleep(_CHECK_SECONDS)
            else:
                try:
                    changes = keys.changes(_CHECK_SECONDS)
                except Error:  # The copy was closed, or the library has logged a refusal.
                    keys = None
            if not self._is_open:
                return
            if (state := self._state()) != reported:
                reported = state
                self.emit(state, self._details(state))
            if changes:
                flags = [change.key.removeprefix(self._prefix) for change in changes]
                self.emit_provider_configuration_changed(ProviderEventDetails(flags_changed=flags))

    def _state(self) -> ProviderEvent:
        if not self._keys or not self._keys.has_copy:
            return ProviderEvent.PROVIDER_ERROR
        return ProviderEvent.PROVIDER_STALE if self._keys.is_stale else ProviderEvent.PROVIDER_READY

    @staticmethod
    def _details(state: ProviderEvent) -> ProviderEventDetails:
        if state != ProviderEvent.PROVIDER_ERROR:
            return ProviderEventDetails()
        return ProviderEventDetails(message=_NO_COPY, error_code=ErrorCode.PROVIDER_NOT_READY)


def _text_of(entry: Entry) -> str:
    """A counter reads as its number, and a set as a JSON array."""
    if entry.value is not None:
        return entry.value.decode("utf-8-sig", errors="replace")
    content = entry.elements if entry.type == "set" else entry.count
    return json.dumps(content, ensure_ascii=False, separators=(",", ":"))


def _boolean(text: str) -> bool | None:
    return _BOOLEANS.get(text.strip().lower())


def _integer(text: str) -> int | None:
    found = _NUMBER.fullmatch(text)
    return int(text) if found and not any(found.groups()) else None


def _number(text: str) -> float | None:
    return float(text) if _NUMBER.fullmatch(text) and math.isfinite(float(text)) else None


def _structure(text: str) -> Any:
    value = json.loads(text, parse_constant=_refuse_constant)
    return value if isinstance(value, dict | list) else None


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is no value")
