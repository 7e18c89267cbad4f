"""What the package and the tarball contain. tests/packaging/test_install.py installs them."""

import gzip
import os
import re
import tempfile
import unittest
from pathlib import Path

import pytest

import package
from harness.agents import KEY
from harness.daemons import BINARY, Daemon, run
from harness.discovery import dig
from package import output_of

pytestmark = pytest.mark.scenario

BUILD = Path(os.environ.get("GRAPEVINE_BUILD", Path(BINARY).parent))


class Packages(unittest.TestCase):
    work: Path
    deb: Path
    unpacked: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="gv-system-")))
        cls.deb, tarball = package.make(BUILD, cls.work)
        output_of("dpkg-deb", "--extract", cls.deb, cls.work)
        output_of("tar", "-xf", tarball, "-C", cls.work)
        cls.unpacked = Path(str(tarball).removesuffix(".tar.gz"))

    def test_the_packaged_program_gives_the_trace_of_the_tested_one(self) -> None:
        words = ("sim", "first_light", "--members", "4", "--seed", "1", "--json")
        trace, = re.findall(r'"trace_hash": ?"\w+"', run(*words)[1])
        self.assertIn(trace, output_of(self.unpacked / "bin/grapevine", *words))

    def test_the_symbols_are_beside_the_package_and_belong_to_its_program(self) -> None:
        program = self.work / "usr/bin/grapevine"
        symbols = package.make_symbols(package.read_build(BUILD), self.work)
        build_id, = re.findall(r"Build ID: \w+", output_of("readelf", "--notes", program))
        self.assertIn(build_id, output_of("readelf", "--notes", symbols))
        self.assertRegex(output_of("nm", symbols), r"(?m) [tT] main$")
        self.assertNotRegex(output_of("readelf", "--sections", program), r"\.symtab|\.debug_")

    def test_the_oldest_c_library_is_the_documented_one(self) -> None:
        symbols = output_of("objdump", "-T", self.unpacked / "bin/grapevine")
        minor = max(map(int, re.findall(r"GLIBC_2\.(\d+)", symbols)))
        self.assertIn(f"libc6 (>= 2.{minor})", output_of("dpkg-deb", "-f", self.deb, "Depends"))
        if "bookworm" not in Path("/etc/os-release").read_text():
            self.skipTest("the documents describe a build on Debian 12")
        self.assertIn(f"glibc 2.{minor} or later", (package.HERE / "README.md").read_text())

    def test_the_units_name_the_installed_program(self) -> None:
        for tree, prefix in ((self.work / "usr", "/usr"), (self.unpacked, "/usr/local")):
            for unit in ("grapevine", "grapevine-render", "grapevine-containers"):
                text = (tree / f"lib/systemd/system/{unit}.service").read_text()
                self.assertEqual(set(re.findall(r"=(\S*)/bin/grapevine", text)), {prefix})

    def test_every_command_has_a_manual_page_with_its_flags(self) -> None:
        commands = re.findall(r"^  ([a-z-]+\w)  ", run("help", "all")[1].partition("ommands:")[2],
                              re.M)
        self.assertIn("members", commands)
        for words in [*([command] for command in commands), ["state", "put"]]:
            file = self.work / f"usr/share/man/man1/grapevine-{words[0]}.1.gz"
            page = gzip.decompress(file.read_bytes()).decode()
            for flag in re.findall(r"--[a-z-]+", run("help", "all", *words)[1]):
                self.assertIn(flag.replace("-", r"\-"), page)

    def test_the_settings_in_comments_are_valid(self) -> None:
        file = self.work / "usr/share/grapevine/grapevine.toml"
        text = re.sub(r"^#(?=\S)|^socket_group.*", "", file.read_text(), flags=re.M)
        file.write_text(text.replace("1:...", KEY))
        code, out, err = run("agent", "--check", "--config", file)
        self.assertEqual(code, 0, err)
        self.assertIn("prod", out)

    def test_dns_and_consul_answer_when_their_tables_are_uncommented(self) -> None:
        text = (self.unpacked / "share/grapevine/grapevine.toml").read_text()
        tables = "".join(re.findall(r"^#\[(?:dns|consul)\]\n(?:#.*\n)+", text, re.M))
        tables = re.sub(r"^#(?=\S)", "", tables, flags=re.M)
        daemon = Daemon("--name", "one", "--overlay", "prod", "--bind", "127.0.0.1:0")
        (daemon.folder / "grapevine.toml").write_text(re.sub(r":8[56]00", ":0", tables))
        with daemon:
            self.assertEqual(dig(daemon, "+short", "one.node.consul").strip(), "127.0.0.1")
            self.assertIn('"one"', output_of("curl", "--silent", "--noproxy", "*",
                                             f"{daemon.run_file['consul']}/v1/catalog/nodes"))

    def test_the_examples_that_the_guides_name_are_installed(self) -> None:
        for tree in (self.work / "usr", self.unpacked):
            documents = tree / "share/doc/grapevine"
            named = {path for folder in ("guide", "tutorial")
                     for page in (documents / "docs" / folder).glob("*.md")
                     for path in re.findall(r"examples/[\w/.-]*\w", page.read_text())
                     if "/build" not in path}
            self.assertIn("examples/nginx", named)
            self.assertEqual([path for path in named if not (documents / path).exists()], [])
            self.assertTrue(os.access(documents / "examples/nginx/reload-nginx.sh", os.X_OK))

    def test_the_rules_for_prometheus_are_where_the_guide_says(self) -> None:
        guide = (package.CHECKOUT / "docs/guide/alerts.md").read_text()
        path, = re.findall(r"rule_files: \[/usr/(.*)\]", guide)
        for tree in (self.work / "usr", self.unpacked):
            self.assertIn("SUCCESS", output_of("promtool", "check", "rules", tree / path))

    def test_changelog_and_container_files_name_this_version(self) -> None:
        version = output_of("dpkg-deb", "-f", self.deb, "Version")
        self.assertIn(f"\n## {version}\n", (package.CHECKOUT / "CHANGELOG.md").read_text())
        chat = package.HERE / "container/chat"
        for file in (package.HERE / "README.md", *package.HERE.glob("container/*.yaml"),
                     chat / "compose.yaml", chat / "sidecar.yaml",
                     package.CHECKOUT / "docs/guide/run-in-containers.md"):
            self.assertEqual(set(re.findall(r"/grapevine:([\d.]+)", file.read_text())), {version})
