"""A real Prometheus with the shipped rules and the job of docs/guide/alerts.md."""

import json
import pathlib
import re
import subprocess
import threading
import time
from typing import Any

from harness.daemons import CHECKOUT, environment
from harness.waiting import PATIENCE, eventually
from journal import Alert, Journal, Poll
from watched import DIRECT, GUIDE

ADDRESS = "127.0.0.1:9090"
POLL_SECONDS = 2


def ask(path: str) -> Any:
    with DIRECT.open(f"http://{ADDRESS}/api/v1/{path}", timeout=PATIENCE) as answer:
        return json.load(answer)["data"]


class Pager(threading.Thread):
    """Records which alerts fire. `folder` has the file metrics.token."""

    def __init__(self, targets: list[str], journal: Journal, folder: pathlib.Path) -> None:
        super().__init__(daemon=True)
        self._journal, self._target_count = journal, len(targets)
        self.firing: frozenset[Alert] = frozenset()
        text, = re.findall(r"^```text\n(rule_files:.*?)^```", GUIDE, re.M | re.S)
        text = text.replace("/usr/share/grapevine", str(CHECKOUT / "packaging"))
        text = text.replace("/etc/prometheus", str(folder))
        (folder / "prometheus.yml").write_text(
            re.sub(r"targets: \[.*?\]", f"targets: {targets}", text))
        log = folder / "prometheus.log"
        with log.open("w") as file:
            self._process = subprocess.Popen(
                ["prometheus", f"--config.file={folder}/prometheus.yml",
                 f"--storage.tsdb.path={folder}/prometheus", f"--web.listen-address={ADDRESS}"],
                stdout=file, stderr=file, env=environment())
        eventually(lambda: "ready to receive" in log.read_text(), "Prometheus starts")

    def has_scraped_all(self) -> bool:
        return len(ask("query?query=up==1")["result"]) == self._target_count

    def run(self) -> None:
        while True:
            labels = [each["labels"] for each in ask("alerts")["alerts"]
                      if each["state"] == "firing"]
            firing = frozenset(Alert(each["alertname"].removeprefix("Grapevine"),
                                     each.get("service", each.get("id", ""))) for each in labels)
            for alert in sorted(firing ^ self.firing):
                self._journal.note(
                    f"{'page' if alert in firing else 'resolved'}: {alert.name} {alert.subject}")
            self.firing = firing
            self._journal.polls.append(Poll(time.monotonic(), firing))
            time.sleep(POLL_SECONDS)
