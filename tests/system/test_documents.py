"""Every example of the documents is run, as a reader would paste it.

    pytest-3 tests/system/test_documents.py -k guide/hosts.md       one page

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

import pathlib
import re

import pytest

from harness.daemons import BINARY, CHECKOUT
from harness.pages import read_examples, split_commands
from harness.reading import Before, Instead, Reader, Wrong
from harness.waiting import PATIENCE
from spans import Commands

pytestmark = pytest.mark.root

_BUILDS = "it builds or tests for minutes, and is itself what runs this test"
_MEASURES = "it measures for minutes"
_INSTALLS = "./dev test install does it, on a system with an init"
INSTEAD = (
    Instead("docs/benchmarks.md", r"GRAPEVINE_BINARY=\S+ (bench/peers/run .*)", _MEASURES,
            r"accepts \1"),
    Instead("docs/benchmarks.md", r"GRAPEVINE_BINARY=\S+ (bench/throughput/run)", _MEASURES,
            r"test -x \1"),
    Instead("README.md", r"\./dev run", "the program is built; the next lines need its demo",
            "build/dev/grapevine demo &> ~/demo.log & "
            "while kill -0 $! && ! grep -s 'until Ctrl-C' ~/demo.log; do sleep 0.2; done; "
            "cat ~/demo.log; kill -0 $!"),
    Instead("(README|docs/origins).md", r"\./examples/(pipeline|raspberry-pi|chat)/\S+",
            "the steps pipeline, arm and libraries run them", r"test -x \g<0>"),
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
    "docs/guide/environments.md": Before("prod"),
    "docs/guide/events.md": Before(),
    "docs/guide/frameworks.md": Before(),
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
LONGER = {"README.md": 5 * PATIENCE}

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
    # They need Docker and Kubernetes: tests/packaging/test_recipes.py.
    "docs/guide/run-in-containers.md": "## Get the images",
    "docs/reference/kubernetes.md": "# Services in Kubernetes",
}


def pages() -> list[str]:
    found = [CHECKOUT / "README.md", CHECKOUT / "CONTRIBUTING.md", CHECKOUT / "packaging/README.md",
             CHECKOUT / "tests/maelstrom/README.md", *sorted(CHECKOUT.glob("tests/*.md")),
             *sorted((CHECKOUT / "docs").rglob("*.md"))]
    return [str(path.relative_to(CHECKOUT)) for path in found]


def followed_text(page: str) -> str:
    text = (CHECKOUT / page).read_text()
    return text[:text.index(ELSEWHERE_FROM[page])] if page in ELSEWHERE_FROM else text


@pytest.fixture(scope="module")
def commands() -> Commands:
    return Commands()


@pytest.mark.timeout(600)
@pytest.mark.parametrize("page", [page for page in pages()
                                  if read_examples(page, followed_text(page))])
def test_the_examples_work(page: str) -> None:
    if page in NEEDS and not pathlib.Path(BINARY).with_name(NEEDS[page]).exists():
        pytest.skip(f"there is no {NEEDS[page]} beside {BINARY}")
    users = pathlib.Path("/proc/self/uid_map").read_text().split()[2]
    if page == "packaging/README.md" and users == "1":
        pytest.skip("a user namespace has no other users, and it makes one")
    Reader(page, followed_text(page), BEFORE.get(page), INSTEAD, LONGER.get(page, PATIENCE)).read()


@pytest.mark.smoke
def test_the_commands_and_settings_in_sentences_exist(commands: Commands) -> None:
    wrong = [text for page in pages()
             for text in commands.wrong_spans(page, (CHECKOUT / page).read_text())]
    assert not wrong, "\n".join(wrong)


@pytest.mark.smoke
def test_each_exception_is_needed() -> None:
    used = {next((entry for entry in INSTEAD
                  if re.fullmatch(entry.page, page) and re.match(entry.command, line.text)), None)
            for page in pages() for example in read_examples(page, followed_text(page))
            if example.kind == "sh" for line in split_commands(example)}
    assert [entry.command for entry in INSTEAD if entry not in used] == []


def test_wrong_examples_are_reported(commands: Commands) -> None:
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
        "has no -rwos": "Try `bench/throughput/run -runs 1 -rwos single`.\n",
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
    assert not silent, "\n".join(silent)
