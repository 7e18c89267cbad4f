"""The four providers with the real SDKs of OpenFeature. All must give the same answers."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.overlays import Overlay
from harness.waiting import PATIENCE, becomes, eventually
from installed import AGES, Program, install
from namespaces import NAMESPACE_ERROR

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
    *((text, "boolean", True) for text in ("true", "on", "yes", "1", "TRUE", " On\n", "\tyEs ")),
    *((text, "boolean", False) for text in ("false", "off", "no", "0", "False\r\n", " OFF", "No")),
    *((text, "boolean", "TYPE_MISMATCH") for text in ("", "2", "00", "y", "o n", "constructor")),
    (" \u00e4 true\n", "string", " \u00e4 true\n"), ("", "string", ""),
    ("-42\n", "integer", -42), ("0", "integer", 0), ("", "integer", "TYPE_MISMATCH"),
    ("0x10", "integer", "TYPE_MISMATCH"), ("2.5e1", "float", 25), ("7", "float", 7),
    ("NaN", "float", "TYPE_MISMATCH"), ("1e999", "float", "TYPE_MISMATCH"),
    ("true", "float", "TYPE_MISMATCH"),
    ('\ufeff{"a": [1, 2.5, "b", true], "c": {}}', "object", {"a": [1, 2.5, "b", True], "c": {}}),
    ("[]", "object", []), ("3", "object", "TYPE_MISMATCH"), ("{a: 1}", "object", "PARSE_ERROR"),
]
LOGGED_MAX = 10_000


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
    # The SDK reports PROVIDER_READY after each start, also if the daemon has not answered yet.
    becomes(lambda: flags("boolean checkout"), answer, flags.log)


def put(host, flag, text):
    host.ask_overlay("PUT", f"/state/flags%2F{flag}", {"value": text})


def change(host, flags, flag, text):
    put(host, flag, text)
    becomes(lambda: flags(f"string {flag}")[0], text)


def complaints(flags):
    return re.findall(r"the value (.*), so the program uses its default; .*state put", flags.log())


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


def test_an_unreadable_value_is_logged_once_and_shown_only_if_it_is_harmless(host, sdk):
    flags = start(host, sdk)
    check_state(flags, "PROVIDER_READY", [True, "STATIC", None])
    assert flags("boolean absent")[2] == "FLAG_NOT_FOUND"
    for flag, text, kind in [
        ("a", "of", "boolean"), ("a", "2\n", "boolean"), ("a", "off", "boolean"),
        ("a", "of", "boolean"), ("b", "of", "boolean"), ("b", "hunter2", "integer"),
        ("b", "z" * 9, "float"), ("b", "{hunter2", "object"),
    ]:
        change(host, flags, flag, text)
        for _ in range(3):
            assert flags(f"{kind} {flag}")[0] == DEFAULTS[kind]
    whole = {"node": "a number", "java": "a whole number of 32 bits"}.get(sdk[0], "a whole number")
    becomes(lambda: complaints(flags), [
        "'of' of 'flags/a' is not true or false", "'2' of 'flags/a' is not true or false",
        "'of' of 'flags/b' is not true or false", f"of 'flags/b' is not {whole}",
        "of 'flags/b' is not a number", "of 'flags/b' is not a JSON object or array"], flags.log)
    assert "hunter2" not in flags.log() and "zzz" not in flags.log()


@pytest.mark.parametrize("language", COMMANDS)
def test_the_memory_of_logged_values_has_a_limit(host, language):
    names = [f"f{number}" for number in range(LOGGED_MAX - 1)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: put(host, name, "v1"), names))
    flags = start(host, (language, "current"))
    check_state(flags, "PROVIDER_READY", [True, "STATIC", None])
    for at in range(0, len(names), 500):  # Python's log drops what exceeds 1,024 waiting lines.
        some = names[at:at + 500]
        print(*(f'"boolean {name}"' for name in some), sep="\n", file=flags.process.stdin,
              flush=True)
        assert all("TYPE_MISMATCH" in flags.line() for _ in some)
        becomes(lambda: len(complaints(flags)), at + len(some))
    flags("integer checkout")
    flags("boolean f0")  # The memory is full, and still has this value.
    change(host, flags, "f1", "v2")
    flags("boolean f1")
    flags("boolean f0")
    becomes(lambda: complaints(flags)[LOGGED_MAX:],
            [f"of 'flags/{name}' is not true or false" for name in ("f1", "f0")])


def test_above_the_limit_of_a_prefix_a_new_program_uses_the_saved_copy(host, sdk):
    saved = host.folder / "saved"
    with start(host, sdk, GRAPEVINE_LISTS=saved) as first:
        check_state(first, "PROVIDER_READY", [True, "STATIC", None])
        eventually(lambda: any(saved.rglob("*.keys")))
    for number in range(64):  # With the other key, that is more than 4 MiB.
        put(host, f"large{number}", "x" * 65536)
    put(host, "checkout", "false")
    second = start(host, sdk, GRAPEVINE_LISTS=saved)
    check_state(second, "PROVIDER_STALE", [True, "STALE", None])
    # A busy daemon can answer after the second for which `follow` waits.
    becomes(lambda: second("follow"), 422)
    without_copy = start(host, sdk)
    check_state(without_copy, "PROVIDER_ERROR", [False, "ERROR", "PROVIDER_NOT_READY"])
    for flags in (second, without_copy):
        eventually(lambda: "too much to follow" in flags.log(), flags.log)
    third = start(host, sdk, GRAPEVINE_LISTS=saved)  # The refusal has left the file.
    check_state(third, "PROVIDER_STALE", [True, "STALE", None])
    for number in range(2):
        host.ok("state", "delete", f"flags/large{number}")
    for flags in (second, third, without_copy):
        check_state(flags, "PROVIDER_READY", [False, "STATIC", None])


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


def test_an_overlay_has_its_own_flags_and_saved_copy(host, sdk):
    def start_in(overlay):
        return start(host, sdk, GRAPEVINE_LISTS=saved, GRAPEVINE_OVERLAY=overlay)

    saved = host.folder / "saved"
    host.ok("overlay", "create", "staging", "--bind", "127.0.0.1:0")
    with start_in("demo") as production, start_in("staging") as flags:
        check_state(production, "PROVIDER_READY", [True, "STATIC", None])
        check_state(flags, "PROVIDER_READY", [False, "ERROR", "FLAG_NOT_FOUND"])
        assert "there is no key 'flags/checkout'" in flags("why checkout")
        host.ok("state", "put", "flags/checkout", "false", "--overlay", "staging")
        eventually(lambda: "PROVIDER_CONFIGURATION_CHANGED checkout" in flags("events"))
        assert flags("boolean checkout") == [False, "STATIC", None]
        assert production("boolean checkout") == [True, "STATIC", None]
        becomes(lambda: ["checkout" in each.read_text() for each in saved.rglob("*.keys")],
                [True] * 2)
    host.stop()
    check_state(start_in("demo"), "PROVIDER_STALE", [True, "STALE", None])
    check_state(start_in("staging"), "PROVIDER_STALE", [False, "STALE", None])
    check_state(start_in("other"), "PROVIDER_ERROR", [False, "ERROR", "PROVIDER_NOT_READY"])


@pytest.mark.parametrize("language", COMMANDS)
def test_a_namespace_is_refused(host, language):
    example = start(host, (language, "current"), program=0, GRAPEVINE_NAMESPACE="staging")
    assert example.process.wait(PATIENCE) == 1
    assert NAMESPACE_ERROR in example.log()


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
