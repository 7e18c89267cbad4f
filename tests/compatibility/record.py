#!/usr/bin/env python3
"""Writes down what a released program offers, and a state folder that it has written.

usage: tests/compatibility/record.py GRAPEVINE COMMIT

GRAPEVINE is the program of that commit. This adds the folder COMMIT with the stored data, and
replaces the folder `interfaces`. Real daemons on loopback write the state, and the reference pages
are read from the commit.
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


def configured(program: str, files: list[pathlib.Path], keys: Json) -> Json:
    """What the program makes of each file, by name."""
    results: Json = {}
    used: set[str] = set()
    for file in files:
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
    if lacking := surface.service_keys_lacking(surface.INPUTS / "services.d", openapi):
        raise Failed(f"give inputs/services.d/everything.toml a value of {lacking}")
    write(folder / "openapi.json", without_prose(openapi), 3)
    write(folder / "metrics.json", surface.metrics(agent))
    requests = consul_answers.REQUESTS
    write(folder / "consul.json",
          {"requests": requests, "answers": consul_answers.answers(agent, requests)}, 2)


def record_renderer(agent: Agent, folder: pathlib.Path, commit: str) -> None:
    keys = rendering.keys(page_of(commit, rendering.PAGE))
    if lacking := set(keys) - rendering.keys_used(surface.INPUTS / "render/everything.toml"):
        raise Failed(f"give inputs/render/everything.toml a value of {lacking}")
    results = rendering.results(agent)
    if results["refused"]:
        raise Failed(results["refused"])
    write(folder / "render.json", {"keys": keys, **results}, 2)


def record_command_line(program: str, folder: pathlib.Path, commit: str,
                        files: list[pathlib.Path]) -> None:
    commands = surface.commands(program)
    write(folder / "commands.json", commands)
    keys = surface.configuration(page_of(commit, surface.CONFIGURATION_PAGE),
                                 commands["agent"]["flags"])
    write(folder / "configuration.json",
          {"keys": keys, "files": configured(program, files, keys)}, 2)


def page_of(commit: str, path: str) -> str:
    return subprocess.check_output(["git", "show", f"{commit}:{path}"], cwd=surface.ROOT, text=True)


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
    program, commit = str(pathlib.Path(sys.argv[1]).resolve()), sys.argv[2]
    if (surface.HERE / commit).exists():
        sys.exit(f"{commit} is recorded already, and stored data is never recorded again")
    daemons.BINARY = program
    with tempfile.TemporaryDirectory(prefix="gv-record-") as name:
        scratch = pathlib.Path(name)
        # They reach the checkout only when all is recorded.
        data, interfaces = scratch / "data", scratch / "interfaces"
        interfaces.mkdir()
        expected = record_state(data, scratch)
        agent = surface.opened(data, scratch / "opened")
        files = surface.add_inputs(agent.folder)
        try:
            surface.wait_until_settled(agent.start())
            write(data / "expected.json", expected | stored_state.shown(agent), 2)
            write(interfaces / "release.json",
                  {"commit": commit, "version": agent.ask("GET", "/v1/info").json["version"]})
            record_api(agent, interfaces)
            record_renderer(agent, interfaces, commit)
        finally:
            end(agent)
        record_command_line(program, interfaces, commit, files)
        for folder in (data, interfaces):
            check_for_local_names(folder, scratch)
        shutil.copytree(data, surface.HERE / commit)
        shutil.copytree(interfaces, surface.INTERFACES, dirs_exist_ok=True)


if __name__ == "__main__":
    main()
