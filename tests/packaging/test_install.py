"""Package, tarball and `cmake --install` on fresh systems: `./dev test install`."""

import contextlib
import functools
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

import package
import roots
from harness.claims import check, tell
from harness.daemons import BINARY
from machines import Machine, booted, copy_libraries, copy_of
from package import output_of

pytestmark = pytest.mark.timeout(1800)

BUILD = Path(BINARY).parent
CONFIG = "/etc/grapevine/grapevine.toml"
INSTALL = "apt install -y /srv/grapevine_*.deb"
PID = "systemctl show --value -p MainPID grapevine"
IDENTITY = "grapevine members --wide | awk '/here/ {print $NF}'"
# Without the drop-in for the boot id, which machines.py gives to each machine.
OURS = "-name '*grapevine*' ! -path /usr/local/lib/systemd/system/grapevine.service.d"
LEFTOVERS = f"find /etc /usr /var/lib /opt {OURS} | sort"
EDIT = f"echo '# edited' >> {CONFIG}; chown root:grapevine {CONFIG}; chmod 640 {CONFIG}"
CONFIG_STATE = f"stat -c '%N %U %G %a' {CONFIG} && sha256sum {CONFIG} || true"
PEER = "--url unix:/srv/peer/api.sock"
TEMPLATE = """[template.names]
target = "/srv/names"
format = "words"
read.all = { members = true }
text = "{{#all}}{{name}} {{/all}}"
"""


@functools.cache
def packages() -> tuple[Path, Path]:
    return package.make(BUILD, package.OUTPUT)


def check_first_use(machine: Machine, install: str) -> None:
    begun = time.monotonic()
    members = machine.run(f"{install}; grapevine init prod; grapevine members")
    seconds = time.monotonic() - begun
    check("(here)" in members and seconds < 60, f"members are listed after {seconds:.1f} s")
    machine.shows("keys are private", f"stat -c '%U %a' {CONFIG} /var/lib/grapevine",
                  "grapevine 600 grapevine 700")
    machine.run("systemd-sysusers --inline 'u member -' 'm member grapevine' 'u other -'")
    machine.shows("the group needs no sudo",
                  "runuser -u member grapevine members | grep -c alive", "1")
    machine.refuses("others learn how to get access", "runuser -u other grapevine members",
                    "usermod -aG grapevine")
    (machine.root / "etc/grapevine/render.d/names.toml").write_text(TEMPLATE)
    machine.run("systemctl enable --now grapevine-render; systemctl reload grapevine{,-render}")
    machine.shows("the renderer writes its file", "cat /srv/names", machine.run("hostname"))


def check_upgrade(machine: Machine, upgrade: str) -> None:
    """A second daemon publishes meanwhile, and records what it sees."""
    pid, identity = machine.run(PID), machine.run(IDENTITY)
    machine.run(f"""echo '# edited' >> {CONFIG}; cd /srv; touch peer.toml; cp $(type -p grapevine) .
        ./grapevine agent --config peer.toml --state peer --name peer --http-bind 127.0.0.1:0 \
            --bind 127.0.0.1:0 --join $(grapevine invite) &> peer.log &""")
    machine.shows("a peer joins", "grapevine members | grep -c alive", "2")
    count = machine.run(f"""cd /srv
        ./grapevine members --watch {PEER} &> seen &
        ./grapevine subscribe --from oldest &> events &
        (until [ -e over ]; do
            ./grapevine publish {PEER} load number-$((++count)) > /dev/null; sleep 0.02
        done; echo $count) &
        until grep -qs number- events && grep -qs alive seen; do sleep 0.1; done
        trap 'touch over' EXIT
        {upgrade} &> upgrade.log || {{ cat upgrade.log; exit 1; }}
        touch over; wait $!""")
    check(machine.run(PID) not in (pid, "0") and machine.run(IDENTITY) == identity,
          "an upgrade restarts the same member")
    machine.shows(f"its subscriber has all {count} events",
                  "grep -o 'number-.*' /srv/events | sort -u | wc -l", count)
    seen = machine.run("cat /srv/seen")
    check("left" in seen and not {"dead", "died"} & set(seen.split()),
          "the peer has reported no death", seen)
    machine.shows("the configuration is kept", f"tail -n 1 {CONFIG}", "# edited")
    pid = machine.run(PID)
    said = machine.attempt(f"echo 'misspelled = 1' >> {CONFIG}; {upgrade}").stdout
    check("misspelled" in said and machine.run(PID) == pid,
          "with an invalid configuration the old daemon runs on", said)
    machine.run(f"sed -i /misspelled/d {CONFIG}")


def check_removal(machine: Machine, install: str, remove: str, purge: str) -> None:
    machine.shows("both units start at boot", "systemctl is-active grapevine{,-render}",
                  "active active")
    identity = machine.run(IDENTITY)
    machine.run(remove)
    machine.shows("a removal stops it, and leaves nothing in /usr",
                  f"{PID}; find /usr {OURS}; tail -n 1 {CONFIG}", "0 # edited")
    machine.run(install)
    machine.shows("installed again, it is the same member", IDENTITY, identity)
    machine.run(purge)
    machine.shows("a purge leaves only the administrator's own file",
                  f"{LEFTOVERS}; find /etc/grapevine -type f",
                  "/etc/grapevine /etc/grapevine/render.d/names.toml")


def check_package(suite: str) -> None:
    with copy_of(roots.bootable(suite), packages()[0]) as root:
        with booted(root) as machine:
            tell(machine.run("systemctl --version").splitlines()[0])
            check_first_use(machine, INSTALL)
            machine.run("""cd /srv; dpkg-deb -R grapevine_*.deb next
                sed -i 's/^Version:.*/&+1/' next/DEBIAN/control; dpkg-deb -Znone -b next""")
            check_upgrade(machine, "apt install -y --reinstall /srv/next.deb")
        with booted(root) as machine:
            check_removal(machine, INSTALL, "apt remove -y grapevine", "apt purge -y grapevine")
            machine.run(f"{INSTALL}; systemctl disable --now grapevine; dpkg -i /srv/next.deb")
            machine.shows("an upgrade does not start a disabled daemon", PID, "0")


def test_the_package_on_debian_12() -> None:
    if roots.own_suite() != "bookworm":
        pytest.skip("a program does not run on a release older than that of its build")
    check_package("bookworm")


def test_the_package_on_debian_13() -> None:
    check_package("trixie")


@contextlib.contextmanager
def machine_with_versions() -> Iterator[Machine]:
    """Has the package as /srv/old.deb, and as new.deb with another default configuration."""
    with copy_of(roots.bootable(roots.own_suite())) as root:
        shutil.copy(packages()[0], root / "srv/old.deb")
        tree = root / "srv/tree"
        output_of("dpkg-deb", "--raw-extract", packages()[0], tree)
        default = tree / "usr/share/grapevine/grapevine.toml"
        default.write_text(f"{default.read_text()}# A new setting.\n")
        output_of("dpkg-deb", "-Znone", "--build", tree, root / "srv/new.deb")
        with booted(root) as machine:
            yield machine


def dpkg_install(version: str) -> str:
    """A question makes it fail, because scripts have no input. The unit limits its starts."""
    return f"systemctl reset-failed; dpkg --force-unsafe-io --install /srv/{version}.deb"


def check_file_is_kept(machine: Machine, claim: str, install: str) -> None:
    before, pid = machine.run(CONFIG_STATE), machine.run(PID)
    said = machine.run(install)
    after = machine.run(CONFIG_STATE)
    check(after == before and machine.run(PID) not in (pid, "0"), claim, before, after, said)


def check_purge(machine: Machine) -> None:
    machine.run("dpkg --purge grapevine")
    left = machine.run(f"{LEFTOVERS} || true")
    check(not left, "a purge leaves nothing", left)


def test_an_upgrade_asks_nothing_and_keeps_the_configuration() -> None:
    changes = {"edited": EDIT, "unedited": "true", "deleted": f"rm {CONFIG}"}
    with machine_with_versions() as machine:
        for state, change in changes.items():
            machine.run(f"{dpkg_install('old')}; {change}")
            check_file_is_kept(machine, f"the file stays {state}", dpkg_install("new"))
            check_purge(machine)


def test_a_first_installation_keeps_an_existing_configuration() -> None:
    write = f"mkdir /etc/grapevine; echo 'name = \"mine\"' > {CONFIG}"
    with machine_with_versions() as machine:
        for kind, change in (("file", f"chown daemon:adm {CONFIG}"),
                             ("link", f"mv {CONFIG} /srv/mine; ln -s /srv/mine {CONFIG}")):
            machine.run(f"{write}; {change}")
            check_file_is_kept(machine, f"a {kind} is kept", dpkg_install("new"))
            check("mine" in machine.run("grapevine info"), "the daemon uses it")
            check_purge(machine)
        said = machine.run(f"{write}; chmod 600 {CONFIG}; {dpkg_install('new')}")
        check("chown grapevine" in said, "a file that the daemon cannot read is reported", said)
        machine.run(f"chown grapevine {CONFIG}")
        check_file_is_kept(machine, "after that cure the daemon starts", dpkg_install("new"))


def test_the_tarball() -> None:
    install, uninstall = "/srv/grapevine-*/install.sh", "/usr/local/share/grapevine/uninstall.sh"
    with copy_of(roots.bootable("trixie"), packages()[1]) as root:
        with booted(root) as machine:
            machine.run("cd /srv; tar -xf grapevine-*.tar.gz")
            machine.refuses("it needs root", f"runuser -u nobody {install}", "sudo")
            check_first_use(machine, install)
            check_upgrade(machine, install)
        with booted(root) as machine:
            check_removal(machine, install, uninstall, f"{uninstall} --purge")


def test_the_scripts_of_the_rpm() -> None:
    """On Debian, whose libraries rpm does not know."""
    if package.read_build(BUILD).architecture != "amd64":
        pytest.skip("there is an rpm only for amd64")
    rpm, _, _ = package.make_for_other_distributions(BUILD, package.OUTPUT)
    install = "rpm --upgrade --replacepkgs --nodeps /srv/*.rpm"
    with copy_of(roots.bootable("trixie", "rpm"), rpm) as root, booted(root) as machine:
        check_first_use(machine, install)
        identity, before = machine.run(IDENTITY), machine.run(PID)
        machine.run(install)
        check(machine.run(PID) not in (before, "0"), "an upgrade restarts the daemon")
        machine.run("rpm --erase grapevine; test ! -e /usr/bin/grapevine")
        machine.shows("a removal stops the daemon", PID, "0")
        machine.run(install)
        machine.shows("the state is kept", IDENTITY, identity)


def test_cmake_install_with_another_prefix() -> None:
    with copy_of(roots.bootable(roots.own_suite())) as root, booted(root) as machine:
        output_of("cmake", "--install", BUILD, "--prefix", "/opt/gv", DESTDIR=str(root))
        copy_libraries(BINARY, root)
        machine.run("ln -s /opt/gv/bin/grapevine /usr/local/bin")
        check_first_use(machine, "/opt/gv/share/grapevine/setup.sh")
        machine.run("""rm /usr/local/bin/grapevine /etc/grapevine/render.d/*
            /opt/gv/share/grapevine/uninstall.sh --purge""")
        machine.shows("nothing is left", LEFTOVERS, "")


def test_lintian_reports_no_error() -> None:
    tell(output_of("lintian", "--allow-root", "--fail-on", "error", packages()[0]))
