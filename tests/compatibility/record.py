#!/usr/bin/env python3
"""Writes down what a released program offers, and a state folder that it has written.

usage: tests/compatibility/record.py GRAPEVINE FOLDER

GRAPEVINE is the program of the release, FOLDER the reference to write: tests/compatibility/COMMIT.
tests/system/test_compatibility.py holds every later program against it, so a reference is never
recorded again once later commits exist. Takes 15 seconds. Real daemons on loopback write the
state. The reference pages and the client libraries are read from COMMIT.
"""

import json
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
from typing import Any

import consul_answers
import library_names
import rendering
import stored_state
import surface
from harness import daemons
from harness.agents import Agent, end
from harness.waiting import Failed

Json = dict[str, Any]


def without_prose(value: Any) -> Any:
    """An OpenAPI document without the texts for people, which may change."""
    if isinstance(value, list):
        return [without_prose(item) for item in value]
    if isinstance(value, dict):
        return {key: without_prose(item) for key, item in value.items()
                if not (key in ("description", "summary") and isinstance(item, str))
                and not (key in ("examples", "tags") and isinstance(item, list))}
    return value


def configured(program: str, folder: pathlib.Path, keys: Json) -> Json:
    """What the program makes of each file in `inputs`, by name; the files are kept too."""
    results: Json = {}
    used: set[str] = set()
    for source in sorted((surface.HERE / "inputs").glob("*.toml")):
        file = folder / source.name
        shutil.copyfile(source, file)
        results[file.name] = surface.effective(program, file)
        if "refused" in results[file.name]:
            raise Failed(results[file.name]["refused"])
        used |= surface.keys_used(file)
    if lacking := [key for key in keys if "(" not in key and key not in used]:
        raise Failed(f"give inputs/everything.toml a value of {lacking}")
    return results


def text_of(value: Any, depth: int) -> str:
    """JSON with a line for each command, schema, route or key: short, and fit for a diff."""
    if not isinstance(value, dict) or depth == 0 or not value:
        return json.dumps(value, ensure_ascii=False, sort_keys=True, separators=(",", ":"))
    items = (f"{json.dumps(key)}:{text_of(item, depth - 1)}" for key, item in sorted(value.items()))
    return "{\n" + ",\n".join(items) + "\n}"


def write(path: pathlib.Path, value: Any, depth: int = 1) -> None:
    path.write_text(text_of(value, depth) + "\n")


def record_state(folder: pathlib.Path, scratch: pathlib.Path) -> Json:
    """Returns what later programs need to use the state: tokens, keys, an old client."""
    recorder = stored_state.Recorder(scratch)
    recorder.record()
    stored_state.keep_state(recorder.first.state, folder / "state")
    stored_state.configure(folder)
    shutil.copyfile(recorder.operator, folder / "operator.key")
    return recorder.expected


def record_api(agent: Agent, folder: pathlib.Path) -> None:
    openapi = surface.api(agent)
    if lacking := surface.service_keys_lacking(folder / "services.d", openapi):
        raise Failed(f"give inputs/services.d/everything.toml a value of {lacking}")
    write(folder / "openapi.json", without_prose(openapi), 3)
    write(folder / "metrics.json", surface.metrics(agent))
    requests = consul_answers.REQUESTS
    write(folder / "consul.json",
          {"requests": requests, "answers": consul_answers.answers(agent, requests)}, 2)


def record_renderer(agent: Agent, folder: pathlib.Path, source: pathlib.Path) -> None:
    keys = rendering.keys((source / rendering.PAGE).read_text())
    if lacking := set(keys) - rendering.keys_used(folder / "render" / "everything.toml"):
        raise Failed(f"give inputs/render/everything.toml a value of {lacking}")
    results = rendering.results(agent)
    if results["refused"]:
        raise Failed(results["refused"])
    write(folder / "render.json", {"keys": keys, **results}, 2)


def record_command_line(program: str, folder: pathlib.Path, source: pathlib.Path) -> None:
    commands = surface.commands(program)
    write(folder / "commands.json", commands)
    keys = surface.configuration((source / surface.CONFIGURATION_PAGE).read_text(),
                                 commands["agent"]["flags"])
    write(folder / "configuration.json",
          {"keys": keys, "files": configured(program, folder, keys)}, 2)


def unpack(commit: str, target: pathlib.Path) -> pathlib.Path:
    """The reference pages and the libraries as they were released."""
    target.mkdir()
    archive = subprocess.run(["git", "archive", commit, "clients", "docs/reference"], check=True,
                             stdout=subprocess.PIPE, cwd=surface.ROOT).stdout
    subprocess.run(["tar", "-x", "-C", target], input=archive, check=True)
    return target


def check_for_local_names(folder: pathlib.Path, scratch: pathlib.Path) -> None:
    """A recording is published, and must hold on other machines."""
    names = [f"{path}/" for path in (scratch, surface.ROOT, pathlib.Path.home())]
    names.append(f'"{socket.gethostname()}"')
    for file in filter(pathlib.Path.is_file, folder.rglob("*")):
        for name in names:
            if name.encode() in file.read_bytes():
                raise Failed(f"{file} contains {name} of this machine")


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    program, folder = str(pathlib.Path(sys.argv[1]).resolve()), pathlib.Path(sys.argv[2])
    if folder.exists():
        sys.exit(f"{folder} exists: remove it first, if nothing later was held against it")
    daemons.BINARY = program
    with tempfile.TemporaryDirectory(prefix="gv-record-") as name:
        scratch = pathlib.Path(name)
        source = unpack(folder.name, scratch / "source")
        expected = record_state(folder, scratch)
        shutil.copytree(surface.HERE / "inputs" / "render", folder / "render")
        agent = surface.opened(folder, scratch / "opened")
        try:
            surface.wait_until_settled(agent.start())
            write(folder / "expected.json", expected | stored_state.shown(agent), 2)
            record_api(agent, folder)
            record_renderer(agent, folder, source)
        finally:
            end(agent)
        record_command_line(program, folder, source)
        names = library_names.public_names(source / "clients")
        (folder / "libraries.json").write_text(json.dumps(names, indent=0) + "\n")
        check_for_local_names(folder, scratch)


if __name__ == "__main__":
    main()
