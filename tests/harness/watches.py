"""Clients that follow lists of instances, and keep them while their daemon is away.

They end when the test has removed the daemon's folder.
"""

import contextlib
import http.client
import json
import threading
import time
from collections.abc import Iterable
from typing import Any

from harness.agents import Agent

CONNECTION_ERRORS = (OSError, ValueError, http.client.HTTPException)
RETRY_SECONDS = 0.3


class ConsulWatch(threading.Thread):
    """Follows the passing instances with blocking queries, and keeps its index over errors."""

    def __init__(self, host: Agent, service: str) -> None:
        super().__init__(daemon=True)
        self.host, self.service = host, service
        self.reset()
        self.start()

    def reset(self) -> None:
        self.entries: list[Any] | None = None
        self.index = 0

    def run(self) -> None:
        while self.host.folder.exists():
            try:
                self.wait_for_change()
            except CONNECTION_ERRORS:
                time.sleep(RETRY_SECONDS)

    def wait_for_change(self) -> None:
        connection = http.client.HTTPConnection(self.host.run_file["consul"])
        with contextlib.closing(connection):
            # The query outlasts the test, so its timeout cannot hide a missed change.
            connection.request(
                "GET", f"/v1/health/service/{self.service}?passing&wait=10m&index={self.index}")
            response = connection.getresponse()
            if response.status != 200:
                raise http.client.HTTPException(response.status)
            self.entries = json.load(response)
        index = int(response.headers["X-Consul-Index"])
        self.index = index if index >= self.index else 0  # As Consul's documents ask of clients.


class SessionWatch(threading.Thread):
    """Follows services with the lookups of a session, and opens another when it ends."""

    def __init__(self, host: Agent, services: Iterable[str] = ("web",)) -> None:
        super().__init__(daemon=True)
        self.host, self.services = host, services
        self.reset()
        self.start()

    def reset(self) -> None:
        self.instances: dict[str, dict[str, Any]] = {}  # By service, once its list has arrived.

    def ports(self, service: str) -> list[int]:
        return sorted(each["port"] for each in self.instances.get(service, {}).values())

    def run(self) -> None:
        while self.host.folder.exists():
            with contextlib.suppress(*CONNECTION_ERRORS):
                self.follow()
            time.sleep(RETRY_SECONDS)

    def follow(self) -> None:
        with contextlib.closing(self.host.connect(timeout=None)) as connection:
            connection.request("POST", "/v1/overlays/demo/sessions",
                               headers={"Authorization": f"Bearer {self.host.token}"})
            for line in connection.getresponse():
                if line.startswith(b"data:"):
                    self.apply(json.loads(line.removeprefix(b"data:")))

    def apply(self, item: Any) -> None:
        if item["type"] == "session":
            for service in self.services:
                answer = self.host.ask_overlay("PUT", f"/sessions/{item['id']}/lookups/{service}",
                                               {"name": service})
                if answer.status >= 300:
                    raise http.client.HTTPException(answer.text)
        elif item["type"] == "instances":
            service = item["subscription"]
            known = {} if item.get("is_whole") else dict(self.instances.get(service, {}))
            for key in item.get("removed", []):
                known.pop(key, None)
            for each in item.get("changed", []):
                known[f"{each['host_id']}/{each['id']}"] = each
            self.instances[service] = known
