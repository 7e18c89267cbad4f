"""Commands and settings that stand in sentences and tables: do they exist?"""

import functools
import re
import subprocess
import tempfile

from harness.daemons import CHECKOUT, run
from harness.pages import Span, read_spans

ACCEPTS = CHECKOUT / "tests/system/stand_ins/accepts"
_SECRET = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"


class Commands:
    """What the program takes, by its own account."""

    def __init__(self) -> None:
        code, script, errors = run("completion", "bash")
        if code != 0:
            raise RuntimeError(errors)
        self.commands = {path: [word for word in words.split() if word[0] != "-"] for path, words in
                         re.findall(r"^ +'([^']*)'\) words='([^']*)'", script, re.M)}
        self.steps = (CHECKOUT / "dev").read_text()

    def wrong_spans(self, page: str, text: str) -> list[str]:
        wrong = []
        row: tuple[str, str] = ("", "")  # A row of a table, and the command that it begins with.
        for span in read_spans(text):
            if span.around != row[0]:
                row = (span.around, "")
            why = ""
            if span.text.startswith("grapevine "):
                path, why = self._wrong_command(span.text.split()[1:])
                if span.around.startswith("|") and not row[1]:
                    row = (span.around, path)
            elif span.text.startswith("--") and row[1]:
                why = self._wrong_flag(row[1], span.text.split()[0])
            elif span.text.startswith("./dev "):
                step = span.text.split()[1]
                why = "" if f"\n  {step} " in self.steps else f"./dev has no {step}"
            elif span.text.startswith("bench/throughput/run "):
                why = _wrong_throughput_flag(span)
            elif re.match(r"(bench|lab)/\S+ -", span.text):
                why = subprocess.run([ACCEPTS, *span.text.split()], cwd=CHECKOUT, text=True,
                                     stdout=subprocess.PIPE, check=False).stdout
            elif re.match(r"[a-z_]+(\.[a-z_]+)* = [\"\[{\d]", span.text):
                why = _wrong_setting(span)
            if why:
                wrong.append(f"{page}:{span.line}: {why}\n    {span.text}")
        return wrong

    def _wrong_command(self, words: list[str]) -> tuple[str, str]:
        path = ""
        while words and words[0] in self.commands[path]:
            path = f"{path} {words.pop(0)}".strip()
        if words and self.commands[path] and re.match("[a-z]", words[0]):
            return path, f"'grapevine {path}' has no {words[0]}"
        wrong = [self._wrong_flag(path, word) for word in words if re.match("--?[a-z]", word)]
        return path, "".join(wrong[:1])

    def _wrong_flag(self, path: str, flag: str) -> str:
        name = flag.partition("=")[0]
        is_known = re.search(rf"(^|[\s,]){re.escape(name)}\b", self._help(path))
        return "" if is_known or path and not self._wrong_flag("", flag) else \
            f"'grapevine {path}' has no {name}"

    @functools.cache
    def _help(self, path: str) -> str:
        return run("help", "all", *path.split())[1]


def _wrong_throughput_flag(span: Span) -> str:
    """The flags come from the source, because the help needs Go, which ./dev test does not."""
    source = (CHECKOUT / "bench/throughput/main.go").read_text()
    known = re.findall(r'\bflag\.\w+\("(\w+)"', source)
    unknown = [flag for flag in re.findall(r" --?(\w+)", span.text) if flag not in known]
    return f"bench/throughput/run has no -{unknown[0]}" if unknown else ""


def _wrong_setting(span: Span) -> str:
    """It is one of the whole daemon, of an overlay, or of one that speaks the old protocol."""
    setting = re.sub(r'"(\d):\w+"', rf'"\1:{_SECRET}"', span.text)
    keys = "" if setting.startswith("keys") else f'keys = ["1:{_SECRET}"]'
    said = ""
    for above in ("", f"[overlay.x]\n{keys}", '[overlay.x]\nprotocol = "gossiperl"\n'
                  'bind = "0.0.0.0:6666"\nsymmetric_key = "k"'):
        with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
            file.write(f"{above}\n{setting}\n")
            file.flush()
            code, _, said = run("agent", "--check", "--config", file.name)
        if code == 0:
            return ""
    return f"this is no setting: {said.strip()}"


@functools.cache
def helps() -> dict[str, str]:
    return {path: run("help", "all", *path.split())[1] for path in Commands().commands}
