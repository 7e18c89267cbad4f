"""Bad files in services.d and render.d, reloads, the watchdog, and the processes that we start."""

import contextlib
import ctypes
import json
import os
import pathlib
import select
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

import pytest

from harness.agents import KEY, Agent
from harness.daemons import BINARY, FAILED, NO_DEATHS, OK, Daemon, run, taken_port
from harness.waiting import PATIENCE, eventually
from renderers import QUICK, RenderTest

PACKAGING = pathlib.Path(__file__).resolve().parents[2] / "packaging"
NOBODY = 65534
OVERLAY = f'[overlay.demo]\nbind = "127.0.0.1:0"\nkeys = ["{KEY}"]\n'
FIRST_PROCESS = ("unshare", "--map-root-user", "--pid", "--fork", "--kill-child")


def service(name, more=""):
    return f'name = "{name}"\nport = 1\n{more}\n'


def metadata(count):
    return "[metadata]\n" + "".join(f'key{index} = "{"x" * 500}"\n' for index in range(count))


def reload_commands(unit):
    lines = (PACKAGING / unit).read_text().splitlines()
    return [line.removeprefix("ExecReload=").replace("/usr/bin/grapevine", os.path.abspath(BINARY))
            for line in lines if line.startswith("ExecReload=")]


def children(pid):
    """The state of each, by its id."""
    listed = subprocess.run(["ps", "-o", "pid=,stat=", "--ppid", str(pid)], text=True,
                            capture_output=True, check=False).stdout
    return {int(line.split()[0]): line.split()[1] for line in listed.splitlines()}


def need(test, *command):
    if subprocess.run([*command, "true"], capture_output=True, check=False).returncode != 0:
        test.skipTest(f"this host refuses {shlex.join(command)}")


class HostTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory("-gv-system")))
        self.files = self.folder / "services.d"
        self.files.mkdir()
        self.config = self.folder / "grapevine.toml"
        self.config.touch(0o600)
        self.configure(OVERLAY)
        self.agent = Agent(folder=self.folder)

    def configure(self, text):
        self.config.write_text(f'services = "{self.files}"\n{text}')

    def write(self, name, text):
        (self.files / name).write_bytes(text if isinstance(text, bytes) else text.encode())

    def start(self):
        self.enterContext(self.agent)

    def start_in_own_network(self):
        self.agent.prefix = ["unshare", "--map-root-user", "--net", "sh", "-c",
                             'ip link set lo up && exec "$@"', "sh"]
        need(self, *self.agent.prefix)
        self.start()
        self.agent.prefix = ["nsenter", "--preserve-credentials", "--user", "--net", "--target",
                             str(self.agent.process.pid)]

    def create(self, overlay, *more):
        code, out, err = self.agent.run("overlay", "create", overlay, "--bind", "127.0.0.1:0",
                                        "--key", KEY, *more)
        self.assertEqual(code, OK, err)
        return out, err

    def check(self):
        return run("agent", "--check", "--config", self.config, "--state", self.agent.state)

    def reload(self, code):
        ended, _, err = self.agent.run("reload")
        self.assertEqual(ended, code, err)
        return err

    def ports(self, overlay="demo"):
        code, out, err = self.agent.run("service", "list", "--here", "--json", "-o", overlay)
        self.assertEqual(code, OK, err)
        own = [each["service"] for each in json.loads(out)["services"]]
        return {each["id"]: each["port"] for each in own}

    def conditions(self, name):
        return {each.get("subject"): f"{each['text']}; {each['cure']}"
                for each in self.agent.ask("GET", "/v1/info").json["conditions"]
                if each["name"] == name}


class ServiceFiles(HostTest):
    BAD = {
        "key.toml": ('name = "key"\nprot = 1\n', "did you mean port?"),
        "syntax.toml": ("name = web\n", "line 1"),
        "empty.toml": ("", "name"),
        "wide.toml": (service("wide").encode("utf-16"), "save it as UTF-8"),
        "process.toml": (service("process", '[[checks]]\ntype = "process"'), "another check"),
        "large.toml": (service("large", metadata(17)), "shorten"),
        "nowhere.toml": (service("nowhere", 'overlays = ["dmeo"]'), "no overlay 'dmeo'"),
        "twice.toml": (service("good"), "good.toml defines 'good' already"),
        "web.json": ('{"service": {"nane": "web"}}', "did you mean Name?"),
        "web.hcl": ("", "consul services register web.hcl"),
        "web.yaml": ("", ".toml"),
        "web.TOML": (service("web"), ".toml"),
        "web": (service("web"), ".toml"),
    }

    @pytest.mark.smoke
    def test_a_start_leaves_out_each_bad_file_and_the_check_names_the_same(self):
        self.write("good.toml", "\ufeff" + service("good").replace("\n", "\r\n"))
        for name, (text, _) in self.BAD.items():
            self.write(name, text)
        os.mkfifo(self.files / "pipe.toml")
        (self.files / "link.toml").symlink_to("missing")
        causes = {**{name: cause for name, (_, cause) in self.BAD.items()},
                  "pipe.toml": "not a regular file", "link.toml": "No such file"}
        code, _, err = self.check()
        self.assertEqual((code, err.count("error: ")), (FAILED, len(causes)), err)
        self.start()
        self.assertEqual(self.ports(), {"good": 1})
        conditions = self.conditions("service_file_failing")
        self.assertEqual(set(conditions), set(causes))
        for name, cause in causes.items():
            self.assertIn(cause, conditions[name])
            self.assertIn(str(self.files / name), conditions[name])
            self.assertIn(str(self.files / name), err)
            eventually(lambda path=self.files / name: str(path) in self.agent.log())
        for name in causes:
            (self.files / name).unlink()
        self.reload(OK)
        self.assertEqual(self.conditions("service_file_failing"), {})

    def test_a_file_of_consul_has_several_services_and_runs_scripts(self):
        self.write("consul.json", json.dumps({
            "services": [{"name": "web", "port": 1}, {"name": "db", "port": 2}],
            "check": {"name": "disk", "args": ["sh", "-c", "echo full; exit 2"],
                      "interval": "1h"}}))
        self.start()
        eventually(lambda: "check of the host is critical: full" in self.agent.run("status")[1])
        self.write("consul.json", json.dumps({"service": {"name": "db", "port": 3}}))
        self.reload(OK)
        self.assertEqual(self.ports(), {"db": 3})

    def test_backups_notes_and_programs_are_no_mistakes(self):
        for name in ("a.toml~", "#a.toml#", ".a.toml.swp", "a.toml.bak", "a.toml.dpkg-dist",
                     "a.toml.rpmnew", "a.toml.disabled", "README", "readme.txt", "run", "check.sh"):
            self.write(name, "[")
        (self.files / "run").chmod(0o755)
        (self.files / "old").mkdir()
        self.write("a.toml", service("a", '[[checks]]\ntype = "script"\n'
                                     f'command = ["sh", "{self.files}/check.sh"]'))
        self.assertEqual(self.check()[::2], (OK, ""))

    def test_a_file_that_becomes_bad_keeps_its_definition_while_the_others_change(self):
        self.write("web.toml", service("web"))
        self.start()
        for port, bad in enumerate(("prot = 2", 'overlays = ["dmeo"]', metadata(17)), start=2):
            self.write("web.toml", service("web", bad))
            self.write("db.toml", f'name = "db"\nport = {port}')
            self.assertRegex(self.reload(FAILED), "web.toml.*previous definition stays")
            self.assertEqual(self.ports(), {"web": 1, "db": port})
            self.assertEqual(set(self.conditions("service_file_failing")), {"web.toml"})
        (self.files / "web.toml").unlink()
        self.reload(OK)
        self.assertEqual(self.ports(), {"db": 4})

    def test_a_bad_file_keeps_its_definition_over_a_restart(self):
        for name in ("web", "db"):
            self.write(f"{name}.toml", service(name))
        self.start()
        self.write("web.toml", service("web", "prot = 2"))
        self.agent.stop()
        self.start()
        self.assertEqual(self.ports(), {"web": 1, "db": 1})
        (self.files / "db.toml").unlink()
        self.reload(FAILED)
        self.assertEqual(self.ports(), {"web": 1})
        (self.files / "web.toml").unlink()
        self.reload(OK)
        self.assertEqual(self.ports(), {})

    def test_services_beyond_the_bytes_of_a_host_are_named(self):
        for index in range(150):
            self.write(f"{index:03}.toml", service(f"s{index}", metadata(16)))
        self.start()
        left_out = 150 - len(self.ports())
        self.assertGreater(left_out, 16)
        self.assertEqual(self.check()[2].count("more than 1048576 bytes"), left_out)
        self.assertEqual(self.reload(FAILED).count("more than 1048576 bytes"), left_out)
        conditions = self.conditions("service_file_failing")
        self.assertEqual(len(conditions), 16)
        self.assertIn(f"{left_out - 16} more", conditions[max(conditions)])

    def test_an_overlay_of_the_api_counts_once_it_is_created(self):
        self.write("web.toml", service("web", 'overlays = ["later"]'))
        self.start()
        self.assertEqual(self.check()[0], FAILED)
        self.assertEqual(set(self.conditions("service_file_failing")), {"web.toml"})
        self.create("later")
        self.assertEqual(self.ports("later"), {"web": 1})
        eventually(lambda: not self.conditions("service_file_failing"))
        self.assertEqual(self.check()[::2], (OK, ""))
        self.agent.stop()
        self.assertEqual(self.check()[::2], (OK, ""))

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_checks_with_the_rights_of_the_daemon(self):
        self.folder.chmod(0o755)
        self.agent.state.mkdir()
        os.chown(self.agent.state, NOBODY, NOBODY)
        self.write("web.toml", service("web"))
        self.assertEqual(self.check()[::2], (OK, ""))
        (self.files / "web.toml").chmod(0o600)
        self.assertIn("web.toml: Permission denied", self.check()[2])

    def test_commands_find_the_daemon_by_a_configuration_with_a_bad_service_file(self):
        self.configure(f'state = "{self.agent.state}"\n{OVERLAY}')
        self.write("bad.toml", "[")
        self.start()
        code, out, err = run("info", GRAPEVINE_CONFIG=str(self.config))
        self.assertEqual(code, OK, err)
        self.assertIn("bad.toml", out)


class Overlays(HostTest):
    STAGING = OVERLAY.replace("demo", "staging")
    BOTH = {"web": 1, "db": 1}

    def setUp(self):
        super().setUp()
        self.write("web.toml", service("web"))
        self.write("db.json", json.dumps({"service": {"name": "db", "port": 1}}))

    def expect_apart(self, *added):
        """Now, after a reload, and after a restart."""
        for step in (lambda: self.reload(OK), self.agent.restart, lambda: None):
            self.assertEqual(self.ports(), self.BOTH)
            for overlay in added:
                self.assertEqual(self.ports(overlay), {})
            self.assertEqual(self.check()[0], OK)
            self.assertEqual(self.conditions("service_file_failing"), {})
            step()

    def expect_refused(self):
        code, _, checked = self.check()
        self.assertEqual(code, FAILED, checked)
        for said in (checked, self.reload(FAILED),
                     " ".join(self.conditions("service_file_failing").values())):
            self.assertIn('write overlays = ["NAME"]', said)
            self.assertIn('write "overlays": ["NAME"]', said)

    def cure(self):
        self.write("web.toml", service("web", 'overlays = ["demo", "staging"]'))
        self.write("db.json", json.dumps({"overlays": ["demo"],
                                          "service": {"name": "db", "port": 1}}))
        self.assertEqual(self.check()[0], OK)
        self.reload(OK)
        self.assertEqual((self.ports(), self.ports("staging")), (self.BOTH, {"web": 1}))

    def test_a_created_or_joined_overlay_gets_no_file_that_does_not_name_it(self):
        self.start_in_own_network()  # Joining takes the default port.
        self.create("another")
        with Daemon("--overlay", "joined", "--bind", "127.0.0.1:0", "--name", "other",
                    prefix=self.agent.prefix) as other:
            code, _, err = self.agent.run("join", other.run("invite")[1], "--timeout", PATIENCE)
        self.assertEqual(code, OK, err)
        self.assertEqual([self.ports(name) for name in ("demo", "another", "joined")],
                         [self.BOTH, {}, {}])

    def test_added_overlays_get_none_through_reloads_and_restarts(self):
        self.start()
        self.create("another")
        self.configure(OVERLAY + self.STAGING)
        self.assertEqual(self.check()[0], OK)
        self.reload(OK)
        self.expect_apart("another", "staging")

    def test_a_table_that_is_added_while_the_daemon_is_stopped_gets_none(self):
        self.start()
        self.configure(OVERLAY + self.STAGING)
        self.agent.restart()
        self.expect_apart("staging")

    def test_a_daemon_that_begins_with_two_overlays_leaves_the_files_out_loudly(self):
        self.configure(OVERLAY + self.STAGING)
        self.start()
        self.assertEqual((self.ports(), self.ports("staging")), ({}, {}))
        self.expect_refused()
        self.cure()

    def test_an_added_overlay_gets_none_while_the_first_is_removed_and_made_again(self):
        self.configure("")
        self.start()
        self.create("demo")
        self.create("staging")
        self.assertEqual(self.agent.ask_overlay("DELETE").status, 204)
        self.agent.restart()
        self.assertEqual(self.ports("staging"), {})
        self.expect_refused()
        self.create("demo")
        eventually(lambda: not self.conditions("service_file_failing"))
        self.expect_apart("staging")

    def test_other_hosts_get_no_quote_of_a_refused_file_and_only_their_overlays_files(self):
        self.start()
        self.create("staging")
        seed = self.agent.view("staging")["bind"]
        other = self.enterContext(Agent("--overlay", "staging", "--key", KEY, "--seed", seed,
                                        "--bind", "127.0.0.1:0", "--name", "other",
                                        overlay="staging"))
        self.write("of-demo.toml", service("a", 'overlays = ["demo"]\nSEKRET = 1'))
        self.write("of-staging.toml", service("b", 'overlays = ["staging"]\nSEKRET = 1'))
        self.assertEqual(self.reload(FAILED).count("SEKRET"), 2)
        self.configure(OVERLAY + 'seeds = ["1:SEKRET"]\n')
        self.assertIn("SEKRET", self.reload(FAILED))
        self.assertIn("SEKRET", self.conditions("reload_failed")[None])

        def status(agent):
            return agent.ask_overlay("GET", "/status").text

        eventually(lambda: "reload_failed" in status(other) and "of-staging" in status(other))
        said = status(other) + other.ask_overlay("GET", "/history").text
        self.assertIn("grapevine info", said)
        self.assertNotIn("SEKRET", said)
        self.assertNotIn("of-demo", said)
        eventually(lambda: "of-demo" in status(self.agent))

    def test_two_tables_with_dns_are_refused_until_its_overlay_is_named(self):
        dns = '[dns]\nbind = "127.0.0.1:0"\n'
        self.configure(OVERLAY + dns)
        self.start()
        self.configure(OVERLAY + self.STAGING + dns)
        self.assertIn("dns.overlay", self.reload(FAILED))
        self.configure(OVERLAY + self.STAGING + dns + 'overlay = "demo"\n')
        self.reload(OK)
        self.assertEqual(self.ports("staging"), {})

    def test_the_files_follow_the_only_overlay_when_it_is_replaced(self):
        self.start()
        self.configure(self.STAGING)
        self.reload(OK)
        self.assertEqual(self.ports("staging"), self.BOTH)


class Reloads(HostTest):
    def test_a_refused_configuration_is_a_condition_until_a_reload_works(self):
        self.start()
        self.configure(OVERLAY + "bnid = 1\n")
        self.agent.process.send_signal(signal.SIGHUP)
        self.assertIn("did you mean bind?",
                      eventually(lambda: self.conditions("reload_failed"))[None])
        self.assertIn("did you mean bind?", self.reload(FAILED))
        self.configure("workers = 2\n" + OVERLAY)
        for _ in range(2):
            self.assertIn("warning: workers has changed", self.reload(OK))
        self.assertEqual(self.conditions("reload_failed"), {})

    def test_an_overlay_that_cannot_take_its_new_port_fails_the_reload(self):
        self.start()
        taken, port = taken_port()
        self.enterContext(taken)
        self.configure(OVERLAY.replace(":0", f":{port}"))
        self.assertRegex(self.reload(FAILED), "overlay 'demo'.*in use")
        self.assertIn("in use", self.conditions("reload_failed")[None])

    def test_the_command_of_the_unit_works_with_tls_and_without_a_socket(self):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj",
                        "/CN=web-1.example", "-keyout", "key", "-out", "certificate"],
                       cwd=self.folder, capture_output=True, check=True)
        self.configure(f'state = "{self.agent.state}"\n[http]\nsocket = ""\n'
                       f'tls_certificate = "certificate"\ntls_key = "key"\n{OVERLAY}')
        self.enterContext(Daemon(folder=self.folder))
        [command] = reload_commands("grapevine.service")
        arguments = shlex.split(command)[1:]
        self.assertEqual(run(*arguments, GRAPEVINE_CONFIG=str(self.config)), (OK, "", ""))
        (self.folder / "key").write_text("")
        code, _, err = run(*arguments, GRAPEVINE_CONFIG=str(self.config))
        self.assertEqual(code, FAILED, err)
        self.assertIn(str(self.folder / "key"), err)


class Loopback(HostTest):
    def test_a_loopback_address_is_a_condition_only_with_a_member_on_another_machine(self):
        self.write("near.toml", service("near", 'address = "localhost"'))
        self.write("far.toml", service("far", 'address = "192.0.2.7"'))
        self.write("plain.toml", service("plain"))
        self.configure(OVERLAY + 'ring_pause = "1h"\n')
        self.start_in_own_network()

        def conditions_with(name, *more):
            seed = json.loads(self.agent.run("overlay", "show", "demo", "--json")[1])["bind"]
            self.enterContext(Daemon("--name", name, "--overlay", "demo", "--key", KEY, "--seed",
                                     seed, *NO_DEATHS, *more, prefix=self.agent.prefix))
            eventually(lambda: name in self.agent.run("members")[1])
            self.assertEqual(self.agent.run("service", "wait", "near")[0], OK)
            self.reload(OK)  # It looks for conditions at once.
            return {each["subject"] for each in
                    json.loads(self.agent.run("info", "--json")[1])["conditions"]
                    if each["name"] == "service_on_loopback"}

        self.assertEqual(conditions_with("neighbour", "--bind", "127.0.0.1:0"), set())
        # The whole network can be reached here, but only one address is that of an interface.
        subprocess.run([*self.agent.prefix, "ip", "address", "add", "192.0.2.1/24", "dev", "lo"],
                       check=True)
        self.assertEqual(conditions_with("stranger", "--bind", "192.0.2.2:0"),
                         {"demo/near", "demo/plain"})


class Watchdog(HostTest):
    INTERVAL = 0.05

    @contextlib.contextmanager
    def frozen(self, threads):
        """Stops single threads of the daemon, as a debugger does."""
        seize, interrupt, detach, all_threads = 0x4206, 0x4207, 17, 0x40000000
        ptrace = ctypes.CDLL(None).ptrace
        with contextlib.ExitStack() as stack:
            for thread in threads:
                if ptrace(seize, thread, None, None) != 0:
                    self.skipTest("this host refuses ptrace")
                stack.callback(ptrace, detach, thread, None, None)
                ptrace(interrupt, thread, None, None)
                os.waitpid(thread, all_threads)
            yield

    def test_no_sign_is_sent_while_the_workers_hang(self):
        self.assertRegex((PACKAGING / "grapevine.service").read_text(), r"\nWatchdogSec=\d")
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(f"{self.folder}/notify")
        manager.settimeout(PATIENCE)
        self.agent.variables = {"NOTIFY_SOCKET": f"{self.folder}/notify",
                                "WATCHDOG_USEC": str(int(2e6 * self.INTERVAL))}
        self.start()

        def signs():
            """Those that have arrived when the main thread has answered."""
            self.assertEqual(self.agent.ask("GET", "/v1/health").status, 200)
            count = 0
            while select.select([manager], [], [], 0)[0]:
                count += manager.recv(4096) == b"WATCHDOG=1"
            return count

        for _ in range(3):
            eventually(signs)
        pid = self.agent.process.pid
        with self.frozen({int(each) for each in os.listdir(f"/proc/{pid}/task")} - {pid}):
            signs()
            end, count = time.monotonic() + 20 * self.INTERVAL, 0
            while time.monotonic() < end:
                count += signs()
            self.assertLessEqual(count, 1, "one may have been under way")
        for _ in range(3):
            eventually(signs)


class FirstProcess(HostTest):
    def test_the_daemon_reaps_orphans_without_a_proc_of_its_own(self):
        need(self, *FIRST_PROCESS)
        runs = self.folder / "runs"
        script = f"(true &); echo >> {runs}"
        self.write("job.toml", service("job", '[[checks]]\ntype = "script"\ninterval_ms = 500\n'
                                       f'command = ["sh", "-c", "{script}"]'))
        self.agent.prefix = FIRST_PROCESS
        self.agent.start()
        self.addCleanup(self.agent.stop, signal.SIGKILL)
        [daemon] = children(self.agent.process.pid)
        eventually(lambda: runs.exists() and len(runs.read_text()) >= 3)
        eventually(lambda: not children(daemon), lambda: children(daemon))


def template(name, text):
    return f'[template.{name}]\ntarget = "../{name}"\nformat = "text"\ntext = "{text}"\n{QUICK}'


class RenderFiles(RenderTest):
    def with_files(self, **files):
        render = self.renderer("")
        (render.folder / "render.d").mkdir()
        for name, text in files.items():
            render.write(f"render.d/{name.replace('_', '.')}", text)
        return render

    def bad_files(self):
        return {subject.removeprefix("demo/") for name, subject in self.conditions()
                if name == "render_file_failing"}

    def reload(self, render):
        """As systemd runs the commands of the unit; returns the exit code."""
        for command in reload_commands("grapevine-render.service"):
            command = command.replace("$MAINPID", str(render.process.pid))
            code = subprocess.run(
                shlex.split(command.replace("--check", f"--check -c {render.folder}/render.toml")),
                capture_output=True, check=False).returncode
            if code != OK:
                return code
        return OK

    def test_once_writes_the_good_files_and_fails_for_the_others(self):
        render = self.with_files(
            good_toml="\ufeff" + template("good", "1").replace("\n", "\r\n"), syntax_toml="[",
            key_toml=template("key", "1") + "qiuet = 1", twice_toml=template("good", "2"),
            web_yaml="", web_TOML="", unused_mustache="", good_toml_bak="[", list_json="[]",
            list_toml='[template.list]\nsource = "list.json"\ntarget = "../list"\nformat = "json"')
        for flag in ("--check", "--dry-run", "--once"):
            said = render.run(flag, code=FAILED)
            self.assertEqual(said.count("error: "), 5, said)
            for name in ("syntax.toml", "key.toml", "twice.toml", "web.yaml", "web.TOML"):
                self.assertIn(name, said)
        self.assertEqual([render.read(name) for name in ("good", "list", "key")], ["1", "[]", ""])

    def test_a_bad_file_is_a_condition_and_keeps_its_definition_at_a_reload(self):
        self.put("kept.a", "1")
        source = "{{#keys}}{{value}}{{/keys}}"
        render = self.with_files(
            good_toml=template("good", "1"), bad_toml="[", kept_mustache=source,
            kept_toml='[template.kept]\nsource = "kept.mustache"\ntarget = "../kept"\n'
                      f'format = "text"\nread.keys.keys = "kept."\n{QUICK}').start()
        render.expect("kept", "1")
        render.wait(lambda: self.bad_files() == {"bad.toml"})

        render.write("render.d/kept.mustache", "{{#keys}}")
        render.write("render.d/bad.toml", template("bad", "corrected"))
        render.write("render.d/copy.toml", template("good", "copy"))
        self.assertEqual(self.reload(render), FAILED)
        render.expect("bad", "corrected")
        render.wait(lambda: self.bad_files() == {"kept.toml", "copy.toml"})
        self.put("kept.a", "2")
        render.expect("kept", "2")
        self.assertEqual(render.read("good"), "1")

        render.write("render.d/kept.mustache", source + "!")
        (render.folder / "render.d/copy.toml").unlink()
        self.assertEqual(self.reload(render), OK)
        render.expect("kept", "2!")
        render.wait(lambda: not self.bad_files())

    def test_a_killed_renderer_leaves_no_process_of_its_program(self):
        as_nobody = f"setpriv --reuid {NOBODY} " if os.geteuid() == 0 else ""
        if as_nobody and not shutil.which("setpriv"):
            self.skipTest("needs setpriv")
        render = self.with_files(good_toml=template("good", "1"))
        render.start("--exec", "--", "sh", "-c",
                     f"sleep 1000 & exec {as_nobody}sh -c \"echo runs: $! $$.; exec sleep 1000\"")
        render.expect_in("log", "runs: ")
        render.wait(lambda: len(children(render.process.pid)) == 2)  # The program and its guard.
        pids = render.read("log").partition("runs: ")[2].partition(".")[0].split()
        processes = [os.pidfd_open(int(pid)) for pid in pids]
        self.assertEqual(len(processes), 2)
        render.process.kill()
        for process in processes:
            self.addCleanup(os.close, process)
            if not select.select([process], [], [], PATIENCE)[0]:
                signal.pidfd_send_signal(process, signal.SIGKILL)
                self.fail("it still runs")

    def test_exec_reaps_orphans_without_a_proc_of_its_own(self):
        need(self, *FIRST_PROCESS)
        render = self.with_files(good_toml=template("good", "1"))
        script = "for each in 1 2 3; do (true &); done; echo orphaned; exec sleep 1000"
        box = render.spawn(*FIRST_PROCESS, *render.command("--exec", "--", "sh", "-c", script))
        self.addCleanup(box.kill)
        render.expect_in("log", "orphaned")
        [first] = children(box.pid)
        render.wait(lambda: len(children(first)) == 2)  # The program and its guard.
