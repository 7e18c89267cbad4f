"""The examples of a Markdown page: what a reader would paste, and what the page says that it shows.

The tag of a fenced block says what it is: `sh` is pasted line by line, `toml` and `json` are files
and answers, a block without a tag is output, and `text` is a picture that nobody runs. A block that
is indented by four spaces is `sh`.
"""

import dataclasses
import functools
import re
import subprocess
import textwrap

KINDS = ("sh", "toml", "json", "output", "text")
_LANGUAGES = ("python", "js", "go", "java")
# test_guide_programs.py, test_subscribers.py, test_state_following.py and tests/frameworks run the
# programs of these pages.
_PAGES_WITH_PROGRAMS = ("guide/events.md", "guide/state.md", "guide/frameworks.md",
                        "guide/groups.md", "guide/queries.md", "guide/testing.md", "README.md")

_FENCE = re.compile(r"^( *)```(\S*)$")
_HIDDEN = re.compile(r"<!-- shown by: (.*?) -->")
_ITEM = re.compile(r" *([*-]|\d+\.) ")
_SPAN = re.compile(r"`([^`]+)`")


@dataclasses.dataclass(frozen=True)
class Example:
    page: str
    line: int
    kind: str
    text: str
    said: str  # The paragraph before it.
    section: str  # The heading above it.

    @property
    def place(self) -> str:
        return f"{self.page}:{self.line}"

    @property
    def shown_by(self) -> str:
        """The command whose output this is: that of an invisible comment, or that of the text."""
        hidden = _HIDDEN.search(self.said)
        if hidden:
            return hidden[1]
        spans = [span for span in _SPAN.findall(self.said) if span.startswith("grapevine ")]
        return spans[-1] if spans else ""


@dataclasses.dataclass(frozen=True)
class Command:
    """What is pasted and runs before the next can begin: mostly a line."""

    line: int
    text: str
    comment: str  # Behind its last line.


@dataclasses.dataclass(frozen=True)
class Span:
    """Code inside of a sentence, or of a row of a table."""

    line: int
    text: str
    around: str  # Sentence or row.


def read_examples(page: str, text: str) -> list[Example]:
    found: list[Example] = []
    section = said = ""
    lines = text.splitlines()
    number = 0
    while number < len(lines):
        line = lines[number]
        is_first = number == 0 or not lines[number - 1].strip()
        begin = end = number
        if fence := _FENCE.match(line):
            begin, kind = number + 1, fence[2] or "output"
            if kind in _LANGUAGES and str(page).endswith(_PAGES_WITH_PROGRAMS):
                kind = "text"
            if kind not in KINDS:
                raise ValueError(f"{page}:{begin}: the tag of a block is one of {KINDS}: {kind}")
            end = begin
            while end < len(lines) and not _FENCE.match(lines[end]):
                end += 1
            if end == len(lines):
                raise ValueError(f"{page}:{begin}: this block has no end")
            number = end
        elif line.startswith("    ") and is_first and not _ITEM.match(said):
            kind = "sh"
            while number + 1 < len(lines) and lines[number + 1].startswith("    "):
                number += 1
            end = number + 1
        elif line.startswith("#"):
            section, said = line.lstrip("# "), ""
        elif line.strip():
            said = line if is_first else f"{said}\n{line}"
        if end > begin:
            block = textwrap.dedent("\n".join(lines[begin:end]))
            found.append(Example(page, begin + 1, kind, block, said, section))
            said = ""
        number += 1
    return found


def read_spans(text: str) -> list[Span]:
    """All code in sentences and tables, also where it goes on in the next line."""
    found = []
    is_inside = False
    for number, paragraph in _paragraphs(text):
        if _FENCE.match(paragraph.splitlines()[0]):
            is_inside = not is_inside
        elif not is_inside:
            for match in _SPAN.finditer(paragraph):
                line = number + paragraph.count("\n", 0, match.start())
                found.append(Span(line, " ".join(match[1].split()), paragraph))
    return found


def _paragraphs(text: str) -> list[tuple[int, str]]:
    """Number of the first line, and text; rows of tables and fences stand alone."""
    found: list[tuple[int, str]] = []
    is_open = False
    for number, line in enumerate(text.splitlines(), 1):
        is_alone = bool(_FENCE.match(line)) or line.startswith("|")
        if line.strip() and is_open and not is_alone:
            found[-1] = (found[-1][0], f"{found[-1][1]}\n{line}")
        elif line.strip():
            found.append((number, line))
        is_open = bool(line.strip()) and not is_alone
    return found


def split_commands(example: Example) -> list[Command]:
    """Its commands in order. bash itself says where one is complete."""
    commands: list[Command] = []
    lines: list[str] = []
    for number, line in enumerate(example.text.splitlines(), example.line):
        if not lines and (not line.strip() or line.lstrip().startswith("#")):
            continue
        lines.append(line)
        text = "\n".join(lines)
        if _is_complete(text):
            commands.append(Command(number + 1 - len(lines), text, _comment_of(line)))
            lines = []
    if lines:
        raise ValueError(f"{example.place}: this command has no end: {' '.join(lines)}")
    return commands


@functools.cache
def _is_complete(text: str) -> bool:
    if text.endswith("\\"):
        return False
    said = subprocess.run(["bash", "-n"], input=text, text=True, capture_output=True,
                          check=False).stderr
    return not re.search("unexpected end of file|unexpected EOF|here-document", said)


def _comment_of(line: str) -> str:
    found = re.search(r"\s# (.*)$", line)
    return found[1] if found else ""
