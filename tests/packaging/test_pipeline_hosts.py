"""The last part of the pipeline's tutorial, on booted hosts: `./dev test pipeline-hosts`.

The commands are those of the page. The hosts have no way to the internet, so Java is installed.
"""

import contextlib
import os
import re
import shutil
from pathlib import Path

import pytest

from harness.claims import check
from harness.pages import read_examples
from harness.waiting import Failed
from machines import Machines
from package import CHECKOUT, output_of
from templates import blank_root

pytestmark = pytest.mark.timeout(7200)

PAGE = "docs/tutorial/pipeline.md"
FIRST = ("zookeeper-1", "kafka-1", "samza-1", "ingest-1")
HOSTS = ("desk", *FIRST, "kafka-2", "ingest-2")
RESIGN = "/opt/pipeline/host/resign"
# For one block of the page, on a busy machine.
PATIENCE_SECONDS = 1200
# A line without an answer may be in Kafka, so it is never sent again.
SEND = """for ((line = 1; ; line++)); do
    curl -sf -m 20 -o /dev/null -d "line $line" ingest-1:8090/lines && echo $line ||
        echo $line >> /srv/refused
    sleep 0.5
done >> /srv/accepted"""


class Site(Machines):
    """Blank hosts, and a desk that has the examples, the package, and SSH to the others."""

    def __init__(self, resources: contextlib.ExitStack, deb: Path, *boot_options: str) -> None:
        super().__init__(resources, *boot_options)
        output_of(CHECKOUT / "examples/pipeline/fetch")
        self.desk, *_ = self.add_with_names(HOSTS, blank_root())
        key = self.desk.run("""cd; mkdir -p .ssh site
            ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519
            echo 'StrictHostKeyChecking accept-new' > .ssh/config; cat .ssh/id_ed25519.pub""")
        for machine in self.machines.values():
            machine.run(f"mkdir -p ~/.ssh; echo '{key}' > ~/.ssh/authorized_keys")
        home = self.desk.root / "root"
        for name in ("ansible", "chef", "pipeline"):
            shutil.copytree(CHECKOUT / "examples" / name, home / "grapevine/examples" / name)
        shutil.copy(deb, home / "site")

    def type(self, script: str) -> str:
        done = self.desk.attempt(
            f"cd ~/site; export LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1\n{script}", PATIENCE_SECONDS)
        if done.returncode != 0:
            logs = self.desk.attempt(f"""for host in {' '.join(HOSTS)}; do
                ssh $host "journalctl -n 30 -u 'pipeline-*' -u 'grapevine*'" || true; done""")
            raise Failed(f"{script}\n{done.stdout}\n{logs.stdout}")
        return done.stdout

    def check_counts(self, claim: str, size: str) -> None:
        """The pipeline settles, accepts new lines, and has counted all so far once."""
        self.type(f"""pipeline/status --wait {size}
            wanted=$(($(wc -l < /srv/accepted) + 20))
            until (($(wc -l < /srv/accepted) >= wanted)); do sleep 1; done""")
        accepted = set(self.type("sed 's/.*/line &/' /srv/accepted | tee wanted").splitlines())
        answer = self.type("""for _ in {1..180}; do
                curl -s ingest-1:8090/counts > counts || true
                grep -qvxFf <(cut -d ' ' -f 2- counts) wanted || break
                sleep 1
            done; cat counts""")
        counts = {line: count for count, line in re.findall(r"^(\d+) (line \d+)$", answer, re.M)}
        wrong = {line: counts.get(line) for line in accepted | set(counts)
                 if counts.get(line) != "1"}
        check(not wrong, f"{claim}: each of {len(accepted)} lines is counted once", wrong)

    def processes(self) -> list[str]:
        return [self.machines[name].run(
            f"systemctl show -p MainPID grapevine grapevine-render pipeline-{name[:-2]}")
            for name in FIRST]


def blocks(section: str) -> list[str]:
    return [example.text for example in read_examples(PAGE, (CHECKOUT / PAGE).read_text())
            if example.section == section and example.kind == "sh"]


def as_zookeeper(add_broker: str) -> str:
    return (add_broker.replace("::kafka", "::zookeeper").replace("1/2/1/1", "2/1/1/1")
            .replace("--limit", "-e pipeline_role=zookeeper --limit"))


def change_the_role_of_the_first_broker(site: Site, add_broker: str) -> None:
    add_first = add_broker.replace("kafka-2", "kafka-1")
    site.type(as_zookeeper(add_first))
    site.check_counts("one of two brokers becomes a ZooKeeper", "2/1/1/1")
    site.type(add_first)
    site.check_counts("it becomes a broker again", "1/2/1/1")


def change_all_hosts(site: Site, provision: str) -> None:
    """A new label, and then a restart of all daemons at once, as a setting can need it."""
    hosts = (*FIRST, "kafka-2")
    for name in hosts:
        site.machines[name].run("""echo '{"grapevine": {"labels": {"rack": "r1"}}}' > /srv/r1""")
    site.type("""echo 'grapevine_labels={"rack": "r1"}' >> inventory""")

    def processes(unit: str) -> list[str]:
        return [site.machines[name].run(
            f"systemctl show -p MainPID {unit or 'pipeline-' + name[:-2]}") for name in hosts]

    programs, daemons = processes(""), processes("grapevine")
    site.type(": > /srv/refused")
    site.type(provision.replace(" -o ", " -j /srv/r1 -o "))
    site.desk.shows("all hosts have the label",
                    "grapevine members --label rack=r1 | grep -c ' alive '", str(len(hosts)))
    check(processes("grapevine") == daemons, "no daemon was restarted for it")
    site.check_counts("a label is added to all hosts", "1/2/1/1")
    site.type(f"""for host in {' '.join(hosts)}; do
            ssh $host 'systemctl stop grapevine; sleep 2; systemctl start grapevine' &
        done; wait""")
    # Each check waits for ten seconds of lines, so two outlast the grace.
    for claim in ("all daemons are restarted", "the grace is over"):
        site.check_counts(claim, "1/2/1/1")
    check(processes("") == programs, "no program was restarted")
    refused = site.type("cat /srv/refused")
    check(not refused, "no line was refused", refused)


def make_a_zookeeper_by_mistake(site: Site, add_broker: str) -> None:
    """Ends with two ZooKeepers, of which neither has a majority alone."""
    mistake = as_zookeeper(add_broker)
    first = site.machines["zookeeper-1"]
    state = "cd /etc/grapevine; cat grapevine.toml; stat -c '%U %a' grapevine.toml"
    before = first.run(state), site.processes()
    first.refuses("the only ZooKeeper cannot resign", RESIGN, "no other ZooKeeper")
    check((first.run(state), site.processes()) == before, "and stays as it was")
    site.type(mistake)
    site.type(f"ssh kafka-2 {RESIGN}")
    site.check_counts("one of two ZooKeepers is taken out", "1/1/1/1")
    site.type(mistake)


def follow(site: Site, section: str, changes: str) -> None:
    """`changes` finds the number of changes of each host in the output of the section's tool."""
    prepare, provision, add_broker = blocks(section)
    site.type(*blocks("Begin the overlay"))
    site.type(prepare)
    said = site.type(provision)
    site.desk.run(": > /srv/accepted")
    (site.desk.root / "srv/send").write_text(SEND)
    site.desk.run("systemd-run bash /srv/send")
    site.check_counts("four roles are set up", "1/1/1/1")
    make_a_zookeeper_by_mistake(site, add_broker)
    said += site.type(add_broker)
    site.check_counts("one of two ZooKeepers becomes a broker", "1/2/1/1")

    before, again = site.processes(), site.type(provision.replace("1/1/1/1", "1/2/1/1"))
    check(re.findall(changes, again) == ["0"] * len(FIRST), "a second run changes nothing", again)
    check(site.processes() == before, "and restarts nothing")
    for name in FIRST:
        said += site.machines[name].run("journalctl --all --output export | tr -cd '[:print:]'")
    secret = site.type("cat invitation").partition("gv2.")[2][:30]
    check(secret not in said + again, "the invitation is in no output or journal")
    change_the_role_of_the_first_broker(site, add_broker)
    change_all_hosts(site, f"{provision}\n{add_broker}".replace("1/1/1/1", "1/2/1/1"))

    first_apple, second_apple = blocks("Lose a host")
    site.type(first_apple)
    site.machines["kafka-1"].kill()
    site.type(second_apple)
    site.check_counts("the first broker is killed", "1/1/1/1")
    for name in ("kafka-2", "zookeeper-1"):
        site.reboot(name)
        site.check_counts(f"{name} is rebooted", "1/1/1/1")
    site.boot("kafka-1")
    site.type(*blocks("Or by hand"))
    site.check_counts("the first broker returns, and an ingest is added by hand", "1/2/1/2")


def test_with_ansible(deb: Path) -> None:
    with contextlib.ExitStack() as resources:
        follow(Site(resources, deb), "Or with Ansible", r"changed=(\d+)")


def test_with_chef(deb: Path) -> None:
    found = shutil.which("chef-solo") or shutil.which("cinc-solo")
    if not found:
        pytest.skip("neither chef-solo nor cinc-solo is on the PATH")
    solo = Path(found).resolve()
    if not solo.is_relative_to("/opt"):
        raise Failed(f"the hosts cannot use {solo}: install the package of Chef or Cinc, which "
                     "has all its files in one folder of /opt")
    with contextlib.ExitStack() as resources:
        site = Site(resources, deb, f"--bind-ro=/opt/{solo.parts[2]}")
        for machine in site.machines.values():
            machine.run(f"""cd /usr/local/bin; ln -s {solo} chef-solo
                echo CHEF_LICENSE={os.environ.get('CHEF_LICENSE', '')} >> /etc/environment""")
        follow(site, "Assign the roles with Chef", r"(\d+)/\d+ resources updated")
