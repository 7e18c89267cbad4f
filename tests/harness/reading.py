"""Does a page as a reader does: pastes each example, in order, and looks whether it shows what the
page says.

Which host an example is for is read where a person reads it: `# on beta` behind the command, "On
beta:" before the block, or the heading "On beta". What keeps running stays in its terminal, and the
reader opens another; if more was pasted behind it, Ctrl-C lets that run.
"""

import dataclasses
import json
import os
import pathlib
import re
from collections.abc import Iterator

from harness.agents import KEY
from harness.hosts import CLONE, HOME, Host, Network, Terminal
from harness.pages import Command, Example, read_examples, split_commands
from harness.waiting import PATIENCE, SLOWNESS, Failed, eventually

CONFIG = "/etc/grapevine/grapevine.toml"

_STAYS = re.compile(r"grapevine agent(?!.* --check)|grapevine (demo|top|subscribe|aggregate follow|"
                    r"state watch|service (run|watch))\b(?!.* (-n|--count|--seconds) )|"
                    r"grapevine .*(--watch|-w)\b|"
                    r"curl .*-s?N\b", re.S)
_IN_CLONE = re.compile(r"([A-Z_]+=\S+ )*(\./|cmake |install |bench/|build/|lab/|npm |"
                       r"(python3|rustc) examples/|.*\$PWD)")
_PLACES = {"alpha": "alpha", "beta": "beta", "one host": "alpha", "the first host": "alpha",
           "another": "beta", "the second host": "beta", "one machine": "one machine",
           "every host": "", "each host": "", "each member": "", "all hosts": ""}
_PLACE = re.compile(rf"\b[Oo]n ({'|'.join(sorted(_PLACES, key=len, reverse=True))})\b")


class Wrong(Failed):
    """An example that does not do what its page says."""

    def __init__(self, place: str, command: str, why: str, shown: str = "") -> None:
        super().__init__(f"{place}: {why}\n    {command.strip()}\n{_indented(shown)}")


@dataclasses.dataclass(frozen=True)
class Instead:
    """What is not run as it stands: why, and the weaker check that is run in its place."""

    page: str
    command: str  # A pattern, for the beginning of the command.
    reason: str
    check: str  # A command; \1 is the first group of the pattern.


@dataclasses.dataclass(frozen=True)
class Before:
    """What the reader of a page has set up before: an overlay on these hosts, with their labels."""

    overlay: str = "demo"
    hosts: tuple[tuple[str, str], ...] = (("alpha", ""), ("beta", ""))
    settings: str = ""  # More of the overlay.
    has_operator: bool = False  # Whose key is in ops.key on the first host.


class Reader:
    def __init__(self, page: str, text: str, before: Before | None,
                 instead: tuple[Instead, ...] = (), patience: float = PATIENCE,
                 output_patience: float = 30) -> None:
        self.page = page
        self.examples = read_examples(page, text)
        self._before = before
        self._instead = [entry for entry in instead if re.fullmatch(entry.page, page)]
        self._network = Network()
        self._patience = patience
        self._output_patience = output_patience
        self._terminals: list[Terminal] = []
        # What the terminals had shown before the last block of commands, and what was in it.
        self._marks: dict[Terminal, int] = {}
        self._pasted: list[str] = []

    def read(self) -> None:
        with self._network:
            try:
                if self._before:
                    self._set_up(self._before)
                for example in self.examples:
                    getattr(self, f"_do_{example.kind}")(example)
                self._end_what_stayed()
            finally:
                for terminal in self._terminals:
                    terminal.close()

    # -- What a block is ---------------------------------------------------------------------------

    def _do_sh(self, example: Example) -> None:
        self._marks = {terminal: terminal.shown_bytes for terminal in self._terminals}
        self._pasted = []
        pasted = [(command, host) for command in split_commands(example)
                  for host in self._places(command.comment, example)]
        for index, (command, host) in enumerate(pasted):
            is_last = all(later != host for _, later in pasted[index + 1:])
            self._paste(command, example, host, is_last)

    def _do_output(self, example: Example) -> None:
        self._expect(example)

    def _do_json(self, example: Example) -> None:
        try:
            json.loads(example.text)
        except ValueError as failure:
            raise Wrong(example.place, example.text, f"this is no JSON: {failure}") from failure
        self._expect(example)

    def _do_text(self, example: Example) -> None:
        """A picture."""

    def _do_toml(self, example: Example) -> None:
        """It goes into the file that the text names, or into the configuration that is there."""
        names = re.findall(r"`([^`]+\.toml)`", example.said)
        folder = CLONE if "checkout" in example.said else HOME
        for host in self._places("", example):
            path = os.path.join(folder, names[-1].replace("~", HOME)) if names else CONFIG
            text = self._filled(example.text)
            if not names and self._file(host, CONFIG).exists():
                text = _merged(self._file(host, CONFIG).read_text(), text)
            self._save(host, path, text)
            is_scenario = re.search(r"^\[\[step\]\]", text, re.M)
            is_for_render = re.search(r"^\[(template|handler)\.", text, re.M)
            check = (f"grapevine sim {path} --members 4" if is_scenario else
                     f"grapevine render --check --config {path}" if is_for_render else
                     f"grapevine agent --check --services {os.path.dirname(path)}"
                     if "services.d" in path else f"grapevine agent --check --config {path}")
            terminal = self._terminal(host)
            terminal.begin(check)
            code = terminal.exit_code(self._patience)
            # A program in /usr/local/bin is the reader's own.
            if code != 0 or re.search("warning:(?!.* runs /usr/local/bin/)", terminal.shown()):
                raise Wrong(example.place, text, f"`{check}` refuses it", terminal.shown())

    # -- Commands ----------------------------------------------------------------------------------

    def _paste(self, command: Command, example: Example, host: str, is_last: bool) -> None:
        place = f"{example.page}:{command.line}"
        text = self._filled(command.text)
        for entry in self._instead:
            if match := re.match(entry.command, command.text):
                text = match.expand(entry.check)
                break
        terminal = self._terminal(host)
        self._pasted.append(text)
        is_in_clone = _IN_CLONE.match(command.text) or _IN_CLONE.match(text)
        terminal.begin(text, CLONE if is_in_clone else HOME)
        is_staying = _STAYS.match(text) and not re.search(r"&\s*(#.*)?$", text)
        if is_staying:
            self._await_start(terminal, place)
            if is_last:
                return
            terminal.press_ctrl_c()
        code = terminal.exit_code(self._patience)
        if code is None:
            raise Wrong(place, text, f"it has not ended after {self._patience} s",
                        terminal.shown())
        if code not in ((0, 130) if is_staying else (0,)):
            raise Wrong(place, text, f"it ended with code {code}", terminal.shown())

    def _await_start(self, terminal: Terminal, place: str) -> None:
        """Until it does what it is there for: the reader sees that, too."""
        codes: list[int] = []

        def is_up() -> bool:
            codes.extend(code for code in [terminal.exit_code(0)] if code is not None)
            shown = terminal.shown()
            return bool(codes) or " is ready on " in shown or "until Ctrl-C" in shown \
                or (terminal.command != "grapevine demo" and terminal.has_answer())

        text = terminal.command
        eventually(is_up, lambda: Wrong(place, text, "it is not up", terminal.shown()),
                   self._patience / SLOWNESS)
        if codes:
            raise Wrong(place, text, f"it should go on, and ended with code {codes[0]}",
                        terminal.shown())

    def _end_what_stayed(self) -> None:
        for terminal in [terminal for terminal in self._terminals if terminal.command]:
            text = terminal.command
            terminal.press_ctrl_c()
            if terminal.exit_code(self._patience) not in (0, 130):
                raise Wrong(self.page, text, "it does not end with Ctrl-C",
                            terminal.shown())

    def _terminal(self, host: str) -> Terminal:
        for terminal in self._terminals:
            if terminal.host.name == self._host(host).name and not terminal.command:
                return terminal
        self._terminals.append(Terminal(self._host(host)))
        return self._terminals[-1]

    # -- Output ------------------------------------------------------------------------------------

    def _expect(self, example: Example) -> None:
        """The block is on some terminal, or what the text names shows it, now or in a moment."""
        command = self._filled(example.shown_by)
        if command in self._pasted:
            command = ""
        host = self._places("", example)[0]

        def is_shown() -> bool:
            if not missing(example.text, self._seen()):
                return True
            if command:
                terminal = self._terminal(host)
                terminal.begin(command)
                if terminal.exit_code(self._patience) is None:
                    raise Wrong(example.place, command, "it has not ended", terminal.shown())
            return not missing(example.text, self._seen())

        try:
            eventually(is_shown, seconds=self._output_patience)
        except Failed as failure:
            lacking = missing(example.text, self._seen())
            raise Wrong(example.place, lacking, "the page shows this, and it is not there",
                        self._seen()) from failure

    def _seen(self) -> str:
        return "\n".join(terminal.shown(self._marks.get(terminal, 0))
                         for terminal in self._terminals)

    # -- Who, and what placeholders stand for ------------------------------------------------------

    def _places(self, comment: str, example: Example) -> list[str]:
        last_sentence = re.split(r"[.:] ", example.said.replace("\n", " "))[-1]
        for text in (comment, last_sentence, example.section):
            if found := _PLACE.search(text):
                return [_PLACES[found[1]]] if _PLACES[found[1]] else self._everywhere()
        return self._everywhere()[:1]

    def _everywhere(self) -> list[str]:
        if self._before:
            return [name for name, _ in self._before.hosts]
        return ["alpha", "beta"]

    def _host(self, name: str) -> Host:
        return self._network.host(name)

    def _filled(self, text: str) -> str:
        """With what the reader has seen instead of what the page has shortened."""
        everything = "\n".join(terminal.shown(0) for terminal in self._terminals)
        for shortened, whole in ((r"gv[12]\.\w+\.\.\.", r"gv[12]\.[\w-]+"),
                                 (r"gv_\.\.\.", r"gv_[\w-]+"),
                                 (r'(?<=\[")\.\.\.(?="\])', r"(?m)^[\w-]{43}$"),  # An operator.
                                 (r"[0-9a-f]+\.\.\.-[0-9a-f]+\.\.\.",
                                  r'(?<="id":")[\w-]+(?=","name")')):
            if seen := re.findall(whole, everything):
                text = re.sub(shortened, seen[-1], text)
        return text.replace('"1:..."', f'"{KEY}"')

    def _file(self, host: str, path: str) -> pathlib.Path:
        return pathlib.Path(f"/proc/{self._host(host).first_process}/root{path}")

    def _save(self, host: str, path: str, text: str) -> None:
        target = self._file(host, path)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text + "\n")
        target.chmod(0o640)  # It may hold keys.

    def _set_up(self, before: Before) -> None:
        seed = before.hosts[0][0]
        settings = before.settings
        if before.has_operator:
            terminal = self._terminal(seed)
            terminal.begin("grapevine operator new --out ops.key")
            terminal.exit_code(self._patience)
            settings += f'\noperators = ["{terminal.shown().strip()}"]'
        starting = []
        for name, labels in before.hosts:
            self._save(name, CONFIG, "\n".join((
                f"labels = {{ {labels} }}", f"[overlay.{before.overlay}]", 'bind = "0.0.0.0:9471"',
                f'seeds = ["{seed}:9471"]', f'keys = ["{KEY}"]', 'profile = "fast"',
                # A busy machine must not make a member count as dead.
                'ring_pause = "1h"', settings)))
        for name, _ in before.hosts:
            starting.append(self._terminal(name))
            starting[-1].begin("systemctl start grapevine")
        for terminal in starting:
            if terminal.exit_code(self._patience) != 0:
                raise Wrong(self.page, "systemctl start grapevine", "no daemon to read it with",
                            terminal.shown())
        living = f"$(grapevine members --json | grep -c alive) = {len(starting)}"
        for terminal in starting:
            terminal.begin(f"until [ {living} ]; do sleep 0.1; done")
            if terminal.exit_code(self._patience) is None:
                raise Wrong(self.page, "grapevine members", "its hosts do not meet")


def _merged(config: str, part: str) -> str:
    """The configuration with the settings of `part` in the table that it names, if it is there."""
    table, _, settings = part.partition("\n")
    if table not in config.splitlines():
        return part
    for key in re.findall(r"^(\w+) =", settings, re.M):
        config = re.sub(rf"^{key} = .*\n", "", config, flags=re.M)
    return config.replace(f"{table}\n", f"{table}\n{settings}\n")


def missing(expected: str, seen: str) -> str:
    """The first line of `expected` that `seen` lacks; empty if all are there.

    Numbers, times and ids may differ. Of JSON the keys are compared. `...` stands for any lines,
    and at the end of one for its rest.
    """
    joined = "".join(expected.splitlines())
    if (begin := joined.find("{")) >= 0 and "\n\n" not in expected:
        try:
            wanted = _keys(json.loads(joined[begin:]))
        except ValueError:
            pass
        else:
            return "" if any(wanted == _keys(value) for value in _documents(seen)) else expected
    lines = [_shape(line) for line in seen.splitlines()]
    for line in expected.splitlines():
        shape = _shape(line)
        if shape in ("", "..."):
            continue
        begin = shape.removesuffix("...")
        found = [other for other in lines
                 if other == shape or begin != shape and other.startswith(begin)]
        if not found:
            return line
        lines.remove(found[0])
    return ""


def _documents(text: str) -> Iterator[object]:
    """All JSON objects in a text, wherever they begin."""
    decoder = json.JSONDecoder()
    position = text.find("{")
    while position >= 0:
        try:
            value, end = decoder.raw_decode(text, position)
            yield value
        except ValueError:
            end = position + 1
        position = text.find("{", end)


def _keys(value: object) -> object:
    if isinstance(value, dict):
        return {key: _keys(inner) for key, inner in value.items()}
    return None


def _shape(line: str) -> str:
    line = re.sub(r"(?<![\w.])[0-9a-f]{8,}(-[0-9a-f.]+)*\b", "#", line)
    line = re.sub(r"\d+([.:,/]\d+)*", "#", line)
    line = re.sub(r"# (us|ms|s|min|h|d)\b", "#", line)
    return " ".join(line.split())


def _indented(text: str) -> str:
    lines = text.rstrip().splitlines()
    return "\n".join(f"    | {line}" for line in lines[-40:])
