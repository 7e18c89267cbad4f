"""Checks with TLS verify the public name of a real server, and say what is wrong with it."""

import os
import pathlib
import ssl
import subprocess
from unittest import mock

import pytest

from checked import ProbeTest
from harness.waiting import eventually

NAME = "shop.example.com"
SIGNER = """[ca]
default_ca = own
[own]
database = index
rand_serial = yes
serial = serial
new_certs_dir = .
default_md = sha256
policy = names
copy_extensions = copy
[names]
commonName = supplied
"""


class Certificates(ProbeTest):
    def start(self, *arguments: str, http_bind: str = "127.0.0.1:0") -> None:
        self.trusted = self.files / ".trusted"
        self.trusted.touch()
        with mock.patch.dict(os.environ, SSL_CERT_FILE=str(self.trusted)):
            super().start(*arguments, http_bind=http_bind)

    def certificate(self, name: str = NAME, year: int = 2200) -> tuple[pathlib.Path, pathlib.Path]:
        """The daemon trusts it from now on."""
        folder = self.files / f"{name}-{year}"
        folder.mkdir()
        (folder / "signer").write_text(SIGNER)
        (folder / "index").touch()
        for command in ("req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key "
                        f"-out request -subj /CN={folder.name} -addext subjectAltName=DNS:{name}",
                        "ca -batch -config signer -selfsign -keyfile key -in request -out signed "
                        f"-startdate 20000101000000Z -enddate {year}0101000000Z"):
            subprocess.run(["openssl", *command.split()], cwd=folder, check=True,
                           capture_output=True)
        self.trusted.write_text(self.trusted.read_text() + (folder / "signed").read_text())
        return folder / "signed", folder / "key"

    def serve(self, name: str = NAME, year: int = 2200) -> str:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.certificate(name, year))
        self.asked_names: set[str | None] = set()
        context.sni_callback = lambda _socket, asked, _context: self.asked_names.add(asked)
        return f"https://{self.serve_web(context)}/".replace("127.0.0.1", "localhost")

    def verify(self, target: str, host: str = NAME, **more: object) -> tuple[str, str]:
        self.register("shop", target=target, headers={"Host": host}, **more)
        return self.result("shop")

    @pytest.mark.smoke
    def test_the_header_host_names_the_server(self) -> None:
        url = self.serve()
        self.assertEqual(self.verify(url)[0], "passing")
        self.assertEqual(self.verify(url.replace("localhost", "127.0.0.1"), f"{NAME}:8443")[0],
                         "passing")
        self.assertEqual(self.asked_names, {NAME})
        self.assert_fails(self.verify(url, "other.example.com"), "hostname mismatch")
        expired = self.serve(year=2001)
        self.assert_fails(self.verify(expired), "certificate has expired")
        self.assertEqual(self.verify(expired, insecure=True)[0], "passing")

    def test_the_host_of_the_target_counts_too_except_by_the_rules_of_consul(self) -> None:
        url = self.serve("localhost")
        self.assertEqual(self.verify(url)[0], "passing")
        self.assert_fails(self.of_consul(HTTP=url, TLSServerName=NAME), "hostname mismatch")
        self.assertEqual(self.of_consul(HTTP=self.serve(), TLSServerName=NAME)[0], "passing")

    def test_grpc_takes_the_same_header(self) -> None:
        port = str(self.serve_grpc(has_tls=True))
        self.assertEqual(self.verify(port, type="grpc", tls=True), ("passing", "serving"))
        self.assert_fails(self.verify(port, "other.test", type="grpc", tls=True), "mismatch")

    def test_authorities_are_read_again_only_after_a_change(self) -> None:
        def bytes_read() -> int:
            return int(pathlib.Path(f"/proc/{self.daemon.process.pid}/io").read_text().split()[1])

        url = self.serve("localhost")
        bundle = "# a comment\n" * 100_000 + self.trusted.read_text()
        self.trusted.write_text(bundle)
        self.verify(url)
        before = bytes_read()
        self.assertEqual([self.result("shop")[0] for _ in range(5)], ["passing"] * 5)
        self.assertLess(bytes_read() - before, len(bundle))
        self.trusted.write_text("")
        # A run that began before the change can give the first result.
        eventually(lambda: "self-signed certificate" in self.result("shop")[1])
        self.trusted.write_text(bundle)
        eventually(lambda: self.result("shop")[0] == "passing")
