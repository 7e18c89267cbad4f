"""The first tutorial on three hosts with systemd, then deploys under load: `./dev test deploys`.

The tests share the hosts that the tutorial has set up, and each leaves the service running.
"""

import collections
import contextlib
import json
import re
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

import package
from harness.claims import check, tell
from harness.pages import Example, read_examples
from harness.waiting import eventually
from machines import Machines
from package import CHECKOUT
from templates import root_with_servers

pytestmark = pytest.mark.timeout(1800)

PAGE = "docs/tutorial/first-service.md"
HOSTS = ("alpha", "beta", "gamma")
DEPLOYS = 20
REQUESTS_PER_SECOND = 200
# Gunicorn's worker runs this at its exit. Its port stays open meanwhile, and nobody answers.
SLOW_STOP = "import atexit, time; atexit.register(time.sleep, {seconds})"
DROP_INS = "/etc/systemd/system/web.service.d"
# Calls that are newer than Linux 4.18. No group of the systemd of RHEL 8 has them.
NEWER_CALLS = ("pidfd_send_signal io_uring_setup io_uring_enter io_uring_register pidfd_open "
               "clone3 close_range openat2 pidfd_getfd faccessat2 process_madvise epoll_pwait2 "
               "futex_waitv")
# As many classical daemons do, it writes its PIDFile after the first process has ended. It waits
# for /run/late.go, so that the test decides how late that is.
LATE_FORKER = """import os, socket, time
if os.fork():
    os._exit(0)
os.setsid()
while not os.path.exists("/run/late.go"):
    time.sleep(0.02)
server = socket.create_server(("", 8084))
print(os.getpid(), file=open("/run/late.pid", "w"), flush=True)
while True:
    server.accept()[0].close()
"""


class Site(Machines):
    """The hosts of the tutorial, and a reader who follows it."""

    def __init__(self, resources: contextlib.ExitStack, deb: Path) -> None:
        super().__init__(resources)
        self.examples = read_examples(PAGE, (CHECKOUT / PAGE).read_text())
        self.version = 2  # At the end of the tutorial.
        self._invitation = ""
        for name in HOSTS:
            machine = self.add(name, root_with_servers())
            shutil.copy(deb, machine.root / "root")
            machine.run("apt-get install -y systemd-resolved iproute2 && "
                        "systemctl start dbus systemd-resolved")

    def _paste(self, example: Example) -> str:
        """On the hosts that the last sentence before it names. Returns the last one's output."""
        sentence = re.split(r"\.\s", example.said)[-1]
        names = HOSTS if "every host" in sentence else re.findall("|".join(HOSTS), sentence)
        for name in names:
            script = re.sub(r"gv2\.\w+\.\.\.", self._invitation, example.text)
            shown = self.machines[name].run(f"cd\n{script}")
        if invitation := re.search(r"gv2\.[\w-]+", shown):
            self._invitation = invitation[0]
        return shown

    def follow_tutorial(self) -> None:
        for example, following in zip(self.examples, [*self.examples[1:], None]):
            if example.kind != "sh":
                continue
            said = " ".join(example.said.split())
            if "Cut the power of beta" in said:
                # First the cable, or the kernel would tell the others that the ports are closed.
                self.places["beta"].ip("link", "set", "lan", "down")
                self.machines["beta"].kill()
            if "Switch beta on again" in said:
                self.places["beta"].ip("link", "set", "lan", "up")
                self.boot("beta")
            expected = following.text if following and following.kind == "output" else ""
            gamma = self.machines["gamma"]
            # The reader looks again only where the page says that it takes time.
            if re.search("A moment later|Within a few seconds", said):
                eventually(lambda: ends_with(gamma.attempt(example.text).stdout, expected),
                           lambda: f"{example.place}: {gamma.attempt(example.text).stdout}"
                           + gamma.journal())
            shown = self._paste(example)
            check(ends_with(shown, expected), f"{example.place}: {example.section}",
                  shown, gamma.attempt("journalctl -n 40").stdout)

    def deploy(self, stop_seconds: int = 0) -> None:
        """The tutorial's script, for the next version, which will need so long to stop."""
        script, = (example.text for example in self.examples if "restart web" in example.text)
        assert "sleep" not in script
        script = script.replace("version 1/version 2",
                                f"version {self.version}/version {self.version + 1}")
        self.version += 1
        for name in ("alpha", "beta"):
            program = self.machines[name].root / "srv/web.py"
            lines = [line for line in program.read_text().splitlines() if "atexit" not in line]
            program.write_text("\n".join([*lines, SLOW_STOP.format(seconds=stop_seconds), ""]))
            self.machines[name].run(script)


def ends_with(shown: str, expected: str) -> bool:
    """Whether the last lines are the expected ones, in any order."""
    lines = expected.splitlines()
    return not lines or sorted(shown.splitlines()[-len(lines):]) == sorted(lines)


@pytest.fixture(scope="module")
def site(resources: contextlib.ExitStack, deb: Path) -> Site:
    made = Site(resources, deb)
    made.follow_tutorial()
    made.machines["gamma"].run("apt-get install -y bind9-dnsutils")
    return made


@contextlib.contextmanager
def load(site: Site) -> Iterator[collections.Counter[str]]:
    """Requests to the proxy on gamma. The outcomes are counted when the `with` has ended."""
    outcomes: collections.Counter[str] = collections.Counter()
    with subprocess.Popen([*site.places["gamma"].enter, sys.executable,
                           Path(__file__).with_name("load.py"), str(REQUESTS_PER_SECOND)],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        assert client.stdout
        client.stdout.readline()
        yield outcomes
        outcomes.update(json.loads(client.communicate()[0]))


def failures(outcomes: collections.Counter[str]) -> dict[str, int]:
    return {outcome: count for outcome, count in outcomes.items()
            if not outcome.startswith("version ")}


@contextlib.contextmanager
def unit_changed(site: Site, setting: str) -> Iterator[None]:
    servers = [site.machines[name] for name in ("alpha", "beta")]
    for server in servers:
        server.run(f"""mkdir -p {DROP_INS}; printf '[Service]\n{setting}\n' > {DROP_INS}/test.conf
            systemctl daemon-reload""")
    yield
    for server in servers:
        server.run(f"rm {DROP_INS}/test.conf; systemctl daemon-reload")


def check_deploys(site: Site, proxy: str) -> None:
    """Every fourth version needs 3 s to stop."""
    gamma = site.machines["gamma"]
    # The daemon remembers the tutorial's DNS question, and each stop would wait a fixed time for
    # that client. This delay would hide a renderer that confirms too early.
    gamma.run("systemctl stop grapevine-render; systemctl restart grapevine grapevine-render")
    gamma.shows("the renderer has a settled view",
                "journalctl _PID=$(systemctl show --value -p MainPID grapevine-render) | "
                "grep -c 'view has settled'", "1")
    gamma.shows("the renderer is the only reader",
                "grapevine service readers web | awk 'NR > 1 {print $2}'", "renderer")
    first, seconds = site.version, []
    with load(site) as outcomes:
        for number in range(DEPLOYS):
            begun = time.monotonic()
            site.deploy(stop_seconds=3 if number % 4 == 0 else 0)
            seconds.append(time.monotonic() - begun)
    tell(f"{outcomes.total()} requests in {sum(seconds):.0f} s; a deploy of both hosts takes "
         f"{statistics.median(seconds):.1f} s in the median, and at most {max(seconds):.1f} s")
    check(not failures(outcomes), f"no request fails in {DEPLOYS} deploys behind {proxy}",
          failures(outcomes), gamma.run("journalctl -n 50"))
    check(outcomes.total() >= 0.99 * REQUESTS_PER_SECOND * sum(seconds), "the load has its rate")
    silent = {f"version {version} on {name}" for version in range(first, site.version)
              for name in ("alpha", "beta")} - set(outcomes)
    check(not silent, "each version has answered on each host", silent)


def check_requests_fail_without_the_drain(site: Site, proxy: str) -> None:
    site.deploy(stop_seconds=3)
    with unit_changed(site, "ExecStop="), load(site) as outcomes:
        site.deploy()
    check(failures(outcomes), f"without ExecStop, requests fail behind {proxy}", outcomes)
    tell(f"{failures(outcomes)} of {outcomes.total()}")


def test_the_tutorial(site: Site) -> None:
    """The fixture follows it, and checks each output."""


def test_a_drop_in_for_a_unit_with_its_own_user(site: Site) -> None:
    alpha, gamma = site.machines["alpha"], site.machines["gamma"]
    alpha.run("""cd /etc/systemd/system; mkdir shop.service.d
        printf '%s\n' [Service] User=nobody ProtectSystem=strict NoNewPrivileges=yes \
            'ExecStart=gunicorn --worker-tmp-dir /dev/shm --chdir /srv --bind :8081 web:app' \
            > shop.service
        grapevine service unit shop --port 8081 --http / > shop.service.d/grapevine.conf
        systemctl daemon-reload; systemctl start shop""")
    listed = "dig @127.0.0.1 -p 8600 +short shop.service.grapevine.internal SRV"
    gamma.shows("it is listed", listed, "1 1 8081 alpha.node.grapevine.internal.")
    alpha.shows("it runs as its own user",
                "stat -c %U /proc/$(systemctl show --value -p MainPID shop)", "nobody")
    alpha.run("systemctl stop shop")
    check(not gamma.run(listed), "it is not listed when its stop returns")
    alpha.shows("the stop has succeeded", "systemctl show --value -p Result shop", "success")


def test_a_drop_in_for_a_unit_that_forks_and_has_its_own_stop(site: Site) -> None:
    beta = site.machines["beta"]
    beta.run("""apt install -y nginx procps; cd /etc/systemd/system; mkdir nginx.service.d
        for twice in 1 2; do
            grapevine service unit ng --port 80 --tcp --unit nginx > nginx.service.d/grapevine.conf
            systemctl daemon-reload
        done
        systemctl restart nginx; grapevine service wait ng; systemctl stop nginx""")
    beta.shows("the drain has its time", "systemctl show --value -p TimeoutStopUSec nginx", "1min")
    beta.shows("and comes first", "grapevine history ng | sed -n /crashed/p", "")
    main_pid = "systemctl show --value -p MainPID nginx"
    old = beta.run(f"systemctl start nginx; {main_pid}").strip()
    beta.run("/etc/init.d/nginx upgrade")
    beta.shows("nginx has another main process", f"{main_pid} | sed -n /^{old}$/p", "")
    beta.run("grapevine service wait ng")

    beta.shows("a shutdown stops the daemon later", "systemctl is-active grapevine-started.target",
               "active")
    beta.run("""mkdir -p /run/systemd/system/grapevine.service.d; cd $_
        printf '[Service]\nExecStartPre=sleep 600\n' > slow.conf; systemctl daemon-reload
        systemctl stop grapevine; systemctl --no-block start grapevine; systemctl restart nginx""")
    beta.shows("a start does not wait for the daemon's",
               "systemctl show --value -p NRestarts,SubState grapevine", "0 start-pre")
    beta.run("""rm /run/systemd/system/grapevine.service.d/slow.conf; systemctl daemon-reload
        systemctl restart grapevine; grapevine service wait ng; systemctl disable --now nginx""")


def test_a_drop_in_for_a_unit_that_writes_its_pid_file_late(site: Site) -> None:
    alpha, gamma = site.machines["alpha"], site.machines["gamma"]
    (alpha.root / "srv/late.py").write_text(LATE_FORKER)
    alpha.run("""cd /etc/systemd/system; mkdir late.service.d
        printf '%s\n' [Service] Type=forking PIDFile=/run/late.pid \
            'ExecStart=python3 /srv/late.py' > late.service
        grapevine service unit late --port 8084 --tcp > late.service.d/grapevine.conf
        systemctl daemon-reload""")
    listed = "dig @127.0.0.1 -p 8600 +short late.service.grapevine.internal SRV"
    for end in ("systemctl stop late", "systemctl kill -s KILL --kill-whom=main late"):
        alpha.run("rm -f /run/late.go; systemctl --no-block start late")
        alpha.shows("ExecStartPost has ended before there is a PIDFile",
                    "systemctl show --value -p SubState,ControlPID late", "0 start-post")
        alpha.run("touch /run/late.go")
        gamma.shows("it is listed", listed, "1 1 8084 alpha.node.grapevine.internal.")
        alpha.shows("the unit runs", "systemctl is-active late", "active")
        alpha.shows("the daemon watches the main process", 'grapevine service results late --json |'
                    ' grep -q "\\"$(cat /run/late.pid)\\"" && echo yes', "yes")
        alpha.shows("nothing has crashed", "grapevine history late | sed -n /crashed/p", "")
        alpha.run(end)
        gamma.shows(f"it is not listed after `{end}`", listed, "")
    alpha.run("systemctl start late; grapevine service wait late; systemctl stop late")


def test_a_unit_that_was_printed_again_with_another_port(site: Site) -> None:
    alpha, gamma = site.machines["alpha"], site.machines["gamma"]
    write = ("grapevine service unit moved --port {0} --http / -- gunicorn --chdir /srv web:app "
             "--bind :{0} > /etc/systemd/system/moved.service; systemctl daemon-reload").format
    listed = "dig @127.0.0.1 -p 8600 +short moved.service.grapevine.internal SRV | cut -d' ' -f3"
    alpha.run(f"{write(8085)}; systemctl start moved")
    gamma.shows("the old port is listed", listed, "8085")
    alpha.run(f"{write(8086)}; systemctl stop moved")
    check(not gamma.run(listed), "it is not listed when its stop returns")
    left = alpha.run("grapevine service list --here")
    check("moved" not in left, "the stop has removed the old instance", left)
    alpha.run("systemctl start moved")
    gamma.shows("the new port is listed", listed, "8086")
    alpha.run(f"{write(8087)}; systemctl restart moved")
    gamma.shows("a restart changes the port too", listed, "8087")
    alpha.shows("no stop was a crash", "grapevine history moved | sed -n /crashed/p", "")
    alpha.run("systemctl stop moved")


def test_the_units_work_where_systemd_knows_no_newer_system_call(site: Site) -> None:
    """A call that is taken out of a unit's list gets the answer of one that was never in it."""
    alpha = site.machines["alpha"]
    units = [file.name for file in package.HERE.glob("*.service")
             if "SystemCallFilter=" in file.read_text()]
    check(units == ["grapevine.service"], "only the daemon's unit has a list of calls", units)
    drop_in, job = "/run/systemd/system/grapevine.service.d", "/etc/grapevine/services.d/job.toml"
    # bash asks faccessat2 whether a file is readable.
    alpha.run(f"""mkdir -p {drop_in}
        printf '[Service]\nSystemCallFilter=~{NEWER_CALLS}\n' > {drop_in}/old.conf
        printf '%s\n' 'name = "job"' '[[checks]]' 'type = "script"' \
            'command = ["/bin/bash", "-c", "test -r /etc/passwd || exit 2"]' > {job}
        systemctl daemon-reload; systemctl reset-failed; systemctl restart grapevine
        systemctl reload grapevine; systemctl restart web""")
    alpha.shows("the checks of a script and of a process pass",
                "grapevine service list --here | grep -cE '^(job|web) .*passing'", "2")
    alpha.run(f"""rm {drop_in}/old.conf {job}; systemctl daemon-reload; systemctl restart grapevine
        grapevine service wait web --count 2 --readers""")


def test_a_reload_fails_for_a_bad_service_file(site: Site) -> None:
    alpha, file = site.machines["alpha"], "/etc/grapevine/services.d/db.toml"
    alpha.run(f"""printf 'name = "db"\nport = 5432\n' > {file}; systemctl reload grapevine""")
    site.machines["gamma"].run("grapevine service wait db")
    alpha.refuses("the reload fails", f"sed -i s/port/prot/ {file}; systemctl reload grapevine",
                  "failed")
    alpha.shows("the journal names the file",
                "journalctl -u grapevine | grep -q 'db.toml.*prot' && echo yes", "yes")
    alpha.shows("the daemon runs on", "systemctl is-active grapevine", "active")
    alpha.run(f"rm {file}; systemctl reload grapevine")


def test_programs_start_and_are_listed_whatever_their_daemon_does(site: Site) -> None:
    """`web` is restarted during each fault, and `wrapped` too. `steady` runs through all."""
    alpha, gamma = site.machines["alpha"], site.machines["gamma"]
    config, state = "/etc/grapevine/grapevine.toml", "/var/lib/grapevine"
    server = "gunicorn --chdir /srv web:app --bind"
    alpha.run(f"""systemctl stop grapevine; cp -a {state} /srv/backup; systemctl start grapevine
        cd /etc/systemd/system
        grapevine service unit steady --port 8082 --http / -- {server} :8082 > steady.service
        systemctl daemon-reload; systemctl start steady
        systemd-run -u wrapped -p KillMode=mixed \
            grapevine service run wrapped --port 8083 --http / -- {server} :8083""")
    start = "systemctl reset-failed; systemctl restart grapevine"
    # Masked, because the start of a program would start the daemon too.
    stop = "systemctl mask --now grapevine"
    unmask = f"systemctl unmask grapevine; {start}"
    # The operator's key is on alpha, which cannot be the sponsor of its own return.
    invitation = alpha.run("grapevine invite --sponsor gamma 2>/dev/null")
    faults = {
        "stopped": (stop, unmask),
        "broken": (f"echo typo >> {config}; systemctl restart grapevine || true",
                   f"sed -i /^typo/d {config}; {start}"),
        "hung": ("systemctl kill -s STOP grapevine", "systemctl kill -s CONT grapevine"),
        "restored": (f"{stop}; rm -r {state}; cp -a /srv/backup {state}", unmask),
        "without its state": (f"systemctl stop grapevine; rm -r {state}; {start}",
                              f"grapevine join {invitation}"),
    }
    pids = "systemctl show --value -p MainPID steady web wrapped"
    steady = alpha.run(pids).split()[0]
    for fault, (begin, repair) in faults.items():
        with load(site) as outcomes:
            alpha.run(f"{begin}; systemctl reset-failed; systemctl restart web wrapped")
            gamma.shows(f"the programs answer beside a daemon that is {fault}",
                        "curl -s 192.0.2.1:808{0,2,3} | grep -c alpha", "3")
            running = alpha.run(pids).split()
            alpha.run(repair)
            begun = time.monotonic()
            alpha.shows("the daemon watches the new process",
                        f"grapevine service results web --json | grep -c '\"{running[1]}\"' | "
                        "sed s/^[1-9].*/yes/", "yes")
            alpha.shows("all pass", "grapevine service list --here | "
                        "grep -cE '^(steady|web|wrapped) .*passing'", "3")
            gamma.run("""grapevine service wait steady; grapevine service wait wrapped
                grapevine service wait web --count 2""")
            tell(f"{fault}: listed {time.monotonic() - begun:.1f} s after the repair")
        check(alpha.run(pids).split() == [steady, *running[1:]], "no program was killed")
        # Nobody can drain that restart, and nginx does not repeat a POST that it has sent.
        tell(f"failed: {failures(outcomes)} of {outcomes.total()}")
        check(all("POST" in each for each in failures(outcomes)), "no GET fails", outcomes)
    alpha.run("systemctl stop steady wrapped")


def test_deploys_behind_nginx(site: Site) -> None:
    gamma = site.machines["gamma"]
    gamma.run(": > /var/log/nginx/error.log")
    check_deploys(site, "nginx")
    errors = gamma.run("sed -n /upstream/p /var/log/nginx/error.log")
    check(not errors, "nginx has repeated no request", errors)
    check_requests_fail_without_the_drain(site, "nginx")


def test_a_program_that_systemd_kills_returns_to_the_lists(site: Site) -> None:
    site.deploy(stop_seconds=3600)
    # Long enough for ExecStop on a busy machine, and below the 30 s after which Gunicorn kills.
    with unit_changed(site, "TimeoutStopSec=15"), load(site) as outcomes:
        site.deploy()
    for name in ("alpha", "beta"):
        site.machines[name].shows(f"systemd has killed the program on {name}",
                                  "journalctl -u web | grep -c 'stop-sigterm.* timed out'", "1")
    check(not failures(outcomes), "no request fails", failures(outcomes))
    site.machines["gamma"].shows(
        "both hosts answer again", "curl -s localhost localhost | sort",
        f"version {site.version} on alpha version {site.version} on beta")


def test_deploys_behind_haproxy(site: Site) -> None:
    gamma = site.machines["gamma"]
    gamma.run("""systemctl disable --now grapevine-render nginx
        apt install -y haproxy socat procps  # The reload of its unit needs kill.
        rm /etc/grapevine/render.d/*
        cp /usr/share/doc/grapevine/examples/haproxy/* /etc/grapevine/render.d
        # Under the same name, or drains would wait five minutes for the template that is gone.
        sed -i s/template.haproxy/template.nginx/ /etc/grapevine/render.d/*.toml
        sed -i s,/etc/nginx/conf.d,/etc/haproxy, /etc/systemd/system/grapevine-render.service.d/*
        systemctl daemon-reload; systemctl start grapevine-render""")
    gamma.shows("HAProxy serves both hosts", "curl -s localhost localhost | sort | cut -d' ' -f4",
                "alpha beta")
    ask = "echo 'show {}' | socat - /run/haproxy/admin.sock".format
    worker = gamma.run(f"{ask('info')} | grep ^Pid:")
    weights = f"{ask('stat')} | grep '^web,s.*,no check,' | cut -d, -f19 | sort -n"
    gamma.run("grapevine service register web --address 192.0.2.1 --port 8080 --weight 1000")
    gamma.shows("large weights are scaled down", weights, "1 1 256")
    gamma.run("grapevine service deregister web")
    gamma.shows("two servers remain", weights, "1 1")
    check_deploys(site, "HAProxy")
    gamma.shows("HAProxy was not reloaded", f"{ask('info')} | grep ^Pid:", worker)
    gamma.shows("and has repeated no request",  # The columns wretr and wredis.
                f"{ask('stat')} | grep ^web,BACKEND | cut -d, -f16,17", "0,0")
    check_requests_fail_without_the_drain(site, "HAProxy")


def test_a_stop_waits_for_a_renderer_whose_daemon_has_just_restarted(site: Site) -> None:
    """The renderer then writes nothing for some seconds, until its view has settled."""
    alpha, gamma = site.machines["alpha"], site.machines["gamma"]
    for _ in range(3):  # The stop races with the renderer's reconnection.
        gamma.run("systemctl restart grapevine")
        gamma.shows("the renderer is a reader again",
                    "grapevine service readers web | grep -c renderer", "1")
        said = alpha.run("grapevine service stop web")
        check(re.search(r"renderer .* confirmed", said), "the renderer has confirmed", said)
        alpha.run("systemctl restart web; grapevine service wait web --count 2 --readers")


def test_the_lines_for_systemd_resolved_keep_the_other_names(site: Site) -> None:
    gamma = site.machines["gamma"]
    gamma.run("""apt install -y systemd-resolved dnsmasq-base iproute2
        systemctl start dbus systemd-resolved
        systemd-run --unit upstream dnsmasq -k --no-resolv --bind-interfaces \
            --listen-address=192.0.2.3 --address=/example.org/192.0.2.99
        useradd -G grapevine reader""")

    def both_resolve(where: str) -> None:
        for name, addresses in (("web.service.grapevine.internal", "192.0.2.1 192.0.2.2"),
                                ("www.example.org", "192.0.2.99")):
            gamma.shows(f"{name} resolves {where}",
                        f"resolvectl flush-caches; dig @127.0.0.53 +short {name} | sort", addresses)

    def follow_the_lines(file: str) -> None:
        """As a member of the group prints them."""
        lines = gamma.run("setpriv --reuid reader --regid reader --init-groups "
                          "env HOME=/home/reader grapevine dns setup systemd-resolved")
        check(lines.startswith(f"# systemd-resolved: {file}\n"), f"they are for {file}", lines)
        first, then = ("".join(re.findall(rf"^# {word}: (.*)", lines, re.M))
                       for word in ("First", "Then"))
        gamma.run(f"{first}\ncat > {file} <<'END'\n{lines}\nEND\n{then}")

    gamma.run("resolvectl dns lan 192.0.2.3; chmod o-x /bin/ip")
    follow_the_lines("/etc/systemd/resolved.conf.d/grapevine.conf")
    both_resolve("with a server on an interface, and without the program ip")
    gamma.run("chmod o+x /bin/ip")

    gamma.run("""resolvectl revert lan; echo DNS=192.0.2.3 >> /etc/systemd/resolved.conf
        systemctl restart systemd-resolved""")
    follow_the_lines("/etc/systemd/system/grapevine-dns.service")
    both_resolve("with a global server")
    gamma.run("systemctl reset-failed; systemctl restart systemd-resolved")
    both_resolve("after a restart of the resolver")
    gamma.run("systemctl stop grapevine")
    gamma.shows("other names resolve without the daemon",
                "dig @127.0.0.53 +short mail.example.org", "192.0.2.99")
    gamma.run("systemctl start grapevine")
    both_resolve("after a stop of the daemon")

    gamma.run("""systemctl disable --now grapevine-dns; systemctl reset-failed
        sed -i s/^DNS=/FallbackDNS=/ /etc/systemd/resolved.conf
        systemctl restart systemd-resolved""")
    gamma.refuses("fallback servers are not displaced", "grapevine dns setup", "fallback servers")
    gamma.run("systemctl disable --now systemd-resolved; systemctl stop upstream")
    gamma.shows("a resolver that was stopped does not count",
                "grapevine dns setup 2>&1 | grep -c 'none of these resolvers'", "1")
