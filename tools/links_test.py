#!/usr/bin/env python3
"""Links between documents, and the pages that messages and comments name, must exist."""

import os
import re
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
INDEXES = ("docs/README.md", "docs/internals/README.md")
GENERATED = {"build", "_build", "node_modules", "target", "dist", "obj", "vendor", "__pycache__"}
# Recordings of releases are never edited, and this file has broken links on purpose.
EXEMPT = ("tests/golden/", "tools/links_test.py")

_BLOCK = re.compile(r"^ *```.*?^ *```", re.M | re.S)
_LINK = re.compile(r'(?:\]\(|<img src=")([^\s)"]+)')
_MENTION = re.compile(r"(?<![\w/.-])(?:docs|packaging|clients|bench|tests)/[\w/-]+\.md(?:#[\w-]+)?")


def texts(root: Path) -> Iterator[tuple[Path, str]]:
    """All text files. It does not ask git, because a source archive has no repository."""
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if name not in GENERATED and name[0] != "."]
        for path in (Path(folder, name) for name in names):
            if path.is_file() and not str(path.relative_to(root)).startswith(EXEMPT):
                content = path.read_bytes()
                if b"\0" not in content:
                    yield path, content.decode(errors="replace")


def links(page: str) -> list[str]:
    """The targets inside the repository."""
    prose = re.sub(r"`[^`\n]*`", "", _BLOCK.sub("", page))
    return [link for link in _LINK.findall(prose) if not re.match(r"[a-z]+:", link)]


def anchors(page: str) -> set[str]:
    """Those of the headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.*)", _BLOCK.sub("", page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken_links(root: Path) -> list[str]:
    broken = set()
    for path, text in texts(root):
        targets = [(root, link) for link in _MENTION.findall(text)] if ".md" in text else []
        if path.suffix == ".md":
            targets += [(path.parent, link) for link in links(text)]
        for base, link in targets:
            name, _, anchor = link.partition("#")
            target = base / name if name else path
            if not target.exists() or (anchor and anchor not in anchors(target.read_text())):
                broken.add(f"{path.relative_to(root)}: {link}")
    return sorted(broken)


class Links(unittest.TestCase):
    def test_no_link_is_broken(self) -> None:
        if broken := broken_links(ROOT):
            self.fail("these files or headings do not exist:\n" + "\n".join(broken))

    def test_every_page_is_in_an_index(self) -> None:
        indexes = [ROOT / name for name in INDEXES]
        listed = {(index.parent / link.partition("#")[0]).resolve()
                  for index in indexes for link in links(index.read_text())}
        self.assertEqual(set((ROOT / "docs").rglob("*.md")) - listed - set(indexes), set())

    def test_missing_files_and_headings_are_found(self) -> None:
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "docs").mkdir()
        (root / "docs/a.md").write_text(
            "# It's `here`\n[good](#its-here) [bad](a.md#comment) [bad](b.md) [far](https://x/y)\n"
            "```sh\n# comment\n[code](c.md)\n```\n")
        (root / "a.cpp").write_text('// See docs/a.md#its-here.\nfail("see docs/b.md");\n')
        self.assertEqual(broken_links(root),
                         ["a.cpp: docs/b.md", "docs/a.md: a.md#comment", "docs/a.md: b.md"])


if __name__ == "__main__":
    unittest.main()
