#!/usr/bin/env python3
"""Lists the limits of the sources in docs/reference/limits.md, or checks that they are there.

usage: tools/list_limits.py [--write]

A limit is a constant whose comment ends with "At the limit: ...". Its row shows name, value,
comment and what happens at the limit, under the folder that enforces it.
"""

import pathlib
import re
import sys
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/reference/limits.md"
TITLES = {
    "base": "Used by several parts",
    "wire": "Datagrams",
    "protocol": "Members, events and the shared map",
    "overlay": "Overlays and keys",
    "discovery": "Finding members",
    "client": "Clients of the old protocol, subscribers",
    "gossiperl": "Overlays with the old protocol",
    "control": "Settings and services",
    "sql": "SQL",
    "storage": "What is stored of an overlay",
    "api": "HTTP API",
    "daemon": "The daemon",
    "runtime": "Sockets, HTTP and the store",
    "dns": "DNS",
    "xds": "xDS",
    "render": "Templates and handlers",
    "containers": "Containers",
    "cli": "The command line",
    "sim": "The simulator and the lab",
}
INTRODUCTION = """# Limits

Everything has a limit, and each limit has a name. A request that exceeds a limit gets an error that
names it. A datagram that exceeds a limit is dropped and counted. This page is made from the sources
by `tools/list_limits.py --write`.
"""
CONSTANT = re.compile(
    r"(?P<comment>(?:^ *///[^\n]*\n)*) *(?:(?:inline|static) )*constexpr [^=;{]*?\b(?P<name>k\w+)"
    r"\s*(?:=\s*(?P<value>[^;]+)|\{(?P<braced>[^;]*)\});", re.MULTILINE)
UNITS = {"milliseconds": "ms", "seconds": "s", "minutes": "min", "hours": "h"}


class Limit(NamedTuple):
    """One row."""
    folder: str
    name: str
    expression: str
    meaning: str
    effect: str


def find_constants(root: pathlib.Path) -> list[Limit]:
    """All constants below src/ in their order; those without an `effect` are no limits."""
    found = []
    for path in sorted((root / "src").rglob("*.[ch]pp")):
        if "_test." in path.name or "testing" in str(path):
            continue
        for match in CONSTANT.finditer(path.read_text()):
            text = " ".join(line.strip().removeprefix("///").strip()
                            for line in match["comment"].splitlines())
            meaning, _, effect = text.partition("At the limit: ")
            found.append(Limit(path.relative_to(root / "src").parts[0], match["name"],
                               " ".join((match["value"] or match["braced"]).split()),
                               meaning.strip(), effect.strip().rstrip(".")))
    return found


def compute(constants: list[Limit]) -> dict[str, int]:
    """The values of those that are whole numbers."""
    values: dict[str, int] = {}
    for _ in range(4):  # Constants refer to others that stand in later files.
        for constant in constants:
            text = re.sub(r"std::\w+\{(\d+)\}", r"\1", constant.expression)
            text = re.sub(r"(?<=\d)(?:'(?=\d)|U?L{0,2}\b)", "", text)
            text = re.sub(r"\bk\w+", lambda name: str(values.get(name[0], name[0])), text)
            if re.fullmatch(r"(?!0\d)[\d\s+*/()<-]+", text):
                number = eval(text.replace("/", "//"))  # pylint: disable=eval-used
                values[constant.name] = int(number)
    return values


def value_of(limit: Limit, values: dict[str, int]) -> str:
    """As people write it: 1,200, 64 KiB, 2 s. What cannot be computed stays an expression."""
    duration = re.fullmatch(r"std::chrono::(\w+)[({]([\d']+)[)}]", limit.expression)
    if duration and duration[1] in UNITS:
        return f"{int(duration[2].replace(chr(39), '')):,} {UNITS[duration[1]]}"
    if limit.name not in values:
        return f"`{limit.expression}`"
    number = values[limit.name]
    for unit, size in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
        if "Bytes" in limit.name and number >= size and number % (size // 2) == 0:
            return f"{number / size:g} {unit}"
    return f"{number:,}"


def render(constants: list[Limit]) -> str:
    """The page."""
    values = compute(constants)
    limits = [constant for constant in constants if constant.effect]
    page = INTRODUCTION
    for folder, title in TITLES.items():
        rows = [limit for limit in limits if limit.folder == folder]
        if not rows:
            continue
        page += f"\n## {title}\n\n| name | value | what it is | at the limit |\n|---|---|---|---|\n"
        for row in rows:
            cells = (f"`{row.name}`", value_of(row, values), row.meaning, row.effect)
            page += "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"
    return page


def main(arguments: list[str]) -> int:
    """See the top."""
    if arguments not in ([], ["--write"]):
        print(__doc__)
        return 2
    limits = find_constants(ROOT)
    unknown = {limit.folder for limit in limits if limit.effect} - set(TITLES)
    if unknown:
        print(f"tools/list_limits.py: give a title to the folders {', '.join(sorted(unknown))}")
        return 1
    page = render(limits)
    if arguments:
        PAGE.write_text(page)
    elif PAGE.read_text() != page:
        print(f"{PAGE.relative_to(ROOT)} does not have the limits of the sources: "
              "run tools/list_limits.py --write")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
