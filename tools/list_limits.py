#!/usr/bin/env python3
"""Checks the values in docs/reference/limits.md against the sources, or updates them.

usage: tools/list_limits.py [--write]

The page is written by hand. A value in it is followed by the name of its constant, with its
folder in src: `20,000 <!-- base/kMembersMax -->`. Write 0 for a new one.
"""

import pathlib
import re
import sys
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parent.parent
PAGE = ROOT / "docs/reference/limits.md"
CONSTANT = re.compile(r"\bconstexpr [^=;{(]*?\b(k[A-Z]\w*)\s*(?:=\s*([^;]+)|\{([^;]*)\});")
VALUE = re.compile(r"(?:\d[\d,.]*(?: (?:bytes|[KMG]iB|ms|s|min|h))? )?<!-- (\w+)/(\w+) -->")
UNITS = {"milliseconds": "ms", "seconds": "s", "minutes": "min", "hours": "h"}


class Constant(NamedTuple):
    path: pathlib.Path  # Below src.
    name: str
    expression: str


def find_constants(sources: pathlib.Path) -> list[Constant]:
    return [Constant(path.relative_to(sources), name, " ".join((assigned or braced).split()))
            for path in sorted(sources.rglob("*.[ch]pp"))
            if not re.search(r"_test\.|testing", str(path.relative_to(sources)))
            for name, assigned, braced in CONSTANT.findall(path.read_text())]


def only_one(found: list[Constant], name: str) -> Constant:
    if not found:
        raise ValueError(f"the sources have no constant {name}: give its new folder or name")
    if len(found) > 1:
        places = " and ".join(str(constant.path) for constant in found)
        raise ValueError(f"{name} is defined in {places}: rename one")
    return found[0]


def compute(constant: Constant, constants: list[Constant]) -> int:
    """A name in its expression is that of the same file, or else that of a header."""
    def resolve(name: re.Match[str]) -> str:
        named = [other for other in constants if other.name == name[0]]
        visible = ([other for other in named if other.path == constant.path]
                   or [other for other in named if other.path.suffix == ".hpp"])
        return str(compute(only_one(visible, name[0]), constants))

    text = re.sub(r"std::\w+\{(\d+)\}", r"\1", constant.expression.replace("'", ""))
    text = re.sub(r"\bk\w+", resolve, re.sub(r"(?<=\d)U?L{0,2}\b", "", text))
    if not re.fullmatch(r"[\d\s+*/()<-]+", text):
        raise ValueError(f"{constant.name} is `{constant.expression}`: "
                         "only whole numbers and durations can be listed")
    return int(eval(text.replace("/", "//")))  # pylint: disable=eval-used


def value_of(constant: Constant, constants: list[Constant]) -> str:
    """As people write it: 1,200, 64 KiB, 2 s."""
    duration = re.fullmatch(r"(?:std::chrono::)?(\w+)[({](\d+)[)}]",
                            constant.expression.replace("'", ""))
    if duration and duration[1] in UNITS:
        return f"{int(duration[2]):,} {UNITS[duration[1]]}"
    number = compute(constant, constants)
    if "Bytes" not in constant.name:
        return f"{number:,}"
    for unit, size in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
        if number >= size and number % (size // 2) == 0:
            return f"{number / size:g} {unit}"
    return f"{number:,} bytes"


def update(page: str, constants: list[Constant]) -> str:
    """The page with the values of the sources. Raises ValueError if one is not certain."""
    def replace(match: re.Match[str]) -> str:
        folder, name = match.groups()
        found = [each for each in constants if each.name == name and each.path.parts[0] == folder]
        value = value_of(only_one(found, f"{folder}/{name}"), constants)
        return f"{value} <!-- {folder}/{name} -->"

    return VALUE.sub(replace, page)


def main(arguments: list[str]) -> int:
    if arguments not in ([], ["--write"]):
        print(__doc__)
        return 2
    try:
        page = update(PAGE.read_text(), find_constants(ROOT / "src"))
    except ValueError as error:
        print(f"{PAGE.relative_to(ROOT)}: {error}")
        return 1
    if arguments:
        PAGE.write_text(page)
    elif PAGE.read_text() != page:
        print(f"{PAGE.relative_to(ROOT)} does not have the limits of the sources: "
              "run tools/list_limits.py --write")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
