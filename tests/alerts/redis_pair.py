"""A primary and a standby of Redis, registered with the file that docs/guide/alerts.md prints."""

import re
import socket
import subprocess

from harness.daemons import free_port
from watched import GUIDE, Watched, WebAgent


class Redis:
    def __init__(self, site: Watched, host: WebAgent) -> None:
        self.site, self.host = site, host
        # Redis takes port 0 for "no TCP". Nobody else has this address.
        self.port = free_port(socket.SOCK_STREAM, host.address)
        self.process: subprocess.Popen[bytes] | None = None

    def register(self) -> None:
        recipe, = re.findall(r'^```toml\n(name = "redis".*?)^```', GUIDE, re.M | re.S)
        recipe = recipe.replace("redis-cli", f"redis-cli -h {self.host.address}")
        file = self.host.service_files / "redis.toml"
        file.write_text(recipe.replace("6379", str(self.port)))
        file.chmod(0o600)
        self.host.ok("reload")

    def start(self, primary: "Redis | None" = None) -> None:
        follows = ["--replicaof", primary.host.address, str(primary.port)] if primary else []
        self.process = self.site.launch(
            f"redis-{self.host.address}", "redis-server", "--bind", self.host.address,
            "--port", str(self.port), "--protected-mode", "no", "--save", "",
            "--dir", self.host.folder, *follows)

    def stop(self) -> None:
        assert self.process
        self.process.kill()
        self.process.wait()

    def promote(self) -> None:
        subprocess.run(["redis-cli", "-h", self.host.address, "-p", str(self.port), "replicaof",
                        "no", "one"], check=True, capture_output=True)
