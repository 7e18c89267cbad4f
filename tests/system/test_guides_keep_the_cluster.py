"""Each block of configuration in the guides, added to the cluster of the first tutorial."""

import concurrent.futures
import re
import sys
import tomllib

from daemons import run
from hosts import Network, Terminal
from pages import CHECKOUT, Example, read_examples
from test_documents import SKIPPED, become_root, why_not

CONFIG = "/etc/grapevine/grapevine.toml"
PATIENCE = 60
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


def what_goes_wrong(example: Example, key: str) -> str:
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
        except AssertionError as failure:
            return f"{example.place}: {failure}"
        finally:
            for terminal in terminals:
                terminal.close()
    return ""


def main() -> int:
    become_root()
    if reason := why_not():
        print(f"SKIPPED: it takes root, or user namespaces, to make hosts: {reason}")
        return SKIPPED
    examples = [example for page in sorted((CHECKOUT / "docs/guide").glob("*.md"))
                for example in read_examples(str(page.relative_to(CHECKOUT)), page.read_text())
                if is_of_the_daemon(example)]
    assert len(examples) >= 8, "the blocks are not found any more"
    key = run("keys", "generate")[1].strip()
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        wrong = list(filter(None, pool.map(lambda each: what_goes_wrong(each, key), examples)))
    print(f"{len(examples) - len(wrong)} of {len(examples)} blocks keep the cluster", *wrong,
          sep="\n\n")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
