"""All that differs between the two systems: their settings and their commands."""

import abc
import json
import shlex
import shutil
import time
from collections.abc import Sequence
from pathlib import Path

from harness.agents import KEY
from harness.daemons import BINARY
from sidebyside import native
from sidebyside.bad_day.callers import WEB_PORT
from sidebyside.bad_day.hosts import Host
from sidebyside.systems import consul

NGINX_EXAMPLE = native.SOURCES.parent.parent / "examples" / "nginx"
CONSUL_TEMPLATE = shutil.which("consul-template") or str(
    native.BUILT.parent / "clients" / "consul-template")
# Consul does not report when readers have a change. Grapevine's drain waits 2.5 s for DNS.
CONSUL_DRAIN_SECONDS = 3


def state_folder(host: Host) -> Path:
    return host.folder / "state"


class Product(abc.ABC):
    name: str
    programs: dict[str, str]  #: Each with the way to get it.
    dns_name: str
    gossip_port: int
    cluster_ports: tuple[int, ...]  #: All on which a client's daemon talks to others.

    @abc.abstractmethod
    def daemon(self, host: Host, seeds: Sequence[Host]) -> list[object]:
        """The command of a daemon that serves DNS and Consul's API on loopback."""

    @abc.abstractmethod
    def define_service(self, host: Host) -> None:
        """Writes the file that registers `web` with an HTTP check."""

    @abc.abstractmethod
    def renderer(self, host: Host, upstream: Path, check: list[str],
                 reload: list[str]) -> list[object]:
        """The command that keeps the upstream of nginx up to date."""

    @abc.abstractmethod
    def drain(self, host: Host) -> None:
        """Returns when a deploy may stop the host's instance."""

    @abc.abstractmethod
    def restore(self, host: Host) -> None:
        """Ends the drain."""


class Grapevine(Product):
    name = "grapevine"
    _program = BINARY
    programs = {_program: "./dev bench builds it; or set GRAPEVINE_BINARY"}
    dns_name = "web.service.grapevine.internal"
    gossip_port = 9471
    cluster_ports = (gossip_port,)

    def daemon(self, host: Host, seeds: Sequence[Host]) -> list[object]:
        config = host.write("grapevine.toml", f'[overlay.day]\nkeys = ["{KEY}"]\n'
                            f"seeds = {json.dumps([seed.address for seed in seeds])}\n")
        return [self._program, "agent", "--config", config, "--name", host.name,
                "--state", state_folder(host), "--services", host.folder / "services.d",
                "--dns-bind", "--consul-bind"]

    def define_service(self, host: Host) -> None:
        host.write("services.d/web.toml",
                   f'name = "web"\nport = {WEB_PORT}\n[[checks]]\ntype = "http"\ntarget = "/"\n')

    def _command(self, host: Host, *words: object) -> list[object]:
        return [self._program, *words, "--url", f"unix:{state_folder(host)}/api.sock"]

    def renderer(self, host: Host, upstream: Path, check: list[str],
                 reload: list[str]) -> list[object]:
        """The example that users copy, with the paths of this host."""
        paths = {"target": str(upstream), "check": check, "reload": reload}
        lines = []
        for line in (NGINX_EXAMPLE / "render.toml").read_text().splitlines():
            key = line.partition(" = ")[0]
            lines.append(f"{key} = {json.dumps(paths.pop(key))}" if key in paths else line)
        assert not paths, f"the example for nginx does not set {list(paths)}"
        config = host.write("render.toml", "\n".join(lines))
        return self._command(host, "render", "--config", config, "--state", host.folder / "files")

    def drain(self, host: Host) -> None:
        host.run(*self._command(host, "service", "drain", "web"))

    def restore(self, host: Host) -> None:
        host.run(*self._command(host, "service", "restore", "web"))


class Consul(Product):
    name = "consul"
    _program = consul.Consul.program
    programs = {_program: consul.Consul.package,
                CONSUL_TEMPLATE: "`tests/clients/build.sh go` builds it; or put it on the path"}
    dns_name = "web.service.consul"
    gossip_port = 8301
    cluster_ports = (8300, gossip_port)

    def daemon(self, host: Host, seeds: Sequence[Host]) -> list[object]:
        server = {"server": True, "bootstrap_expect": len(seeds)} if host in seeds else {}
        config = host.write("consul.d/agent.json", json.dumps({
            "node_name": host.name, "bind_addr": host.address, "data_dir": str(state_folder(host)),
            "retry_join": [seed.address for seed in seeds], "disable_update_check": True,
            **server}))
        return [self._program, "agent", "-config-dir", config.parent]

    def define_service(self, host: Host) -> None:
        # Consul has no default interval. Both times are Grapevine's defaults.
        check = {"http": f"http://127.0.0.1:{WEB_PORT}/", "interval": "2s", "timeout": "1s"}
        host.write("consul.d/web.json",
                   json.dumps({"service": {"name": "web", "port": WEB_PORT, "check": check}}))

    def renderer(self, host: Host, upstream: Path, check: list[str],
                 reload: list[str]) -> list[object]:
        """nginx keeps its servers when the list is empty, as with Grapevine's example."""
        text = ('upstream web {\n{{range service "web"}}'
                "server {{.Address}}:{{.Port}};\n{{end}}}\n")
        script = host.write("reload.sh", f"if {shlex.join(check)}; then {shlex.join(reload)}; fi\n")
        return [CONSUL_TEMPLATE, "-template",
                f"{host.write('upstream.tpl', text)}:{upstream}:sh {shlex.quote(str(script))}"]

    def drain(self, host: Host) -> None:
        host.run(self._program, "maint", "-enable", "-service", "web")
        time.sleep(CONSUL_DRAIN_SECONDS)

    def restore(self, host: Host) -> None:
        host.run(self._program, "maint", "-disable", "-service", "web")


PRODUCTS: dict[str, Product] = {product.name: product for product in (Grapevine(), Consul())}
