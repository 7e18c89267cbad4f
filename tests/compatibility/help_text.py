"""Reads the help of a command."""

import re
from typing import Any

_SECTION = re.compile(r"^(\S.*):\n((?:  .*\n)+)", re.M)
_ENTRY = re.compile(r"^  (\S+(?: \S+)*)(.*\n(?:   .*\n)*)", re.M)
_FLAG = re.compile(r"(?:(-\w), )?(--[\w-]+)(?: \[?([^:=\]]+))?")


def parse(text: str) -> dict[str, Any]:
    """Names of commands; flags and positionals with what is said of their values."""
    command: dict[str, Any] = {"commands": [], "flags": {}, "positionals": []}
    usage = text.partition(" [OPTIONS]")[2].partition("\n")[0].split()
    for title, entries in _SECTION.findall(text.partition("\nExamples:")[0]):
        for label, lines in _ENTRY.findall(entries):
            about = " ".join(lines.split())
            if title.endswith("commands"):
                command["commands"].append(label)
            elif title == "Arguments":
                is_required = not usage[len(command["positionals"])].startswith("[")
                command["positionals"].append(
                    {"name": label.lower(), **_value(label, about, is_required)})
            elif flag := _FLAG.match(label):
                short, name, word = flag.groups()
                command["flags"][name] = _value(word, about, " Required." in about) if word else {}
                if short:
                    command["flags"][name]["short"] = short
    return command


def _value(word: str, about: str, is_required: bool) -> dict[str, Any]:
    value: dict[str, Any] = {"value": word}
    if is_required:
        value["is_required"] = True
    # The choices of settings are compared with the configuration.
    if word not in ("CHOICE", "LIST") and (choices := re.search(r"One of: (.*?)\.", about)):
        value["choices"] = choices[1].split()
    if limits := re.search(r"From (-?[\d.e+]+) to ([\d.e+]+)\.(?: |$)", about):
        value["range"] = [float(limits[1]), float(limits[2])]
    return value
