"""Every example of the documents is run, as a reader would paste it.

    test_documents.py                           all pages
    test_documents.py docs/guide/hosts.md       one of them

`pages.py` finds the examples, `hosts.py` makes the hosts on which they run, and `reading.py` does
what a reader does. A new block runs by default. What cannot be run is in INSTEAD, with its reason
and a weaker check.

The tag of a block says what is done with it:

    sh          Every command must succeed. `# on beta` behind it, or "On beta:" before the block,
                names the host.
    toml        It is saved in the file that the text before it names, or else added to the
                configuration, and checked.
    json, none  It must be in the output of the commands before it, or of the command that the text
                or `<!-- shown by: COMMAND -->` names. Numbers and ids may differ; `...` omits text.
    text        Nothing.
"""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import time

from daemons import BINARY
from hosts import Network
from pages import CHECKOUT
from reading import PATIENCE_SECONDS, Before, Instead, Reader, Wrong
from spans import Commands

SKIPPED = 77
IN_USER_NAMESPACE = "DOCUMENTS_IN_USER_NAMESPACE"  # Set for the program when it runs again there.
# Readers mostly wait, and the machine has few cores.
READERS = 6

_BUILDS = "it builds or tests for minutes, and is itself what runs this test"
_MEASURES = "it measures for minutes"
_INSTALLS = "./dev test install does it, on a system with an init"
INSTEAD = (
    Instead("docs/benchmarks.md", r"GRAPEVINE_BINARY=\S+ (bench/peers/run .*)", _MEASURES,
            r"accepts \1"),
    Instead("docs/benchmarks.md", r"GRAPEVINE_BINARY=\S+ (bench/throughput/run) .*", _MEASURES,
            r"test -x \1"),
    Instead("README.md", r"\./dev run", "the program is built; the next lines need its demo",
            "build/dev/grapevine demo &> ~/demo.log & "
            "while kill -0 $! && ! grep -s 'until Ctrl-C' ~/demo.log; do sleep 0.2; done; "
            "cat ~/demo.log; kill -0 $!"),
    Instead(".*", r"(\./examples/\S+).*# .*tested by \./dev test ([\w-]+)$",
            "the step that the line names runs it",
            r"test -x \1 && ./dev help | grep -E '^ +\2  '"),
    Instead(".*", r"\./dev (\w+)", _BUILDS, r"./dev help | grep '^  \1 '"),
    Instead(".*", r"cmake --preset (\w+) && cmake --build --preset \1", _BUILDS,
            r"""jq -e '.buildPresets[] | select(.name == "\1")' CMakePresets.json"""),
    Instead(".*", r"cmake --build build/dev --target ([\w-]+)", _BUILDS,
            r"grep -rw 'add_executable(\1' --include=CMakeLists.txt ."),
    Instead(".*", r"lab/sweep.py (\S+)(.*)", _MEASURES,
            r"ls \1 && accepts lab/sweep.py\2"),
    Instead(".*", r"grapevine lab detectors(?: --members \d+ --crashes \d+)?(.*)",
            "it takes a minute", r"grapevine lab detectors --members 5 --crashes 1 --calm 1 "
            r"--condition calm \1"),
    Instead(".*", r"(grapevine (?:lab run|sim) .*members[= ])1000?(.*)",
            "so many members are for a release build", r"\g<1>5\2"),
    Instead("docs/reference/scenarios.md", r"(grapevine sim partition_heal .*)",
            "so many members are for a release build", r"\1 --members 4"),
    Instead("docs/internals/site.md", r"(python3 -m http.server .*)",
            "it does not end, and ./dev test site builds what it serves",
            r"grep -F '\1' ~/grapevine/dev"),
    Instead("docs/internals/site.md", r"rsync -r (\S+)/ .*", "there is no such host",
            r"grep -F '\1' ~/grapevine/web/package.json"),
    Instead("tests/maelstrom/README.md", r"maelstrom test -w ([\w-]+)", "Maelstrom is not ours",
            r"build/dev/grapevine-maelstrom --mode direct"),
    Instead("tests/maelstrom/README.md", r"(\S+ simulate)(.*)",
            "five runs in three modes are for a release build", r"\1 --seeds 1 --mode gathered\2"),
    Instead("packaging/README.md", r"sudo grapevine (.*)", _INSTALLS, r"grapevine \1 --help"),
    Instead("packaging/README.md", r"sudo \S+/(\w+\.sh)", _INSTALLS,
            r"test -x ~/grapevine/packaging/\1"),
    Instead("packaging/README.md", r"(?:sudo )?(apt install|cmake --install|tar -xf|podman|"
            r"systemctl)", _INSTALLS, r"grep -r '\1' ~/grapevine/tests/packaging"),
    Instead("docs/guide/dns.md", r"(grapevine dns (?:en|dis)able)",
            "./dev test setup does it, with systemd", r"\1 --help"),
    Instead("docs/guide/.*", r"cp /usr/share/doc/grapevine/(\S+) (\S+)", _INSTALLS,
            r"install -D -t \2 ~/grapevine/\1"),
    Instead("docs/guide/containers.md", r"systemctl enable --now (\S+)", _INSTALLS,
            r"test -f ~/grapevine/packaging/\1.service"),
    Instead("docs/guide/containers.md", r"docker run .*--label (\S+) --label (\S+)",
            "./dev test containers does it, with an engine",
            r"grep -F '\1' ~/grapevine/tests/containers/test_engines.py"),
    Instead("docs/(guide/datacenters|origins).md", r"GRAPEVINE_BINARY=\S+ (\S+/demo\.py)",
            "test_datacenters.py runs it", r"test -x \1"),
    Instead("docs/guide/load-balancers.md", r"\./examples/haproxy/demo\.py",
            "test_render_examples.py runs it", r"test -x \g<0>"),
)

_FOUR = (("alpha", 'region = "eu", dc = "fra"'), ("beta", 'region = "eu", dc = "ams"'),
         ("gamma", 'region = "us", dc = "nyc"'))
_WEB = (("web-1", 'dc = "ams"'), ("web-2", 'dc = "ams"'), ("db-1", 'dc = "fra"'))
# What the reader of a page has set up before its first example.
BEFORE = {
    "docs/guide/admission.md": Before("prod", _WEB, has_operator=True),
    "docs/guide/alerts.md": Before(),
    "docs/guide/configuration-management.md": Before(),
    "docs/guide/configuration-rollout.md": Before(has_operator=True),
    "docs/guide/dashboard.md": Before(),
    "docs/guide/datacenters.md": Before("demo", (("alpha", 'dc = "fra"'), ("beta", 'dc = "ams"')),
                                        'zone_label = "dc"', True),
    "docs/guide/deploys.md": Before(),
    "docs/guide/events.md": Before(),
    "docs/guide/handlers.md": Before(),
    "docs/guide/keys.md": Before("prod"),
    "docs/guide/lab.md": Before(),
    "docs/guide/load-balancers.md": Before(),
    "docs/guide/operations.md": Before("prod", _WEB),
    "docs/guide/owners.md": Before("demo", (("alpha", 'rack = "a"'), ("beta", 'rack = "a"'),
                                            ("gamma", 'rack = "b"'))),
    "docs/guide/queries.md": Before("prod", _WEB),
    "docs/guide/security.md": Before("prod"),
    "docs/guide/services.md": Before(),
    "docs/guide/state.md": Before(),
    "docs/guide/status.md": Before(),
    "docs/guide/summaries.md": Before("demo", _FOUR, 'summary_path = "region/dc"', True),
    "docs/guide/templates.md": Before(),
    "docs/guide/troubleshooting.md": Before(),
    "docs/guide/upgrading.md": Before(),
    "docs/internals/traces.md": Before("demo", tuple((f"d{i}", "") for i in range(1, 6))),
    "docs/reference/api.md": Before(),
    "docs/reference/metrics.md": Before(),
    "docs/reference/service.md": Before(),
    "docs/reference/sql.md": Before("demo", _WEB),
}


# What these pages run beside the program; ctest builds it, and who has the program alone has not.
NEEDS = {"tests/maelstrom/README.md": "grapevine-maelstrom",
         "docs/tutorial/use-the-library.md": "example_rumor"}

# Seconds for one command. The whole demo is one, and a busy machine slows each of its scenes.
PATIENCE = {"README.md": 5 * PATIENCE_SECONDS}

# From this heading on, another test follows the page.
ELSEWHERE_FROM = {
    # They need Java: tests/pipeline.
    "docs/tutorial/pipeline.md": "## 4. ZooKeeper",
    # It needs the original daemon and traffic: test_migration.py.
    "docs/guide/gossiperl.md": "## Before you begin",
    # They need systemd: tests/packaging/test_setup.py and test_deploys.py.
    "README.md": "## On real hosts",
    "docs/guide/first-host.md": "## Move the operator's key",
    "docs/tutorial/first-service.md": "## 1. Install the package",
}


def pages() -> list[str]:
    found = [CHECKOUT / "README.md", CHECKOUT / "CONTRIBUTING.md", CHECKOUT / "packaging/README.md",
             CHECKOUT / "tests/maelstrom/README.md", *sorted(CHECKOUT.glob("tests/*.md")),
             *sorted((CHECKOUT / "docs").rglob("*.md"))]
    return [str(path.relative_to(CHECKOUT)) for path in found]


def read(page: str, commands: Commands) -> tuple[list[str], set[Instead]]:
    """What is wrong on a page, and which exceptions it needed."""
    text = (CHECKOUT / page).read_text()
    if reason := why_not_this(page):
        print(f"  SKIP  {page}: {reason}", flush=True)
        return [], {entry for entry in INSTEAD if re.fullmatch(entry.page, page)}
    begun = time.monotonic()
    wrong = commands.wrong_spans(page, text)
    if page in ELSEWHERE_FROM:
        text = text[:text.index(ELSEWHERE_FROM[page])]
    reader = Reader(page, text, BEFORE.get(page), INSTEAD, PATIENCE.get(page, PATIENCE_SECONDS))
    try:
        reader.read()
    except Wrong as failure:
        wrong.append(str(failure))
    count = sum(example.kind != "text" for example in reader.examples)
    if count or wrong:
        print(f"  {'WRONG' if wrong else 'ok   '} {page}: {count} examples, "
              f"{time.monotonic() - begun:.1f} s", flush=True)
    return wrong, reader.used


def wrong_examples_are_reported(commands: Commands) -> list[str]:
    """The runner itself: a page of which everything is wrong, example by example."""
    block = "# A page\n\n```{}\n{}\n```\n".format
    invented = {
        "code 2": block("sh", "grapevine mebmers"),
        "code 3": block("sh", "grapevine info"),
        "refuses it": block("toml", "[[overlay]]\nname = 'demo'"),
        "has not ended": block("sh", "sleep 100"),
        "should go on": block("sh", "grapevine subscribe"),
        "no JSON": block("json", "{'name': 1}"),
        "not there": "`grapevine version` says:\n\n```\ngrapevine is well\n```\n",
        "has no --wacth": "Try `grapevine members --wacth`.\n",
        "is no setting": "Set `profiel = \"fast\"`.\n",
    }
    # Only a wait that must fail is short.
    limits = {"has not ended": {"patience": 0.5}, "not there": {"output_patience": 0.25}}
    silent = []
    for expected, text in invented.items():
        said = commands.wrong_spans("invented.md", text)
        try:
            Reader("invented.md", text, None, **limits.get(expected, {})).read()
        except Wrong as failure:
            said.append(str(failure))
        if len(said) != 1 or expected not in said[0] or not said[0].startswith("invented.md:"):
            silent.append(f"the runner should report '{expected}', and says: {said}\n{text}")
    return silent


def why_not() -> str:
    try:
        with Network() as network:
            network.host("alpha")
            network.host("beta")
    except (OSError, subprocess.CalledProcessError) as failure:
        return f"{failure} {getattr(failure, 'stderr', '')}"
    return ""


def why_not_this(page: str) -> str:
    if page in NEEDS and not pathlib.Path(BINARY).with_name(NEEDS[page]).exists():
        return f"there is no {NEEDS[page]} beside {BINARY}"
    if page == "packaging/README.md" and IN_USER_NAMESPACE in os.environ:
        return "a user namespace has no other users, and it makes one"
    return ""


def become_root() -> None:
    """Runs this program again in a user namespace, if it must and this kernel lets us."""
    if os.geteuid() != 0 and IN_USER_NAMESPACE not in os.environ:
        os.environ[IN_USER_NAMESPACE] = "1"
        own = ["unshare", "--user", "--map-root-user"]
        if subprocess.run([*own, "true"], capture_output=True, check=False).returncode == 0:
            os.execvp(own[0], [*own, sys.executable, *sys.argv])


def main() -> int:
    if not pathlib.Path(BINARY).is_file():
        sys.exit(f"no program {BINARY}: build it, or name it in GRAPEVINE_BINARY")
    become_root()
    if reason := why_not():
        print(f"SKIPPED: it takes root, or user namespaces, to make hosts: {reason}")
        return SKIPPED
    commands = Commands()
    chosen = sys.argv[1:] or pages()
    wrong = wrong_examples_are_reported(commands)
    used: set[Instead] = set()
    with concurrent.futures.ThreadPoolExecutor(READERS) as readers:
        for said, needed in readers.map(lambda page: read(page, commands), chosen):
            wrong += said
            used |= needed
    if not sys.argv[1:]:
        wrong += [f"INSTEAD has an entry that matches nothing: {entry.command}"
                  for entry in INSTEAD if entry not in used]
    for text in wrong:
        page = text.partition(":")[0]
        print(f"\n{text}")
        if page in chosen:
            print(f"    replay: GRAPEVINE_BINARY={BINARY} python3 {sys.argv[0]} {page}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
