#!/usr/bin/env python3
"""That the operations guide and the reference list exactly the conditions of the sources.

A condition is found by its severity: its name is the first item of the same brackets, as in
`{"disk_failing", "", "error", ...}`. Those of renderers stand in kReportedConditions.
"""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent
GUIDE = "docs/guide/operations.md"
REFERENCE = ["docs/reference/metrics.md", "docs/reference/render.md"]
TOKEN = re.compile(r"""//.*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\]|\\.)'|[(){},]""")
SEVERITIES = ('"warning"', '"error"')


def names_in(source: str) -> set[str]:
    """The conditions that one file of C++ makes."""
    names: set[str] = set()
    brackets: list[list[str]] = [[]]  # The tokens of each open bracket, without inner brackets.
    for token in TOKEN.findall(source):
        if token in "({":
            brackets.append([])
        elif token in ")}":
            brackets.pop()
        elif not token.startswith("//"):
            tokens = brackets[-1]
            if token == "," and tokens[-1:] and tokens[-1] in SEVERITIES and "," in tokens:
                first = tokens[:tokens.index(",")]
                names.update(text[1:-1] for text in first if re.fullmatch(r'"[a-z_]+"', text))
            tokens.append(token)
    return names


def names_in_sources() -> set[str]:
    reported = (ROOT / "src/control/reported_conditions.hpp").read_text()
    names = set(re.findall(r'"([a-z_]+)"', reported))
    for path in (ROOT / "src").rglob("*.?pp"):
        source = path.read_text()
        if "test" not in str(path.relative_to(ROOT)) and "control::Condition" in source:
            names |= names_in(source)
    return names


def rows_of(page: str) -> dict[str, list[str]]:
    """The further cells of each condition in the section Conditions."""
    section = re.split(r"\n#+ Conditions\n", (ROOT / page).read_text())[1].split("\n#")[0]
    rows: dict[str, list[str]] = {}
    for line in section.splitlines():
        if line.startswith("| `"):
            names, *cells = (cell.strip() for cell in line.strip("|").split("|"))
            rows.update(dict.fromkeys(re.findall(r"`(\w+)`", names), cells))
    return rows


class Conditions(unittest.TestCase):
    def check_listed(self, listed: set[str], place: str) -> None:
        made = names_in_sources()
        self.assertEqual(sorted(made - listed), [], f"add these to {place}, section Conditions")
        self.assertEqual(sorted(listed - made), [], f"{place} lists these, and no source has them")

    def test_the_guide_has_each_with_cause_and_cure(self) -> None:
        rows = rows_of(GUIDE)
        self.check_listed(set(rows), GUIDE)
        for name, cells in rows.items():
            self.assertTrue(len(cells) == 2 and all(cells), f"{name} needs a cause and a cure")

    def test_the_reference_has_each(self) -> None:
        self.check_listed({name for page in REFERENCE for name in rows_of(page)}, REFERENCE[0])

    def test_each_way_to_write_a_condition_is_found(self) -> None:
        self.assertEqual(names_in("""
            found.push_back({"first", name(a, "/"), "error", "text (", "cure"});  // {"no"
            add(is_host ? "second" : "third", "warning", fmt::format("{}", ')'), cure);
            return {.name = "fourth", .severity = "warning", .text = text};
            if (condition.severity == "error") count("errors", 1);
            """), {"first", "second", "third", "fourth"})


if __name__ == "__main__":
    unittest.main()
