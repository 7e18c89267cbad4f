"""Each block of configuration in the guides, added to the cluster of the first tutorial."""

import re
import tomllib

import pytest

from harness.daemons import CHECKOUT, run
from harness.hosts import Network, Terminal
from harness.pages import Example, read_examples
from harness.waiting import PATIENCE

pytestmark = [pytest.mark.scenario, pytest.mark.root]

CONFIG = "/etc/grapevine/grapevine.toml"
START = ("rm -f /var/lib/grapevine/run.json; grapevine agent >> ~/log 2>&1 & "
         "until [ -s /var/lib/grapevine/run.json ]; do kill -0 $! || break; sleep 0.05; done; "
         "kill -0 $!")
SEES_ALL = ("until [ $(grapevine members -o prod --status alive | grep -c ' alive ') = 3 ]; "
            "do sleep 0.1; done")


def is_of_the_daemon(example: Example) -> bool:
    """The others are files of services and of the renderer."""
    return example.kind == "toml" and not {"template", "handler", "port", "checks"} & set(
        tomllib.loads(example.text))


def do(terminal: Terminal, command: str) -> str:
    terminal.begin(command)
    if terminal.exit_code(PATIENCE) != 0:
        shown = terminal.shown()
        terminal.press_ctrl_c()
        raise AssertionError(f"{command}\n{shown}")
    return terminal.shown()


def blocks() -> list[Example]:
    examples = [example for page in sorted((CHECKOUT / "docs/guide").glob("*.md"))
                for example in read_examples(str(page.relative_to(CHECKOUT)), page.read_text())
                if is_of_the_daemon(example)]
    assert len(examples) >= 8, "the blocks are not found any more"
    return examples


@pytest.mark.parametrize("example", blocks(), ids=lambda example: example.place)
def test_the_block_keeps_the_cluster(example: Example) -> None:
    key = run("keys", "generate")[1].strip()
    # A reader writes the name of their own overlay.
    text = example.text.replace("[overlay.demo]", "[overlay.prod]").replace("1:...", key)
    text = text.replace('"..."', f'"{key.partition(":")[2]}"')  # The key of another operator.
    with Network() as network:
        hosts = [network.host(name) for name in ("alpha", "beta", "gamma")]
        terminals = [Terminal(host) for host in hosts]
        alpha = terminals[0]
        try:
            for terminal in terminals:
                do(terminal, START)
            line = re.findall(r"grapevine join \S+", do(alpha, "grapevine init prod"))[0]
            for terminal in terminals[1:]:
                do(terminal, f"{line} --timeout 60s")
            do(alpha, f"mkdir -p /etc/grapevine; cat > {CONFIG} <<'END'\n{text}\nEND")
            do(alpha, f"grapevine agent --check > /dev/null && kill $! && wait $!; {START}")
            do(alpha, "grapevine state put after restart -o prod --retry 30s")
            for terminal in terminals:
                do(terminal, "until grapevine state get after -o prod; do sleep 0.1; done")
                do(terminal, SEES_ALL)
        finally:
            for terminal in terminals:
                terminal.close()
