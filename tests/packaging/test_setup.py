"""The README's short way on three booted hosts with different resolvers: `./dev test setup`.

alpha has systemd-resolved, beta has dnsmasq, and gamma has neither. The tests share these hosts.
"""

import contextlib
import functools
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import roots
from harness import BINARY, check, main
from hosts import Network
from machines import Machine, booted, copy_libraries, copy_of
from package import CHECKOUT
from pages import read_examples
from test_deploys import INSTALLABLE, package_of_the_program

NAME_SERVER = "192.0.2.1"
ORDINARY = "getent ahosts example.com | head -c 11"
ITS_ADDRESS = "203.0.113.7"
PREPARATIONS = {
    "alpha": f"""apt-get install -y systemd-resolved iproute2
        echo DNS={NAME_SERVER} >> /etc/systemd/resolved.conf
        ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
        systemctl restart dbus systemd-resolved""",
    "beta": f"""printf 'nameserver 127.0.0.1\\nnameserver {NAME_SERVER}\\n' > /etc/resolv.conf
        apt-get install -y dnsmasq && systemctl restart dnsmasq""",
    "gamma": f"echo nameserver {NAME_SERVER} > /etc/resolv.conf",
}
STATE = "cat /etc/resolv.conf; find /etc -iname '*grapevine*'; grapevine info --json | grep dns_"
FETCH = "curl -s http://web.service.grapevine.internal:8080/"
RESOURCES = contextlib.ExitStack()


class Site:
    def __init__(self) -> None:
        self.machines: dict[str, Machine] = {}
        self.join = ""  # The line that `init` has printed.
        self.typed = 0
        self._network = RESOURCES.enter_context(Network())
        self._network.host("router")
        server = RESOURCES.enter_context(subprocess.Popen(
            ["nsenter", f"--net={self._namespace('router')}", "dnsmasq", "--keep-in-foreground",
             "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--local=/example.com/",
             f"--address=/example.com/{ITS_ADDRESS}"]))
        RESOURCES.callback(server.terminate)
        work = RESOURCES.enter_context(tempfile.TemporaryDirectory(prefix="gv-package-"))
        deb = package_of_the_program(Path(work))
        template = roots.bootable(roots.own_suite(), installable=INSTALLABLE)
        for name, preparation in PREPARATIONS.items():
            root = RESOURCES.enter_context(copy_of(template))
            shutil.copy(deb, root / "root")
            copy_libraries(BINARY, root)
            (root / "etc/hostname").write_text(f"{name}\n")
            (root / "etc/hosts").write_text(f"127.0.0.1 localhost {name}\n")
            self._boot(name, root)
            self.machines[name].run(f"apt-get install -y curl gunicorn\n{preparation}")
            self.machines[name].shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)

    def _namespace(self, name: str) -> Path:
        return Path(f"/proc/{self._network.host(name).first_process}/ns/net")

    def _boot(self, name: str, root: Path) -> None:
        self.machines[name] = RESOURCES.enter_context(booted(root, self._namespace(name)))

    def reboot(self, name: str) -> None:
        machine = self.machines[name]
        machine.power_off()
        self._boot(name, machine.root)

    def follow_readme(self) -> None:
        examples = read_examples("README.md", (CHECKOUT / "README.md").read_text())
        example, = (each for each in examples if "grapevine init" in each.text)
        for line in example.text.splitlines():
            command, _, where = line.partition("# on ")
            for name in PREPARATIONS:
                if name not in where and "every host" not in where:
                    continue
                self.typed += 1
                self._type(name, command.replace("apt install", "apt install -y"))

    def _type(self, name: str, command: str) -> None:
        machine = self.machines[name]
        if command.startswith("grapevine join"):
            command = self.join
        if name == "gamma" and "--dns" in command:
            before = machine.run(STATE)
            machine.refuses("without a resolver, --dns says what to install", command,
                            "install systemd-resolved, dnsmasq or unbound")
            check(machine.run(STATE) == before, "and changes nothing")
        elif command.startswith("grapevine service register"):
            # The reader's web server.
            machine.run("""cd /srv
                echo 'def app(_, reply): reply("200 OK", []); return [b"hello"]' > web.py
                printf '[Service]\\nExecStart=gunicorn --chdir /srv --bind :8080 web:app\\n' \\
                    > /etc/systemd/system/web.service
                systemctl add-wants multi-user.target web && systemctl start web""")
            machine.run(command)
        elif command.startswith("curl"):
            machine.shows("the service resolves", command.replace("curl", "curl -s"), "hello")
        else:
            shown = machine.run(f"cd; {command}")
            self.join = self.join or "".join(re.findall(r"(?m)^grapevine join .*", shown))


@functools.cache
def site() -> Site:
    made = Site()
    made.follow_readme()
    return made


def check_all_works(hosts: Site) -> None:
    for name, machine in hosts.machines.items():
        machine.shows(f"{name} sees all",
                      "grapevine members --status alive | grep -c ' alive '", "3")
        machine.shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)
        if name != "gamma":
            machine.shows(f"{name} reaches the service by name", FETCH, "hello")


def test_the_short_way_takes_at_most_ten_commands() -> None:
    check(site().typed <= 10, f"it takes {site().typed} commands")
    check_all_works(site())


def test_both_commands_can_be_repeated() -> None:
    for name, unit, command in (("alpha", "grapevine-dns", "grapevine init prod --dns"),
                                ("beta", "dnsmasq", site().join)):
        machine = site().machines[name]
        look = f"{STATE}; systemctl show -p InvocationID {unit} grapevine"
        before = machine.run(look)
        machine.run(command)
        check(machine.run(look) == before, f"nothing has changed or restarted on {name}")
    check_all_works(site())


def test_it_all_works_after_a_reboot() -> None:
    for name in PREPARATIONS:
        site().reboot(name)
    check_all_works(site())


def test_dns_can_be_undone() -> None:
    for name in ("alpha", "beta"):
        machine = site().machines[name]
        machine.run("grapevine dns disable && grapevine dns disable")
        left = machine.run(f"{STATE}; ls /sys/class/net")
        check(not re.search(r"grapevine\.conf|grapevine-dns|dns_address", left),
              "nothing is left", left)
        check(machine.attempt(FETCH).returncode != 0, f"{name} finds no service")
        machine.shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)
        machine.run("grapevine dns enable")
    check_all_works(site())


def test_a_setup_that_does_not_work_is_undone() -> None:
    beta = site().machines["beta"]
    beta.run("grapevine dns disable")
    # The first does not read our file. The second loses its servers at its next start.
    for fault, repair, name in (
            ("sed -i 's/^CONFIG_DIR/#&/' /etc/default/dnsmasq",
             "sed -i 's/^#CONFIG_DIR/CONFIG_DIR/' /etc/default/dnsmasq", "beta.node"),
            ("echo address=/example.com/ > /etc/dnsmasq.d/own", "rm /etc/dnsmasq.d/own",
             "example.com")):
        beta.run(fault)
        before = beta.run(STATE)
        beta.refuses(f"the test of {name} fails", "grapevine dns enable", name)
        check(beta.run(STATE) == before, "all is as it was")
        beta.run(f"{repair}; systemctl reset-failed; systemctl restart dnsmasq")
    beta.run("grapevine dns enable")
    check_all_works(site())


if __name__ == "__main__":
    with RESOURCES:
        main(globals())
