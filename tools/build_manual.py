#!/usr/bin/env python3
"""Builds the manual as static pages with MkDocs: docs/internals/site.md.

usage: tools/build_manual.py FOLDER

The pages are README.md and all that its links lead to, at their paths in the repository.
A broken link is an error. FOLDER is replaced; the lab is expected in the folder above it.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.parse
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
INDEX = "docs/README.md"
ICON = ROOT / "web/public/icon.svg"
PICTURES = (".png", ".svg", ".gif", ".jpg")
# Code matches first, so that what looks like a link in it stays as it is.
CODE_OR_LINK = re.compile(r"(?P<ticks>`+).+?(?P=ticks)|"
                          r"\]\((?![a-z]+:)(?P<path>[^)#\s]+)(?P<anchor>#[^)\s]*)?\)", re.DOTALL)

Navigation = list["str | dict[str, str | Navigation]"]


def target_of(page: Path, link: str) -> Path:
    target = (page.parent / urllib.parse.unquote(link)).resolve()
    return target / "README.md" if (target / "README.md").is_file() else target


def page_of(root: Path, source: Path) -> Path:
    """Where MkDocs finds a file or folder. It would skip names that begin with a dot."""
    path = Path(*(re.sub(r"^\.", "_", part) for part in source.relative_to(root).parts))
    if source.is_dir():
        return path / "README.md"
    return path if path.suffix in (".md", *PICTURES) else path.with_name(path.name + ".md")


def markdown_of(root: Path, source: Path) -> str:
    """Browsers would download a source file, and servers need not list a folder."""
    title = f"# {source.relative_to(root)}\n\n"
    if source.is_dir():
        return title + "".join(f"* [`{path.name}`]({source.name}/{urllib.parse.quote(path.name)})\n"
                               for path in sorted(source.iterdir())
                               if not path.name.startswith((".", "__pycache__")))
    text = source.read_text(errors="replace")
    if source.suffix == ".md":
        return text
    return f"{title}``````{source.suffix[1:]}\n{text.rstrip()}\n``````\n"


def collect(root: Path, folder: Path) -> list[str]:
    """Writes the pages into `folder`, and returns the broken links."""
    sources = [root / "README.md", root / INDEX]
    broken = []

    def follow(source: Path, match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = target_of(source, match["path"])
        if not target.exists() or not target.is_relative_to(root):
            broken.append(f"{source.relative_to(root)}: correct the link to {match['path']}, "
                          "which is not in the repository")
            return match[0]
        if target not in sources:
            sources.append(target)
        link = os.path.relpath(page_of(root, target), page_of(root, source).parent)
        return f"]({urllib.parse.quote(link)}{match['anchor'] or ''})"

    for source in sources:  # The list grows as links are followed.
        page = folder / page_of(root, source)
        page.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix in PICTURES:
            shutil.copyfile(source, page)
        else:
            page.write_text(CODE_OR_LINK.sub(lambda match: follow(source, match),
                                             markdown_of(root, source)))
    return broken


def navigation(folder: Path) -> Navigation:
    """A part for each `##` of the collected index. A page stands where it is first linked."""
    listed = {folder / "README.md", folder / INDEX}

    def pages_in(index: Path, text: str) -> Navigation:
        pages: Navigation = []
        for match in CODE_OR_LINK.finditer(text):
            target = target_of(index, match["path"]) if match["path"] else index
            if target.suffix == ".md" and target not in listed:
                listed.add(target)
                pages.append(str(target.relative_to(folder)))
                # A folder of docs can have an index of its own.
                if target.name == "README.md" and target.is_relative_to(folder / "docs"):
                    pages += pages_in(target, target.read_text())
        return pages

    parts: Navigation = [{"Overview": "README.md"}, {"Contents": INDEX}]
    for section in (folder / INDEX).read_text().split("\n## ")[1:]:
        title, _, text = section.partition("\n")
        if pages := pages_in(folder / INDEX, text):
            parts.append({title: pages})
    return parts


def search_only_documents(site: Path) -> None:
    """Removes the pages of source files from the search, where they would hide the manual."""
    path = site / "search/search_index.json"
    index = json.loads(path.read_text())
    index["docs"] = [entry for entry in index["docs"]
                     if (ROOT / re.sub(r"\.html.*", ".md", entry["location"])
                         .replace("index.md", "README.md")).is_file()]
    path.write_text(json.dumps(index))


def main(arguments: list[str]) -> int:
    if len(arguments) != 1 or arguments[0].startswith("-"):
        print(__doc__)
        return 2
    site = Path(arguments[0]).resolve()
    if any(site.glob("*")) and not (site / "search/search_index.json").exists():
        print(f"error: {site} has files that are not a manual: name a new folder")
        return 2
    if not shutil.which("mkdocs"):
        print("error: there is no mkdocs: install the packages mkdocs and mkdocs-material")
        return 3
    with tempfile.TemporaryDirectory() as temporary:
        pages = Path(temporary).resolve() / "pages"
        if broken := collect(ROOT, pages):
            print("\n".join(f"error: {text}" for text in broken))
            return 1
        shutil.copy(ICON, pages)
        config = pages.with_name("mkdocs.yml")
        config.write_text(json.dumps({
            "INHERIT": str(ROOT / "web/manual/mkdocs.yml"), "docs_dir": str(pages),
            "site_dir": str(site), "nav": navigation(pages),
            "theme": {"custom_dir": str(ROOT / "web/manual/theme")}}))
        if subprocess.run(["mkdocs", "build", "--strict", "-f", config], check=False).returncode:
            return 1
    search_only_documents(site)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
