"""The four providers with the real SDKs of OpenFeature. All must give the same answers."""

import pytest

from harness.overlays import Overlay
from harness.waiting import PATIENCE, becomes, eventually
from installed import AGES, Program, install

JAVA = ("java", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-cp", "jars/*:.")
# The program of the guide, and that of these tests.
COMMANDS = {
    "python": (("venv/bin/python", "example.py"), ("venv/bin/python", "flags.py")),
    "node": (("node", "example.js"), ("node", "flags.js")),
    "go": (("./example",), ("./flags",)),
    "java": ((*JAVA, "Shop"), (*JAVA, "Flags")),
}
DEFAULTS = {"boolean": False, "string": "default", "integer": -1, "float": -1, "object": {}}
# The text of a key, the type that is asked for, and the value or the error code.
READINGS = [
    ("true", "boolean", True), ("False\r\n", "boolean", False), ("1", "boolean", "TYPE_MISMATCH"),
    (" \u00e4 true\n", "string", " \u00e4 true\n"), ("", "string", ""),
    ("-42\n", "integer", -42), ("0", "integer", 0), ("", "integer", "TYPE_MISMATCH"),
    ("0x10", "integer", "TYPE_MISMATCH"), ("2.5e1", "float", 25), ("7", "float", 7),
    ("NaN", "float", "TYPE_MISMATCH"), ("1e999", "float", "TYPE_MISMATCH"),
    ("true", "float", "TYPE_MISMATCH"),
    ('\ufeff{"a": [1, 2.5, "b", true], "c": {}}', "object", {"a": [1, 2.5, "b", True], "c": {}}),
    ("[]", "object", []), ("3", "object", "TYPE_MISMATCH"), ("{a: 1}", "object", "PARSE_ERROR"),
]


@pytest.fixture(params=[(language, age) for language in COMMANDS for age in AGES], ids="-".join)
def sdk(request):
    return request.param


@pytest.fixture
def host():
    with Overlay() as overlay:
        made = overlay.add("one")
        made.resources = overlay
        made.ok("state", "put", "flags/checkout", "true")
        yield made


def start(host, sdk, *arguments, program=1, **variables):
    return host.resources.enter_context(Program(
        install(*sdk), *COMMANDS[sdk[0]][program], *arguments, GRAPEVINE_STATE=host.state,
        **variables))


def check_state(flags, event, answer):
    eventually(lambda: [each for each in flags("events") if "CHANGED" not in each][-1:] == [event],
               lambda: f"{event}: {flags('events')} {flags.log()}")
    assert flags("boolean checkout") == answer


def test_the_program_of_the_guide_prints_the_flag_and_ends(host, sdk):
    example = start(host, sdk, program=0)
    assert example.line().lower() == "true\n", example.log()
    assert example.process.wait(PATIENCE) == 0


def test_values_have_their_types_reasons_and_error_codes(host, sdk):
    for number, (text, _, _) in enumerate(READINGS):
        host.ask_overlay("PUT", f"/state/flags%2Ff{number}", {"value": text})
    host.ask_overlay("PUT", "/state/flags%2Fcounter", {"add": 3})
    host.ask_overlay("PUT", "/state/flags%2Fset", {"elements_add": ["a", "b"]})
    host.ask_overlay("PUT", "/state/flags%2Fhalf", {"value": "0.5"})
    flags = start(host, sdk)
    check_state(flags, "PROVIDER_READY", [True, "STATIC", None])
    for number, (text, kind, wanted) in enumerate(READINGS):
        is_error = wanted in ("TYPE_MISMATCH", "PARSE_ERROR")
        assert flags(f"{kind} f{number}") == (
            [DEFAULTS[kind], "ERROR", wanted] if is_error else [wanted, "STATIC", None]), text
    assert flags("integer counter")[0] == 3
    assert flags("object set")[0] == ["a", "b"]
    assert flags("string absent") == ["default", "ERROR", "FLAG_NOT_FOUND"]
    if sdk[0] != "node":  # JavaScript has only one type of numbers.
        assert flags("integer half") == [-1, "ERROR", "TYPE_MISMATCH"]


def test_a_program_starts_without_its_daemon_and_follows_it_later(host, sdk):
    saved = host.folder / "saved"
    host.stop()
    first = start(host, sdk, GRAPEVINE_LISTS=saved)
    check_state(first, "PROVIDER_ERROR", [False, "ERROR", "PROVIDER_NOT_READY"])
    host.start()
    check_state(first, "PROVIDER_READY", [True, "STATIC", None])
    eventually(lambda: any(saved.glob("*")))
    host.stop()
    second = start(host, sdk, GRAPEVINE_LISTS=saved)
    for flags in (first, second):
        check_state(flags, "PROVIDER_STALE", [True, "STALE", None])
    host.start()
    check_state(second, "PROVIDER_READY", [True, "STATIC", None])
    assert not any("CHANGED" in event for event in second("events"))
    host.ok("state", "delete", "flags/checkout")
    eventually(lambda: "PROVIDER_CONFIGURATION_CHANGED checkout" in second("events"))
    assert second("boolean checkout") == [False, "ERROR", "FLAG_NOT_FOUND"]
    second.process.stdin.close()
    assert second.process.wait(PATIENCE) == 0


def test_a_program_with_a_wrong_token_starts_and_recovers(host, sdk):
    token = host.folder / "own-token"
    token.write_text("wrong")
    flags = start(host, sdk, GRAPEVINE_TOKEN_FILE=token)
    check_state(flags, "PROVIDER_ERROR", [False, "ERROR", "PROVIDER_NOT_READY"])
    eventually(lambda: "token" in flags.log(), flags.log)
    token.write_text(host.token)
    check_state(flags, "PROVIDER_READY", [True, "STATIC", None])


@pytest.mark.parametrize("age", AGES)
def test_the_flags_of_a_forked_worker_do_not_freeze(host, age):
    flags = start(host, ("python", age), "--fork")
    host.resources.callback(flags.process.stdin.close)  # That ends the child.
    becomes(lambda: flags("boolean checkout"), [True, "STATIC", None])
    host.ok("state", "put", "flags/checkout", "false")
    eventually(lambda: "PROVIDER_CONFIGURATION_CHANGED checkout" in flags("events"))
    assert flags("boolean checkout") == [False, "STATIC", None]
