"""What `grapevine render` offers: the keys of its configuration, and the names in templates."""

import json
import pathlib
import re
import tomllib
from typing import Any

import surface
from harness import daemons
from harness.agents import Agent

Json = dict[str, Any]

PAGE = "docs/reference/render.md"
# The text of the page that precedes each table of keys.
TABLES = {"template": "Keys of `[template.NAME]`", "group": "Keys of `[group.NAME]`",
          "read": "## Lists", "handler": "Keys of `[handler.NAME]`"}


def keys(page: str) -> Json:
    """By `TABLE.KEY`, the values that the reference names as the default."""
    found: Json = {}
    for table, title in TABLES.items():
        rows = page.partition(title)[2].partition("|---|\n")[2].partition("\n\n")[0]
        for row in rows.splitlines():
            cells = row.split("|")
            names, defaults = re.findall(r"`(\w+)", cells[1]), cells[2].split(", ")
            if len(defaults) != len(names):
                defaults = [cells[2]] * len(names)
            for name, default in zip(names, defaults):
                # Words around the values may change.
                values = re.findall(r"`\w+`|\b(?:\d\w*|true|false|required)\b", default)
                found[f"{table}.{name}"] = {"default": " ".join(values).replace("`", "")}
    return found


def keys_used(file: pathlib.Path) -> set[str]:
    """As `keys` names them."""
    used: set[str] = set()
    for kind, tables in tomllib.loads(file.read_text()).items():
        for table in tables.values():
            used |= {f"{kind}.{key}" for key in table}
            used |= {f"read.{key}" for read in table.get("read", {}).values() for key in read}
    return used


def without_log(output: str) -> str:
    """The errors, without the lines of the log around them."""
    lines = output.strip().splitlines()
    return "\n".join([line for line in lines if line.startswith("error: ")] or lines)


def results(agent: Agent) -> Json:
    """What the program makes of the files in `render`, in the folder of a running daemon.

    `refused` has the errors by file, `model` the fields that templates get, `files` rendered texts.
    """
    folder = agent.folder / "render"
    runs = {
        "everything.toml": daemons.run("render", "--check", "--config", folder / "everything.toml"),
        "model.toml": agent.run("render", "--once", "--config", folder / "model.toml", "--state",
                                folder / "state", "--overlay", agent.overlay)}
    model = folder / "model.json"
    return {
        "refused": {name: without_log(err).replace(f"{folder}/", "")
                    for name, (code, _, err) in runs.items() if code != 0},
        "model": surface.fields(json.loads(model.read_text())) if model.exists() else {},
        "files": {file.name: file.read_text() for file in sorted(folder.glob("*.txt"))}}
