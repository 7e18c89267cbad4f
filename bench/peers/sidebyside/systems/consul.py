"""HashiCorp Consul: three servers with data folders, and client agents. Over its HTTP API."""

import json
import pathlib
import shutil
from typing import Any

from sidebyside import native, services
from sidebyside.system import SERVICES, System
from sidebyside.systems import serf
from sidebyside.web import Answer, request

FETCHED = native.BUILT.parent / "clients" / "programs" / "bin" / "consul"


class Consul(System):
    name = "consul"
    about = "three servers on disk and client agents, its defaults: not encrypted, no ACLs"
    program = shutil.which("consul") or str(FETCHED)
    package = "`tests/clients/build.sh programs` fetches it from conda-forge; or put it on the path"
    version_words = ("version",)
    measures = ("join", *SERVICES)
    measures_unless_named = SERVICES
    changes_are_logs = True
    http_port = 8500
    dns_domain = "consul"

    def arguments(self, index: int) -> list[object]:
        address = self.sandbox.address(index)
        arguments = [self.sandbox.copy_of(pathlib.Path(self.program)), "agent", "-node",
                     f"m{index}", "-bind", address, "-client", address, "-data-dir",
                     self.sandbox.member_folder(self.life, index) / "data",
                     "-hcl", "disable_update_check = true"]
        if index < services.SERVERS:
            arguments += ["-server", "-bootstrap-expect", services.SERVERS]
        return arguments + (["-join", self.sandbox.address(0)] if index else [])

    def open_changes(self, index: int) -> Any:
        """Its log names members as Serf's does. It is read once the agent serves its API."""
        probe = self.reactor.connect(self.sandbox.address(index), self.http_port, lambda *_: None)
        if probe is None:
            return None
        probe.close()
        return self.open_log(index, self.change_reader(index, serf.CHANGE, serf.KINDS))

    def request_to_register(self, name: str, instance: str, address: str, has_check: bool) -> bytes:
        check = {"Check": {"TTL": "10m"}} if has_check else {}
        return request("PUT", "/v1/agent/service/register",
                       {"Name": name, "ID": instance, "Address": address, "Port": 80, **check})

    def request_to_report(self, instance: str, is_passing: bool) -> bytes:
        verb = "pass" if is_passing else "fail"
        return request("PUT", f"/v1/agent/check/{verb}/service:{instance}")

    def request_to_deregister(self, instance: str) -> bytes:
        return request("PUT", f"/v1/agent/service/deregister/{instance}")

    def request_to_list(self, name: str, cursor: object, is_stale: bool) -> bytes:
        return request("GET", f"/v1/health/service/{name}?passing" + ("&stale" if is_stale else "")
                       + ("" if cursor is None else f"&index={cursor}"))

    def read_list(self, answer: Answer) -> tuple[set[str], object]:
        return ({entry["Service"]["ID"] for entry in json.loads(answer.body)},
                answer.headers["x-consul-index"])
