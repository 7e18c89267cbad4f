"""What the commands print for shells, man, resolvers and Docker, given to Debian's programs.

The tests share one booted host. They are part of `./dev test deploys`.
"""

import contextlib
import re
import shutil
from pathlib import Path

import pytest

import package
import roots
from harness.agents import KEY
from harness.claims import check
from harness.daemons import BINARY
from machines import Machine, booted, copy_libraries, copy_of
from packaged import image_of

pytestmark = pytest.mark.timeout(1200)

INSTALLABLE = ("bash-completion", "zsh", "fish", "man-db", "unbound", "dnsmasq", "systemd-resolved",
               "docker.io", "docker-compose", "busybox-static", "iproute2", "bind9-dnsutils")
INSTALL = "apt-get install -y --no-install-recommends -o DPkg::Options::=--force-unsafe-io"
# runc makes a keyring for each container, and limits its devices with BPF.
FOR_DOCKER = "--system-call-filter=@keyring bpf"
WEB, ADDRESS = "web.service.grapevine.internal", "192.0.2.7"
# Types its argument and a tab into an interactive shell, and prints the line that results.
TYPIST = r"""zmodload zsh/zpty
zpty shell ${=1}
zpty -w shell $2
zpty -w shell 'grapevine() { echo "ran""[$*]"; }; echo "is ""ready"'
zpty -r shell said '*is ready*'
zpty -w shell "grapevine $3"$'\t'
zpty -r shell said '*ran\[*\]*'
said=${said##*ran\[}
echo ${said%%\]*}
"""


class InstalledMachine:
    """It has the package, an overlay and the service `web`."""

    def __init__(self, resources: contextlib.ExitStack, deb: Path) -> None:
        template = roots.bootable(roots.own_suite(), installable=INSTALLABLE)
        self._root = resources.enter_context(copy_of(template, deb))
        copy_libraries(BINARY, self._root)
        self._boot = resources.enter_context(contextlib.ExitStack())
        self.reboot()
        self.machine.run(f"""{INSTALL} /srv/*.deb bind9-dnsutils iproute2
            printf '[dns]\nbind = "127.0.0.1:8600"\n' >> /etc/grapevine/grapevine.toml
            printf 'name = "web"\naddress = "{ADDRESS}"\nport = 80\n' \
                > /etc/grapevine/services.d/web.toml
            grapevine init prod; systemctl restart grapevine; grapevine service wait web""")

    def reboot(self) -> None:
        self._boot.close()
        self.machine: Machine = self._boot.enter_context(booted(self._root, None, FOR_DOCKER))


@pytest.fixture(scope="module")
def host(resources: contextlib.ExitStack, deb: Path) -> InstalledMachine:
    return InstalledMachine(resources, deb)


@pytest.fixture(scope="module")
def with_docker(host: InstalledMachine) -> None:
    """Docker starts only on request. Its image `box` is BusyBox."""
    host.machine.run(f"""{INSTALL} docker.io python3 docker-compose busybox-static
        systemctl start docker; systemctl disable docker
        tar -cC / bin/busybox | docker import - box""")


def test_shells_complete_commands_and_flags(host: InstalledMachine) -> None:
    machine = host.machine
    machine.run(f"{INSTALL} bash-completion zsh fish")
    (machine.root / "srv/type.zsh").write_text(TYPIST)
    shells = {"bash": "zsh /srv/type.zsh 'bash --norc' '. /etc/bash_completion' '{}'",
              "zsh": "zsh /srv/type.zsh 'zsh -f' 'autoload compinit; compinit' '{}'"}
    for typed, word in (("memb", "members"), ("service dereg", "deregister"),
                        ("service register web --wei", "--weight")):
        for shell, script in shells.items():
            machine.shows(f"{shell} completes `{typed}`", f"TERM=xterm {script.format(typed)}",
                          " ".join([*typed.split()[:-1], word]))
        machine.shows(f"fish completes `{typed}`",
                      f"fish -c \"complete -C 'grapevine {typed}'\" | cut -f1", word)


def test_man_shows_each_page_without_a_warning(host: InstalledMachine) -> None:
    machine = host.machine
    machine.run(f"{INSTALL} man-db; mandb --quiet")
    warnings = machine.run("""for page in /usr/share/man/man1/grapevine*; do
        LC_ALL=C.UTF-8 MANWIDTH=100 man --warnings -l $page > /dev/null; done""")
    check(not warnings, "groff has no warning", warnings)
    machine.shows("a flag can be copied", "LC_ALL=C.UTF-8 man grapevine-service | "
                  "grep -o -e '--weight N' | sort -u", "--weight N")
    machine.shows("whatis knows a page", "whatis grapevine-render | cut -d' ' -f1",
                  "grapevine-render")


def check_lines_for_docker(host: InstalledMachine, resolver: str) -> None:
    """The resolver starts before Docker has made its bridge, as at a boot."""
    host.machine.run(f"{INSTALL} {resolver} dbus dns-root-data")
    host.reboot()  # systemd-resolved needs a D-Bus that has started with its files.
    machine = host.machine
    own = machine.run(f"grapevine dns setup {resolver}")
    docker = machine.run("grapevine dns setup docker")
    added, = re.findall(rf"^#   {resolver} +(.*\n(?:#     .*\n)*)", docker, re.M)
    file, first, then = ("".join(re.findall(rf"^# {word}: (.*)", own, re.M))
                         for word in (resolver, "First", "Then"))
    machine.run(f"{first}\ncat > {file} <<'END'\n{own}\nEND\n{then}")
    # The file of systemd-resolved can be a unit, so the guide names another one.
    if resolver == "systemd-resolved":
        file = "/etc/systemd/resolved.conf.d/docker.conf"
        machine.run(f"mkdir -p $(dirname {file}); echo [Resolve] > {file}")
    machine.run(f"echo '{added.replace('#', '')}' >> {file}")
    (machine.root / "etc/docker/daemon.json").write_text(docker.splitlines()[-1])
    host.reboot()
    machine = host.machine
    machine.refuses("there is no bridge yet", "ip link show docker0", "does not exist")
    local = "127.0.0.53" if resolver == "systemd-resolved" else "127.0.0.1"
    machine.shows(f"{resolver} answers the host", f"dig @{local} +short {WEB}", ADDRESS)
    machine.run("systemctl start docker; docker network create second")
    for network in ("bridge", "second"):
        machine.shows(f"{resolver} answers a container in the network {network}",
                      f"docker run --rm --network {network} box /bin/busybox nslookup -type=a {WEB}"
                      f" | grep -o {ADDRESS}", ADDRESS)
    machine.run(f"""docker network rm second; systemctl disable --now {resolver}
        systemctl disable --now grapevine-dns || true""")


@pytest.mark.usefixtures("with_docker")
def test_containers_resolve_through_unbound(host: InstalledMachine) -> None:
    check_lines_for_docker(host, "unbound")


@pytest.mark.usefixtures("with_docker")
def test_containers_resolve_through_dnsmasq(host: InstalledMachine) -> None:
    check_lines_for_docker(host, "dnsmasq")


@pytest.mark.usefixtures("with_docker")
def test_containers_resolve_through_systemd_resolved(host: InstalledMachine) -> None:
    check_lines_for_docker(host, "systemd-resolved")


def test_dns_enable_sets_up_unbound(host: InstalledMachine) -> None:
    machine = host.machine
    # The host has no network, so unbound itself must know the ordinary name.
    machine.run(f"""{INSTALL} unbound dns-root-data
        rm -f /etc/resolv.conf /etc/unbound/unbound.conf.d/grapevine*
        echo nameserver 127.0.0.1 > /etc/resolv.conf
        echo 'server: local-data: "example.com. A 192.0.2.9"' > /etc/unbound/unbound.conf.d/own.conf
        systemctl restart unbound; grapevine dns enable""")
    machine.shows("a program finds the service", f"getent hosts {WEB}", f"{ADDRESS} {WEB}")
    machine.run("grapevine dns disable; systemctl disable --now unbound")


@pytest.mark.usefixtures("with_docker")
def test_the_unit_for_containers_lists_those_of_docker(host: InstalledMachine) -> None:
    machine = host.machine
    machine.run("""systemctl start docker; systemctl enable --now grapevine-containers
        docker run -d --name shop -p 8080:80 --label grapevine.name=shop --label grapevine.check=/ \
            box /bin/busybox sh -c 'echo > /index.html; exec /bin/busybox httpd -f'""")
    listed = "dig @127.0.0.1 -p 8600 +short shop.service.grapevine.internal SRV | cut -d' ' -f3"
    machine.shows("the container is listed", listed, "8080")
    machine.run("docker rm -f shop")
    machine.shows("and is no longer listed after its removal", listed, "")
    machine.run("systemctl disable --now grapevine-containers")


@pytest.mark.usefixtures("with_docker")
def test_compose_starts_three_members_from_the_image(host: InstalledMachine, deb: Path) -> None:
    machine = host.machine
    shutil.copy(image_of(deb), machine.root / "srv/image.tar")
    shutil.copy(package.HERE / "container/compose.yaml", machine.root / "srv")
    compose = f"cd /srv; OVERLAY_KEY={KEY} docker-compose"
    machine.run(f"systemctl start docker; docker load -i /srv/image.tar; {compose} up -d")
    machine.shows("they meet", f"{compose} exec -T gamma grapevine members | grep -c alive", "3")
    machine.run(f"{compose} down --volumes")
