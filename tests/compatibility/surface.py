"""What a program of grapevine offers to people and scripts, as data to be compared.

Importing it lets scripts import the package `tests/harness` and the stand-in of an old client.
"""

import concurrent.futures
import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import sys
import tomllib
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "tests" / "conformance" / "gossiperl")]

import help_text
from harness import daemons
from harness.agents import Agent
from harness.waiting import eventually

Json = dict[str, Any]

CONFIGURATION_PAGE = "docs/reference/configuration.md"
INPUTS = HERE / "inputs"
INTERFACES = HERE / "interfaces"
JSON_TYPES = {dict: "object", list: "array", str: "string", int: "number", float: "number",
              bool: "boolean", type(None): "null"}


# -- A folder that a daemon has written --

def opened(reference: pathlib.Path, folder: pathlib.Path) -> Agent:
    """A daemon, not started yet, on a copy of the recorded state and configuration."""
    shutil.copytree(reference, folder, dirs_exist_ok=True)
    _make_private(folder)
    return Agent(folder=folder, overlay="main")


def _make_private(folder: pathlib.Path) -> None:
    """Git keeps no modes but "executable", and secrets that others can read are refused."""
    for path in (folder, *folder.rglob("*")):
        path.chmod(0o700 if path.is_dir() else 0o600)


def add_inputs(folder: pathlib.Path) -> list[pathlib.Path]:
    """Copies a user's files into a daemon's folder, and returns the configurations of daemons."""
    shutil.copytree(INPUTS / "render", folder / "render")
    files = [pathlib.Path(shutil.copy(file, folder)) for file in sorted(INPUTS.glob("*.toml"))]
    _make_private(folder)
    return files


def wait_until_settled(agent: Agent) -> None:
    """Until everything that is worked out after the start has been."""
    def is_settled() -> bool:
        aggregates = agent.ask_overlay("GET", "/aggregates").json["aggregates"]
        return (all(overlay["state"] == "running"
                    for overlay in agent.ask("GET", "/v1/overlays").json["overlays"]) and
                bool(aggregates) and all(each["state"] != "waiting" for each in aggregates))
    eventually(is_settled, "all overlays run, and the aggregates are computed", seconds=20)

    def are_services_listed(overlay: str) -> bool:
        local = agent.ask_overlay("GET", "/local-services", overlay=overlay).json["services"]
        listed = agent.ask_overlay("GET", "/services", overlay=overlay).json["services"]
        # Checks of the whole host are in no list.
        names = {each["service"]["name"] for each in local} - {"_check"}
        return names <= {each["name"] for each in listed}
    eventually(lambda: are_services_listed("main") and are_services_listed("kept"),
               "the services of this host are in the lists", seconds=20)


def release() -> Json:
    """The `version` and the `commit` of the latest release."""
    return json.loads((INTERFACES / "release.json").read_text())


def api(agent: Agent) -> Json:
    return agent.ask("GET", "/v1/openapi.json").json


def metrics(agent: Agent) -> Json:
    """By name: the type, and the names of the labels."""
    found: Json = {}
    for line in agent.ask("GET", "/metrics").text.splitlines():
        if line.startswith("# TYPE "):
            _, _, name, kind = line.split()
            found[name] = {"type": kind, "labels": []}
        elif line and not line.startswith("#"):
            name = re.split(r"[{ ]", line, maxsplit=1)[0]
            for label in re.findall(r'(\w+)="', line):
                if label not in found[name]["labels"]:
                    found[name]["labels"].append(label)
    return found


def fields(value: Any, path: str = "$") -> dict[str, list[str]]:
    """The JSON types of everything in a value, by a path such as `$[].Service.Port`."""
    found = {path: [JSON_TYPES[type(value)]]}
    inner: list[tuple[str, Any]] = []
    if isinstance(value, dict):
        inner = [(f"{path}.{name}", item) for name, item in value.items()]
    elif isinstance(value, list):
        inner = [(f"{path}[]", item) for item in value]
    for place, item in inner:
        for name, types in fields(item, place).items():
            found[name] = sorted({*found.get(name, []), *types})
    return found


# -- The command line --

def _output(program: str, *arguments: str) -> tuple[int, str, str]:
    done = subprocess.run([program, *arguments], text=True, capture_output=True, timeout=60,
                          env=daemons.environment(), check=False)
    return done.returncode, done.stdout, done.stderr


def commands(program: str) -> Json:
    """Every command, as its help describes it."""
    found: Json = {}
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        paths = [""]
        while paths:
            helps = pool.map(lambda path: _output(program, "help", "all", *path.split()), paths)
            level, paths = paths, []
            for path, (_, text, _) in zip(level, helps):
                found[path] = help_text.parse(text)
                paths += [f"{path} {name}".strip() for name in found[path].pop("commands")]
    return found


# -- The configuration --

def configuration(page: str, agent_flags: Json) -> Json:
    """The keys, from the table that a unit test holds equal to the source; types are those of the
    flags of `grapevine agent`."""
    keys: Json = {}
    table = ""
    for line in page.partition("config_keys.cpp: begin -->")[2].splitlines():
        if line.startswith("### "):
            table = line.removeprefix("### ").strip("`[]").removesuffix("Top level")
        if not line.startswith("| ") or line.startswith("| key |"):
            continue
        name, names, default, changes, meaning = line.strip("| ").split(" | ", 4)
        # A key that is only in the file has neither.
        flag, variable = names.replace("`", "").split() if names.startswith("`") else ("", "")
        in_file = name.startswith("`")
        key = ".".join(filter(None, (table, name.strip("`") if in_file else f"({flag})")))
        keys[key] = {
            "flag": flag, "variable": variable, "changes": changes,
            "type": agent_flags[flag]["value"] if flag else ""}
        if choices := re.search(r" One of: (.*)\.$", meaning):
            keys[key]["choices"] = choices[1].replace("`", "").split()
        # What is said in words may be said in others, but for the values in it.
        keys[key]["default"] = [default.strip("`")] if default.startswith("`") else [
            word for word in re.findall(r"[\w-]+", default)
            if re.fullmatch(r"\d+(ms|s|m|h|d)?", word) or word in keys[key].get("choices", [])]
        if limits := re.search(r"(?:^| )(\d\w*) to (\d\w*)\.$", meaning):
            keys[key]["range"] = [quantity(limits[1]), quantity(limits[2])]
    return keys


UNITS = {"": 1, "ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000,
         "B": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}


def quantity(text: str) -> int:
    """Of a number, a duration (in milliseconds) or a size (in bytes)."""
    digits = re.match(r"\d+", text)
    assert digits is not None, text
    return int(digits[0]) * UNITS[text[digits.end():]]


def effective(program: str, file: pathlib.Path) -> Json:
    """What the program makes of a configuration file; says why if it is refused."""
    file = file.resolve()
    code, out, err = _output(program, "agent", "--check", "--config", str(file))
    # The configuration is printed also if the check fails for a file of services.d.
    if code != 0 and not out:
        return {"refused": err}
    with contextlib.suppress(tomllib.TOMLDecodeError):
        return tomllib.loads(out.replace(f"{file.parent}/", "FOLDER/"))
    return {"refused": f"what --check prints is not TOML: {out}"}


def service_keys_lacking(folder: pathlib.Path, openapi: Json) -> set[str]:
    """The keys that no service file in the folder uses. Files have the keys of the API."""
    schemas = openapi["components"]["schemas"]
    lacking = {"overlays", *schemas["ServiceSpec"]["properties"],
               *(f"checks.{key}" for key in schemas["ServiceCheck"]["properties"])}
    for file in folder.glob("*.toml"):
        service = tomllib.loads(file.read_text())
        lacking -= {*service, *(f"checks.{key}" for check in service.get("checks", [])
                                for key in check)}
    return lacking


def keys_used(file: pathlib.Path) -> set[str]:
    """As `configuration` names them."""
    used: set[str] = set()
    content = tomllib.loads(file.read_text())
    for overlay in content.pop("overlay", {}).values():
        used |= {f"overlay.NAME.{key}" for key in overlay}
    for name, value in content.items():
        is_table = isinstance(value, dict) and name != "labels"
        used |= {f"{name}.{key}" for key in value} if is_table else {name}
    return used
