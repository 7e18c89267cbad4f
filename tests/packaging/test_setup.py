"""The README's short way on three booted hosts with different resolvers: `./dev test setup`.

alpha has systemd-resolved, and beta has unbound. gamma has no resolver, and gets dnsmasq by
following the advice of the command. The tests share these hosts. Those of the page about the first
host share a second set, because they destroy alpha.
"""

import contextlib
import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.claims import check, tell
from harness.pages import read_examples
from harness.processes import Processes
from harness.waiting import eventually
from machines import BOOT_ID, Machine, Machines
from package import CHECKOUT
from templates import fetched, fetched_jar, root_with_servers

pytestmark = pytest.mark.timeout(1800)

NAME_SERVER = "192.0.2.1"
ORDINARY = "getent ahosts example.com | head -c 11"
ITS_ADDRESS = "203.0.113.7"
PREPARATIONS = {
    "alpha": f"""apt-get install -y systemd-resolved iproute2
        echo DNS={NAME_SERVER} >> /etc/systemd/resolved.conf
        ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
        systemctl restart dbus systemd-resolved""",
    "beta": f"""apt-get install -y unbound
        echo 'server: domain-insecure: "." forward-zone: name: "." forward-addr: {NAME_SERVER}' \\
            > /etc/unbound/unbound.conf.d/own.conf
        rm /etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf
        echo nameserver 127.0.0.1 > /etc/resolv.conf; systemctl restart unbound""",
    "gamma": f"echo nameserver {NAME_SERVER} > /etc/resolv.conf",
}
STATE = """cat /etc/resolv.conf; find /etc -iname '*grapevine*' | sort
    grapevine info --json | grep dns_"""
WEB = "web.service.grapevine.internal"
WEB_ADDRESS = "192.0.2.3"
FETCH = f"curl -s http://{WEB}:8080/"
ASK_DAEMON = f"dig @127.0.0.1 -p 8600 +short +tries=1 {WEB}"
OUR_FILES = r"grapevine\.conf|grapevine-?dns|grapevine-names"
DROP_IN = "/etc/systemd/resolved.conf.d/grapevine.conf"
INSTALL = "dpkg --force-unsafe-io --install ~/grapevine_*.deb"
LOOKUPS = "tests/packaging/lookups.py"
FIRST_HOST = "docs/guide/first-host.md"
# Java, Hazelcast, C and Python. gethostbyname and getaddrinfo can differ in their order.
OWN_ADDRESSES = """java -XX:TieredStopAtLevel=1 -cp /srv/hazelcast.jar:/srv OwnAddress
    hostname -i | tr ' ' '\\n' | grep -v : | head -n 1
    getent ahostsv4 $(hostname) | awk 'NR == 1 { print $1 }'
    python3 -c 'import socket as s; print(s.gethostbyname(s.gethostname()))
print(s.getaddrinfo(s.gethostname(), 0, s.AF_INET)[0][4][0])'"""
LINK_LOCAL = "169.254.86.53"
DOCUMENTATION = "203.0.113.253"
OUR_ADDRESSES = "ip -o -4 address | awk '/grapevine/ { print $2, $4 }'"
UNIT = "cat /etc/systemd/system/grapevine-dns.service; systemctl show -p InvocationID grapevine-dns"
ADVERTISED = "grapevine overlay show prod --json | jq -r '.advertise[]'"


def follow_advice(machine: Machine, command: str, reason: str, state: str = STATE) -> None:
    before = machine.run(state)
    done = machine.attempt(command)
    check(done.returncode != 0 and reason in done.stdout, f"it says: {reason}", done.stdout)
    check(machine.run(state) == before, "and changes nothing")
    advice, = re.findall(r"cure: .*?run: (.*)", done.stdout)
    machine.run(advice)


class Site(Machines):
    def __init__(self, resources: contextlib.ExitStack, deb: Path) -> None:
        super().__init__(resources)
        self.deb = deb
        self.join = ""  # The line that `init` has printed.
        self.typed = 0
        resources.enter_context(Processes()).launch(
            "router", *self.network.attach().enter, "dnsmasq", "--keep-in-foreground",
            "--conf-file=/dev/null", "--pid-file=", "--no-resolv", "--local=/#/",
            f"--address=/example.com/{ITS_ADDRESS}")
        for name, preparation in PREPARATIONS.items():
            self.prepare(name, f"apt-get install -y curl gunicorn bind9-dnsutils\n{preparation}")
        self.follow_readme()

    def prepare(self, name: str, preparation: str) -> Machine:
        machine = self.add(name, root_with_servers("jq", "openssh-server", "default-jdk-headless"))
        shutil.copy(CHECKOUT / LOOKUPS, machine.root / "srv")
        shutil.copy(self.deb, machine.root / "root")
        (machine.root / "etc/dpkg/dpkg.cfg.d/no-sync").write_text("force-unsafe-io\n")
        machine.run(preparation)
        machine.shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)
        return machine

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
            follow_advice(machine, command, "this host runs no resolver")
            self.typed += 1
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


@pytest.fixture(scope="module")
def site(resources: contextlib.ExitStack, deb: Path) -> Site:
    return Site(resources, deb)


def check_all_works(hosts: Site) -> None:
    for name, machine in hosts.machines.items():
        machine.shows(f"{name} sees all",
                      "grapevine members --status alive | grep -c ' alive '", "3")
        machine.shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)
        machine.shows(f"{name} reaches the service by name", FETCH, "hello")


def test_the_short_way_takes_at_most_ten_commands(site: Site) -> None:
    check(site.typed <= 10, f"it takes {site.typed} commands")
    check_all_works(site)


def test_both_commands_can_be_repeated(site: Site) -> None:
    for name, unit, command in (("alpha", "grapevine-dns", "grapevine init prod --dns"),
                                ("beta", "unbound", site.join),
                                ("gamma", "dnsmasq", site.join)):
        machine = site.machines[name]
        look = f"{STATE}; systemctl show -p InvocationID {unit} grapevine"
        before = machine.run(look)
        machine.run(command)
        check(machine.run(look) == before, f"nothing has changed or restarted on {name}")
    check_all_works(site)


def test_it_all_works_after_a_reboot(site: Site) -> None:
    seen = f"cat /proc/$(systemctl show --value -p MainPID grapevine)/root{BOOT_ID}"
    for name in PREPARATIONS:
        before = site.machines[name].run(seen)
        site.reboot(name)
        after = site.machines[name].run(seen)
        check(before != after == site.machines[name].run(f"cat {BOOT_ID}"),
              f"the daemon of {name} sees a new boot", before, after)
        site.machines[name].shows("the other commands of its unit run too",
                                  "systemctl is-active grapevine-started.target", "active")
    check_all_works(site)


@pytest.fixture(scope="module")
def site_with_java(site: Site) -> Site:
    """alpha has Hazelcast, and its own name is not in /etc/hosts, as on many hosts of clouds."""
    alpha = site.machines["alpha"]
    shutil.copy(fetched_jar("com.hazelcast", "hazelcast", "5.5.0"),
                alpha.root / "srv/hazelcast.jar")
    shutil.copy(CHECKOUT / "tests/packaging/OwnAddress.java", alpha.root / "srv")
    alpha.run("apt-get install -y --no-install-recommends default-jdk-headless jq")
    alpha.run("""cd /srv; javac -proc:none -cp hazelcast.jar OwnAddress.java
        echo 127.0.0.1 localhost > /etc/hosts""")
    return site


def check_own_addresses(site: Site, when: str, hazelcast: str = "") -> None:
    """Programs choose once, so the first result counts."""
    own = site.places["alpha"].address
    chosen = site.machines["alpha"].run(f"{OWN_ADDRESSES}; {ADVERTISED} | cut -d : -f 1").split()
    check(chosen == [own, hazelcast or own, own, own, own, own, own],
          f"Java, Hazelcast, C, Python and the daemon choose as expected {when}", chosen)


def check_setup(site: Site, address: str, when: str) -> None:
    alpha = site.machines["alpha"]
    alpha.shows(f"names resolve {when}", FETCH, "hello")
    alpha.shows(f"the bridge has {address}", OUR_ADDRESSES, f"br-grapevinedns {address}/32")
    check_own_addresses(site, when, DOCUMENTATION if address == DOCUMENTATION else "")


def follow_warning(machine: Machine, reason: str) -> str:
    """Returns what the advised command prints."""
    before = machine.run(UNIT)
    said = machine.run("grapevine dns enable")
    check(reason in said, f"it warns: {reason}", said)
    check(machine.run(UNIT) == before, "and neither changes nor restarts the unit")
    advice, = re.findall(r"warning: .*run: (.*)", said)
    return machine.run(advice)


def test_the_name_and_the_address_of_the_host_stay_its_own(site_with_java: Site) -> None:
    site = site_with_java
    site.machines["alpha"].run("grapevine dns disable")
    check_own_addresses(site, "before --dns")
    said = site.machines["alpha"].run("grapevine init prod --dns")
    check("Hazelcast" not in said and "Consul" not in said, "it warns of no program", said)
    check_setup(site, LINK_LOCAL, "after --dns")
    site.reboot("alpha")
    check_setup(site, LINK_LOCAL, "after a reboot")
    site.machines["alpha"].shows("an interface that comes later is listed before ours",
                                 """ip link add late up type veth
        ip address add 198.51.100.9/32 dev late; hostname -I | grep -o '[0-9.]* *$'
        ip link delete late""", LINK_LOCAL)


def test_the_address_stays_last_when_the_network_is_set_up_again(site_with_java: Site) -> None:
    site, alpha = site_with_java, site_with_java.machines["alpha"]
    # The route of the test shows when systemd-networkd has removed those that it does not know.
    networkd = """mkdir -p /run/systemd/network; cd /run/systemd/network
        ip link add managed up type veth peer managed0; ip link set managed0 up
        printf '[Match]\\nName=managed\\n[Network]\\nLinkLocalAddressing=no\\n' > managed.network
        for verb in start restart; do
            systemctl $verb systemd-networkd
            until networkctl list managed | grep -q ' configured'; do sleep 0.2; done
            ip route add 198.51.100.0/24 dev managed; echo '#' >> managed.network; networkctl reload
            while ip route | grep -q managed; do sleep 0.2; done
        done; ip link delete managed"""
    for when, event in (
            ("after a reload and a restart of systemd-networkd", networkd),
            ("after two restarts of systemd-resolved", """systemctl reset-failed
                systemctl restart systemd-resolved; systemctl restart systemd-resolved"""),
            ("after the bridge was down",
             "ip link set br-grapevinedns down; ip link set br-grapevinedns up")):
        alpha.run(event)
        check_setup(site, LINK_LOCAL, when)
        alpha.run(f"""python3 -c 'import socket as s; server = s.create_server(("{LINK_LOCAL}", 0))
s.create_connection(server.getsockname(), 10); server.accept()'""")
    alpha.run("systemctl stop systemd-networkd.socket systemd-networkd")


def test_a_host_with_consul_gets_the_address_that_consul_skips(site_with_java: Site) -> None:
    site, alpha = site_with_java, site_with_java.machines["alpha"]
    start = ("timeout 20 consul agent -data-dir /tmp/consul -dns-port -1 "
             "-hcl disable_update_check=true")
    shutil.copy(fetched("consul", "consul") / "bin/consul", alpha.root / "usr/local/bin")
    alpha.refuses("a Consul that comes later needs bind_addr", start, "Multiple private IPv4")
    said = follow_warning(alpha, "does not start without bind_addr")
    check("Hazelcast" in said and "/usr/local/bin/consul" in said, "it names the risk", said)
    check_setup(site, DOCUMENTATION, "with Consul")
    alpha.shows("Consul finds one private address",
                f"{start} | grep -m 1 -o 'Cluster Addr: [0-9.]*'",
                f"Cluster Addr: {site.places['alpha'].address}")
    alpha.run("mv /usr/local/bin/consul /srv")
    for sign in ("/usr/bin/consul", "/etc/systemd/system/consul.service", "/etc/consul.d"):
        alpha.shows(f"{sign} counts as Consul too", f"""install /dev/null {sign}
            grapevine dns setup 2>&1 > /dev/null | grep -c {sign} || true; rm {sign}""", "1")
    changed = "grapevine dns enable --json 2> /dev/null | jq .is_changed"
    check(alpha.run(changed) == "false", "a cookbook sees no change")
    check(alpha.run(f"systemctl reset-failed; systemctl stop grapevine-dns; {changed}") == "true",
          "a fault is repaired")
    alpha.shows("with the same address", OUR_ADDRESSES, f"br-grapevinedns {DOCUMENTATION}/32")
    said = follow_warning(alpha, "Hazelcast")
    check("Hazelcast" not in said, "the warning is gone", said)
    check_setup(site, LINK_LOCAL, "after it has moved back")


def test_dns_can_be_undone(site: Site) -> None:
    for name, machine in site.machines.items():
        machine.run("grapevine dns disable && grapevine dns disable")
        left = machine.run(f"{STATE}; ls /sys/class/net; cat /proc/net/fib_trie")
        check(not re.search(f"{OUR_FILES}|dns_address|{LINK_LOCAL}|{DOCUMENTATION}", left),
              "nothing is left", left)
        check(machine.attempt(FETCH).returncode != 0, f"{name} finds no service")
        machine.shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)
        machine.run("grapevine dns enable")
    check_all_works(site)


def test_a_setup_that_does_not_work_is_undone(site: Site) -> None:
    gamma = site.machines["gamma"]
    gamma.run("grapevine dns disable")
    # The first does not read our file. The second loses its servers at its next start.
    for fault, repair, name in (
            ("sed -i 's/^CONFIG_DIR/#&/' /etc/default/dnsmasq",
             "sed -i 's/^#CONFIG_DIR/CONFIG_DIR/' /etc/default/dnsmasq", "gamma.node"),
            ("echo address=/example.com/ > /etc/dnsmasq.d/own", "rm /etc/dnsmasq.d/own",
             "example.com")):
        gamma.run(fault)
        before = gamma.run(STATE)
        gamma.refuses(f"the test of {name} fails", "grapevine dns enable", name)
        check(gamma.run(STATE) == before, "all is as it was")
        gamma.run(f"{repair}; systemctl reset-failed; systemctl restart dnsmasq")
    gamma.run("grapevine dns enable")
    check_all_works(site)


def check_both_ways(machine: Machine) -> None:
    for name, address in ((WEB, WEB_ADDRESS), ("example.com", ITS_ADDRESS)):
        machine.shows(f"dig finds {name}", f"dig +short {name}", address)
        machine.shows("so does the C library", f"getent hosts {name}", f"{address} {name}")


def test_the_advice_for_a_bypassed_resolver_works(site: Site) -> None:
    alpha, gamma = site.machines["alpha"], site.machines["gamma"]
    bypass = f"rm /etc/resolv.conf; echo nameserver {NAME_SERVER} > /etc/resolv.conf"
    restart = "systemctl reset-failed; systemctl restart systemd-resolved"
    alpha.run("apt-get install -y libnss-resolve; cp /etc/systemd/resolved.conf /srv")
    # In the first case, resolved knows its server only from the file that the advice replaces.
    for fault in (f"{bypass}; sed -i /^DNS=/d /etc/systemd/resolved.conf",
                  "echo DNSStubListener=no >> /etc/systemd/resolved.conf"):
        alpha.run(f"grapevine dns disable; {fault}; {restart}")
        follow_advice(alpha, "grapevine dns enable", f"/etc/resolv.conf ask {NAME_SERVER}")
        check_both_ways(alpha)
        alpha.run(f"""cp /srv/resolved.conf /etc/systemd
            rm /etc/systemd/resolved.conf.d/use-stub.conf; {restart}""")
    gamma.run("echo options rotate >> /etc/resolv.conf")
    gamma.refuses("servers that take turns are refused", "grapevine dns enable", "'rotate'")
    gamma.run(bypass)
    follow_advice(gamma, "grapevine dns enable", f"/etc/resolv.conf ask {NAME_SERVER}")
    check_both_ways(gamma)


@contextlib.contextmanager
def no_lookup_fails(site: Site, name: str) -> Iterator[None]:
    machine = site.machines[name]
    machine.shows(f"{name} reaches the service by name", FETCH, "hello")
    machine.run(f""": > /run/lookups; systemctl reset-failed
        systemd-run -u lookups -p StandardOutput=append:/run/lookups python3 /srv/lookups.py {WEB}
        until [ -s /run/lookups ]; do sleep 0.1; done""")
    yield
    lines = machine.run("systemctl stop lookups; cat /run/lookups").splitlines()
    failed = [line for line in lines if not line.endswith(f" {WEB_ADDRESS}")]
    tell(f"the slowest took {max(float(line.split()[0]) for line in lines)} s")
    check(not failed, f"none of {len(lines)} lookups has failed on {name}", failed,
          machine.run("journalctl -n 200"))


def test_restarts_crashes_and_a_reinstallation_fail_no_lookup(site: Site) -> None:
    crash = "systemctl kill -s KILL --kill-whom=main grapevine"
    for name, machine in site.machines.items():
        with no_lookup_fails(site, name):
            for event in ["systemctl restart grapevine"] * 10 + [crash] * 3 + [INSTALL]:
                machine.run(f"""run() {{ systemctl show -p InvocationID grapevine; }}
                    before=$(run); {event}
                    until [ "$(run)" != "$before" ] && systemctl is-active grapevine
                    do sleep 0.1; done
                    {ASK_DAEMON} +tries=10; enough=$(($(wc -l < /run/lookups) + 10))
                    until [ $(wc -l < /run/lookups) -ge $enough ]; do sleep 0.2; done""")


def check_port_is_closed(machine: Machine, when: str) -> None:
    for way in ("+notcp", "+tcp"):
        machine.shows(f"a question with {way} is refused {when}",
                      f"{ASK_DAEMON} {way} | grep -o -m 1 'connection refused'",
                      "connection refused")


def test_systemd_holds_only_sockets_that_will_answer(site: Site) -> None:
    alpha = site.machines["alpha"]
    held = "systemctl show --value -p NFileDescriptorStore grapevine"
    config = "/etc/grapevine/grapevine.toml"
    alpha.run(f"""systemctl reset-failed; systemctl kill -s STOP grapevine
        {ASK_DAEMON} +time=1 || true; systemctl kill -s CONT grapevine; {ASK_DAEMON}""")
    alpha.shows("an answer to a client that has given up costs no socket", held, "2")
    binds = ", ".join(f'"127.0.0.{number}:8600"' for number in range(2, 6))
    alpha.run(f"""cp {config} /srv/config; printf '[dns]\\nbind = [{binds}]\\n' > {config}
        systemctl restart grapevine; systemctl restart grapevine""")
    alpha.shows("the store has room for the most addresses", held, "10")
    alpha.shows("a kept socket answers over TCP", f"{ASK_DAEMON} +tcp", WEB_ADDRESS)
    alpha.run(f"cat /srv/config > {config}; systemctl restart grapevine")
    alpha.shows("addresses that were removed are closed", "ss -Hlntu sport 8600 | wc -l", "2")
    alpha.run("systemctl stop grapevine")
    check_port_is_closed(alpha, "after a stop")
    alpha.run(f"""systemctl start grapevine; echo invalid > {config}
        systemctl restart grapevine || true""")
    check_port_is_closed(alpha, "when the daemon cannot start")
    alpha.run(f"""cat /srv/config > {config}; systemctl reset-failed; systemctl start grapevine
        grapevine dns disable""")
    check_port_is_closed(alpha, "after dns disable")
    alpha.run("grapevine dns enable")
    check_all_works(site)


def test_a_repeat_completes_a_setup_and_keeps_the_lines_of_the_operator(site: Site) -> None:
    alpha, beta = site.machines["alpha"], site.machines["beta"]
    # A host with DHCP that may make no interface gets a drop-in.
    alpha.run(f"""sed -i /^DNS=/d /etc/systemd/resolved.conf; systemctl reset-failed
        systemctl restart systemd-resolved; resolvectl dns lan {NAME_SERVER}
        grapevine dns disable; mkdir /srv/refusing; ln -s /bin/false /srv/refusing/unshare
        PATH=/srv/refusing:$PATH grapevine dns enable; [ -e {DROP_IN} ]""")
    for machine in site.machines.values():
        machine.run("""systemctl disable grapevine-names
            rm /etc/systemd/system/grapevine-names.service""")
    alpha.run(f"""echo Cache=no >> {DROP_IN}; grapevine dns enable 2>&1 | grep 'your own lines'
        sed -i /^Cache/d {DROP_IN}""")
    of_unbound = "/etc/unbound/unbound.conf.d/grapevine.conf"
    beta.run(f"echo 'server: ip-freebind: yes' >> {of_unbound}")
    for name, machine in site.machines.items():
        for is_changed in (True, False):
            answer = json.loads(machine.run("grapevine dns enable --json"))
            check(answer["is_changed"] == is_changed, f"is_changed is {is_changed} on {name}")
        machine.shows("a boot waits for names", "systemctl is-enabled grapevine-names", "enabled")
    beta.shows("the operator's line is kept", f"grep -c freebind {of_unbound}", "1")
    alpha.run(f"[ ! -e {DROP_IN} ]; systemctl kill -s STOP grapevine")
    answer = alpha.run("dig +tries=1 missing.example.org; systemctl kill -s CONT grapevine")
    check("NXDOMAIN" in answer, "an ordinary lookup does not wait for a daemon that hangs", answer)
    alpha.run(f"echo DNS={NAME_SERVER} >> /etc/systemd/resolved.conf")
    check_all_works(site)


def test_nginx_with_the_name_of_a_service_runs_after_each_boot(site: Site) -> None:
    site.machines["alpha"].run("grapevine service register far --port 8080")
    for name in PREPARATIONS:
        service = "far" if name == "beta" else "web"  # It stays up while this host boots.
        upstream = f"http://{service}.service.grapevine.internal:8080"
        site.machines[name].run(f"""apt-get install -y nginx; grapevine service wait {service}
            echo 'server {{ listen 8000; location / {{ proxy_pass {upstream}; }} }}' \\
                > /etc/nginx/conf.d/names.conf""")
        for boot in range(1, 4):
            site.reboot(name)
            site.machines[name].shows(f"nginx runs after boot {boot} of {name}",
                                      "systemctl is-active nginx", "active")
            site.machines[name].shows(
                "the wait has ended because names resolve",
                """systemctl show -p ExecStart grapevine-names | grep getent |
                grep -o 'code=.*status=[0-9]*'""",
                "code=exited ; status=0")
    site.machines["gamma"].shows(
        "the wait also succeeds without names", """systemctl stop grapevine
        systemctl restart grapevine-names; systemctl is-active grapevine-names
        systemctl start grapevine""", "active")


def add_boot_step(machine: Machine, name: str, after: str, command: str) -> None:
    """A unit without which the network is not online."""
    (machine.root / f"etc/systemd/system/{name}.service").write_text(
        f"[Unit]\nAfter={after}\nBefore=network-online.target\n[Service]\nType=oneshot\n"
        f"RemainAfterExit=yes\nExecStart={command}\n")
    machine.run(f"systemctl add-wants network-online.target {name}")


def test_a_slow_network_fails_no_nginx_and_the_wait_closes_no_cycle(site: Site) -> None:
    """The last test has installed nginx."""
    for name in PREPARATIONS:
        add_boot_step(site.machines[name], "slow-link", "network.target", "sleep 20")
        site.reboot(name)
        site.machines[name].shows(f"nginx runs on {name}", "systemctl is-active nginx", "active")
        site.machines[name].run("rm /etc/systemd/system/{,*.wants/}slow-link.service")
    add_boot_step(site.machines["alpha"], "vpn", "nss-lookup.target", "true")
    site.reboot("alpha")
    site.machines["alpha"].shows(
        "a VPN that needs names, and that the network waits for, loses no job",
        """systemctl is-active vpn grapevine grapevine-names nss-lookup.target network-online.target
        journalctl -b | grep -c 'ordering cycle' || true""", "active " * 5 + "0")
    check_all_works(site)


def test_root_is_sent_to_the_unit_of_the_daemon(site: Site) -> None:
    gamma = site.machines["gamma"]
    gamma.run("systemctl stop grapevine")
    follow_advice(gamma, "grapevine agent", "belongs to the user grapevine",
                  "ls -l /var/lib/grapevine")
    check_all_works(site)


def test_a_purge_undoes_the_setup(site: Site) -> None:
    """It must be the last test of these hosts."""
    for name, machine in site.machines.items():
        machine.run("dpkg --remove grapevine; dpkg --purge grapevine")
        left = machine.run("find /etc -iname '*grapevine*'; ls /sys/class/net")
        check(not re.search(OUR_FILES, left), f"nothing is left on {name}", left)
        machine.shows("our domain goes to the usual server", f"dig {WEB} | grep -c NXDOMAIN", "1")
        machine.shows(f"{name} resolves ordinary names", ORDINARY, ITS_ADDRESS)


class Operator:
    """Follows the page about the first host, from a laptop. Only alpha posts alerts, to gamma."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.machines = self.site.machines
        self._exports = ""
        self.laptop = self.site.prepare("laptop", f"""{PREPARATIONS['gamma']}
            apt-get install -y openssh-client; dpkg --extract ~/grapevine_*.deb /opt
            ln -s /opt/usr/bin/grapevine /usr/local/bin
            mkdir -p ~/.ssh; ssh-keygen -t ed25519 -N '' -f ~/.ssh/id_ed25519""")
        del self.machines["laptop"]
        for name in self.machines:
            self._allow_ssh(name)
        self.machines["gamma"].run("""cd /srv; touch posts; cat > hook.py <<END
def app(request, reply):
    with open("posts", "ab") as posts: posts.write(request["wsgi.input"].read())
    reply("200 OK", []); return []
END
            systemd-run gunicorn --chdir /srv --bind :8090 hook:app""")
        self.machines["alpha"].run(f"""apt-get install -y jq; cd /etc/grapevine/render.d
            cp /usr/share/doc/grapevine/examples/alerts/* .
            echo 'url = "http://{self.site.places['gamma'].address}:8090/"' > webhook.curlrc
            systemctl enable --now grapevine-render; grapevine state put kept yes""")
        self.follow("Move the operator's key")

    def _allow_ssh(self, name: str) -> None:
        self.machines[name].run(f"""apt-get install -y --no-install-recommends openssh-server
            mkdir -p ~/.ssh; systemctl start ssh
            echo '{self.laptop.run('cat ~/.ssh/id_ed25519.pub')}' > ~/.ssh/authorized_keys""")
        (self.laptop.root / "root/.ssh/config").write_text(
            "StrictHostKeyChecking accept-new\n" + "".join(
                f"Host {host}\nHostName {place.address}\n"
                for host, place in self.site.places.items()))

    def follow(self, section: str) -> None:
        examples = [each for each in read_examples(FIRST_HOST, (CHECKOUT / FIRST_HOST).read_text())
                    if each.section == section]
        check(bool(examples), f"the page has commands for: {section}")
        for line in "\n".join(each.text for each in examples).splitlines():
            command, where = line.replace("apt install", "apt install -y").split("# on ")
            if "grapevine_*.deb" in command:
                self._rebuild_alpha()
            machine = self.laptop if where == "the laptop" else self.machines[where.split()[-1]]
            if command.startswith("export"):
                self._exports += f"{command}\n"
            if command.startswith("ssh -f"):
                command += "&> tunnel.log"  # It would keep our pipe open.
            if command.startswith("grapevine status"):
                machine.shows("status has no problem but the one that the page names",
                              f"""{command.strip()} --json | jq -c \\
                              '[.overlays[].problems[] | select(.condition != "state_restored")]'
                              """, "[]")
                continue
            exports = self._exports if machine is self.laptop else ""
            machine.run(f"cd; set -o pipefail; {exports}{command}")

    def lose_alpha(self) -> None:
        self.machines.pop("alpha").kill()

    def _rebuild_alpha(self) -> None:
        if "alpha" in self.machines:
            self.lose_alpha()
        self.site.prepare("alpha", PREPARATIONS["alpha"])
        self._allow_ssh("alpha")

    def finish(self) -> None:
        self.follow("Finish the new host")
        check_all_works(self.site)
        self.machines["alpha"].shows("it has the shared data", "grapevine state get kept", "yes")

    def check_alpha_pages(self) -> None:
        posts = self.machines["gamma"].root / "srv/posts"
        posts.write_text("")
        for action, post in (("stop", "web has no available instance"), ("start", "Over: web")):
            self.machines["beta"].run(f"systemctl {action} web")
            eventually(lambda: post in posts.read_text(),
                       lambda: (f"alpha posts '{post}'", posts.read_text()), seconds=300)


@pytest.fixture(scope="module")
def operator(resources: contextlib.ExitStack, deb: Path) -> Operator:
    return Operator(Site(resources, deb))


def test_the_first_host_is_replaced(operator: Operator) -> None:
    operator.follow("Back it up")
    operator.follow("Replace it while it runs")
    operator.finish()
    operator.machines["alpha"].run("grep 8090 /etc/grapevine/render.d/webhook.curlrc")


def test_a_restored_first_host_has_its_identity_its_names_and_its_pager(operator: Operator) -> None:
    own_id = "grapevine overlay show prod --json | jq -er .id"
    before = operator.machines["alpha"].run(own_id)
    operator.follow("Back it up")
    operator.lose_alpha()
    operator.follow("Restore it from a backup")
    operator.finish()
    operator.site.reboot("alpha")
    check_all_works(operator.site)
    operator.machines["alpha"].shows("it is the same member", own_id, before)
    operator.check_alpha_pages()


def test_the_first_host_is_lost_with_the_only_key(operator: Operator) -> None:
    operator.lose_alpha()
    operator.laptop.run("rm -rf ~/.config/grapevine ~/alpha.tar.gz")
    operator.follow("If the operator's key is lost too")
    operator.follow("Replace it without a backup")
    operator.finish()
