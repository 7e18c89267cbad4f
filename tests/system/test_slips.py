"""Files and arguments as people save and type them: each works, or its error has a cure that does.
"""

import json
import os
import pathlib
import re
import subprocess
import tempfile
import tomllib
import unittest

import pytest

from harness.agents import Agent
from harness.daemons import BINARY, FAILED, OK, USAGE, environment, run
from harness.state_files import change
from harness.waiting import eventually

pytestmark = pytest.mark.scenario

KEY = "1:" + "A" * 43
OVERLAY = f'[overlay.demo]\nbind = "127.0.0.1:0"\nkeys = ["{KEY}"]\n'


class Slips(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="gv-slips-")
        self.addCleanup(temporary.cleanup)
        self.folder = pathlib.Path(temporary.name)
        self.home = self.folder / "home"
        self.home.mkdir()
        self.config = self.write("grapevine.toml", "")

    def write(self, name, content):
        path = self.folder / name
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        path.chmod(0o600)
        return path

    def agent(self, *arguments):
        agent = Agent(*arguments, folder=self.folder)
        agent.variables["HOME"] = str(self.home)
        self.addCleanup(agent.stop)
        return agent

    def demo(self):
        return self.agent("--overlay", "demo", "--bind", "127.0.0.1:0").start()

    def check(self, *arguments, text=None, **more):
        if text is not None:
            self.config.write_text(text)
        usual = {"GRAPEVINE_CONFIG": str(self.config), "HOME": str(self.home)}
        return run("agent", "--check", "--services", self.folder / "none", *arguments, **usual,
                   **more)

    def effective(self, *arguments, **more):
        return tomllib.loads(self.assert_works(self.check(*arguments, **more)))

    def assert_works(self, result):
        self.assertEqual(result[0], OK, result[2])
        return result[1]

    def assert_says(self, result, *texts):
        self.assertNotEqual(result[0], OK, result[1])
        for text in ("cure: ", *texts):
            self.assertIn(text, result[2])
        return result[2]


def piped(agent, content, *arguments):
    done = subprocess.run([BINARY, *arguments, "--url", agent.url, "--token", agent.token],
                          input=content, capture_output=True, env=environment(), check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def certificate(folder):
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=localhost", "-keyout",
                    folder / "key.pem", "-out", folder / "cert.pem"],
                   check=True, capture_output=True)
    return folder / "cert.pem", folder / "key.pem"


class Encodings(Slips):
    def test_each_file_works_with_a_mark_and_is_refused_in_another_encoding(self):
        agent = self.demo()
        self.assert_works(run("operator", "new", "--out", self.folder / "made"))
        cert, key = certificate(self.folder)
        (self.folder / "services").mkdir()
        # The text, and the command that reads it.
        files = {
            "a.toml": ("# café\n", lambda file: self.check("--config", file)),
            "settings.json": ('{"rest_user": {"username": "café", "password": "x"}}',
                              lambda file: self.check("--gossiperl", "--gossiperl-settings", file)),
            "services/web.json": ('{"service": {"name": "web", "tags": ["café"]}}',
                                  lambda file: self.check("--services", file.parent)),
            "render.toml": ("# café\n", lambda file: run("render", "--check", "--config", file)),
            "scenario.toml": ('name = "café"\nduration = "1s"', lambda file: run("sim", file)),
            "dump": ('{"key": "a", "value": "café"}\n',
                     lambda file: agent.run("state", "load", file)),
            "template": ("text\n", lambda file: agent.run("render", file)),
            "token": (agent.token + "\n",
                      lambda file: run("info", "--url", agent.url, "--token-file", file)),
            "operator": ((self.folder / "made").read_text(),
                         lambda file: run("operator", "show", file)),
            "wide.pem": (cert.read_text(), lambda file: self.check(
                "--http-tls-certificate", file, "--http-tls-key", key)),
        }
        for name, (text, read) in files.items():
            text = text.replace("\n", "\r\n")
            for encoding, byte in (("utf-16", "0xff"), ("utf-16-be", "0x00"), ("cp1252", "0xe9")):
                # A template is bytes, so only a mark shows UTF-16.
                if (encoding == "cp1252" and text.isascii()
                        or (name, encoding) == ("template", "utf-16-be")):
                    continue
                cause = ("is not PEM" if name == "wide.pem"
                         else f"is not UTF-8: it has the byte {byte} in line 1")
                with self.subTest(name=name, encoding=encoding):
                    self.assert_says(read(self.write(name, text.encode(encoding))), cause,
                                     "save it as UTF-8")
            with self.subTest(name=name):
                self.assert_works(read(self.write(name, text.encode("utf-8-sig"))))

    def test_a_pem_file_may_have_comments_in_latin_1(self):
        cert, _ = certificate(self.folder)
        authorities = self.write("ca.pem", b"# caf\xe9\n" + cert.read_bytes())
        self.assert_works(self.demo().run("info", "--ca", authorities))

    def test_a_template_in_latin_1_keeps_its_bytes(self):
        done = subprocess.run(
            [BINARY, "render", self.write("t", b"caf\xe9\n"), "--url", self.demo().url,
             "--token-file", self.folder / "state/token"],
            capture_output=True, env=environment(), check=False)
        self.assertEqual(done.stdout, b"caf\xe9\n", done.stderr)

    def test_json_in_a_request_may_have_a_mark(self):
        agent = self.demo()

        def put(body):
            return agent.ask_overlay("PUT", "/state/color", body,
                                     headers={"Content-Type": "application/json"})

        self.assertEqual(put('{"value": "grün"}'.encode("utf-8-sig")).json["value"], "grün")
        self.assertIn("at byte 4", put("{,".encode("utf-8-sig")).json["detail"])
        for encoding, cause in (("utf-16", "the byte 0xff"), ("cp1252", "the byte 0xe9")):
            body = '{"value": "café"}'.encode(encoding)
            problem = put(body).json
            self.assertIn(cause, problem["detail"])
            self.assertEqual(problem["cure"], "save it as UTF-8")

    def test_standard_input_is_stored_as_it_is_and_read_as_text_where_it_is_one(self):
        agent = self.demo()
        self.assert_works(piped(agent, b"\xff\xfe\0\xe9", "state", "put", "bytes", "-"))
        self.assertEqual(agent.ask_overlay("GET", "/state/bytes").json["value_base64"], "//4A6Q==")
        invitation = self.assert_works(agent.run("invite"))
        self.assert_says(piped(agent, invitation.encode("utf-16"), "join", "-", "--timeout", "0"),
                         "standard input is not UTF-8")
        self.assert_works(piped(agent, invitation.encode("utf-8-sig"), "join", "-",
                                "--timeout", "0"))

    def test_an_argument_that_is_not_utf8_is_named(self):
        agent = self.demo()
        word = os.fsdecode(b"caf\xe9")
        for arguments in (["record", "set", "k", word], ["state", "get", word],
                          ["publish", word, "x"], ["query", "version", "--filter", f"a={word}"]):
            with self.subTest(arguments[0]):
                self.assert_says(agent.run(*arguments), "an argument is not UTF-8: 'caf\\xe9'")
        self.assert_says(agent.run("overlay", "create", "b", "--label", f"a={word}"),
                         "--label is not UTF-8")

    def test_an_empty_token_file_is_named(self):
        self.assert_says(run("info", "--url", self.demo().url, "--token-file", self.write("t", "")),
                         "/t is empty")


class Paths(Slips):
    def start_from_file(self):
        """Returns the id of the member. The state folder is that of the configuration file."""
        with open(self.folder / "log", "w+", encoding="utf-8") as log, subprocess.Popen(
                [BINARY, "agent", "--config", self.config, "--http-bind", "127.0.0.1:0"],
                stderr=log, env=environment(HOME=str(self.home))) as daemon:
            try:
                eventually(lambda: "is ready" in (self.folder / "log").read_text()
                           or daemon.poll() is not None)
                members = self.assert_works(run("members", "--json", HOME=str(self.home),
                                                GRAPEVINE_CONFIG=str(self.config)))
                return json.loads(members)["members"][0]["id"]
            finally:
                daemon.terminate()

    def test_the_home_folder_is_replaced_in_the_file_in_flags_and_in_variables(self):
        certificate(self.home)
        config = self.effective(
            "--http-tls-key=~/key.pem", GRAPEVINE_HTTP_TOKEN_FILE="${HOME}/token",
            text='state = "~/gv"\n[http]\ntls_certificate = "$HOME/cert.pem"\n')
        http = config["http"]
        self.assertEqual(
            [config["state"], http["tls_key"], http["tls_certificate"], http["token_file"]],
            [f"{self.home}/{name}" for name in ("gv", "key.pem", "cert.pem", "token")])

    def test_commands_replace_it_too(self):
        agent = self.demo()
        home = {"HOME": str(self.folder)}
        self.assert_works(run("operator", "new", "--out=~/ops.key", **home))
        self.assertTrue((self.folder / "ops.key").exists())
        self.assert_works(run("info", "--url", agent.url, "--token-file=~/state/token", **home))
        self.assert_works(run("info", GRAPEVINE_URL="unix:~/state/api.sock", **home))
        self.write("render.toml", '[template.a]\ntext = "x"\nformat = "text"\ntarget = "~/home/a"')
        self.assert_works(agent.run("render", "--once", "--config=~/render.toml", "--state=~/r",
                                    **home))
        self.assertEqual((self.home / "a").read_text(), "x")

    def test_other_variables_are_refused(self):
        self.assert_says(self.check(text='state = "/srv/$USER/gv"'), "state: the variable '$USER'")
        self.assert_says(run("operator", "new", "--out=~ann/ops.key"), "'~ann' is not replaced")

    def test_a_state_folder_named_tilde_is_refused_and_both_cures_keep_its_identity(self):
        self.config.write_text(f'state = "./~/gv"\n{OVERLAY}')
        identity = self.start_from_file()
        self.config.write_text(f'state = "~/gv"\n{OVERLAY}')
        error = self.assert_says(self.check(), "a folder named '~' is in use")
        cure = re.search(r"write (\S+) to keep .* move it to (\S+)", error)
        self.config.write_text(f'state = "{cure[1]}"\n{OVERLAY}')
        self.assertEqual(self.start_from_file(), identity)
        self.config.write_text(f'state = "~/gv"\n{OVERLAY}')
        pathlib.Path(cure[1]).rename(cure[2])
        self.assertEqual(self.start_from_file(), identity)
        self.assertEqual(self.check()[2], "")
        self.assertEqual(list((self.folder / "~").iterdir()), [])


class Settings(Slips):
    def test_a_text_may_have_several_seeds_and_the_scheme_udp(self):
        config = self.effective(
            text=OVERLAY + 'seeds = ["a:1,b", " c:3; d:4 e:5", "udp://192.0.2.7", "UDP://f:6/"]')
        self.assertEqual(config["overlay"]["demo"]["seeds"],
                         ["a:1", "b:9471", "c:3", "d:4", "e:5", "192.0.2.7:9471", "f:6"])
        seeds = [f"a:{port}" for port in range(1, 66)]
        self.assert_works(self.check(text=OVERLAY + f'seeds = ["{" ".join(seeds[:64])}"]'))
        self.assert_says(self.check(text=OVERLAY + f'seeds = ["{" ".join(seeds)}"]'), "65 entries")
        self.assert_says(self.check("--seed", "a:1,", text=OVERLAY), "an extra comma")

    def test_so_may_the_seeds_of_requests_and_commands(self):
        agent = self.agent().start()
        agent.ask("POST", "/v1/overlays", {"name": "demo", "bind": "127.0.0.1:0", "keys": [KEY],
                                           "seeds": ["udp://127.0.0.1:1,127.0.0.1:2"]})
        agent.ask_overlay("POST", "/join", {"seeds": ["127.0.0.1:3 127.0.0.1:4"]})
        self.assert_works(agent.run("join", "127.0.0.1:5,udp://127.0.0.1:6", "--timeout", "0"))
        self.assertEqual(agent.view()["seeds"], [f"127.0.0.1:{port}" for port in range(1, 7)])
        many = " ".join(f"127.0.0.1:{port}" for port in range(1, 66))
        self.assertIn("at most 64", agent.ask_overlay("POST", "/invite", {"seeds": [many]}).text)

    def test_an_overlay_that_was_stored_with_an_odd_seed_starts(self):
        agent = self.agent().start()
        agent.ask("POST", "/v1/overlays", {"name": "demo", "bind": "127.0.0.1:0", "keys": [KEY],
                                           "seeds": ["127.0.0.1:1"]})
        identity = [member["id"] for member in agent.members().values()]
        agent.stop()
        change(agent.state / "state.db", """
            UPDATE entries SET value = CAST(replace(value, '"127.0.0.1:1"',
                '"udp://127.0.0.1:1","tcp://127.0.0.1:2"') AS BLOB) WHERE bucket = 'overlays'""")
        self.assertEqual(agent.start().view()["seeds"], ["127.0.0.1:1"])
        self.assertEqual([member["id"] for member in agent.members().values()], identity)
        eventually(lambda: "ignores a stored seed: 'tcp:" in agent.log(), agent.log)

    def test_switches_take_true_and_false(self):
        config = self.effective(text=f"dns.only_passing = true\n{OVERLAY}multicast = true\n"
                                     "rumor_feedback = false")
        demo = config["overlay"]["demo"]
        self.assertEqual([config["dns"]["only_passing"], demo["multicast"], demo["rumor_feedback"]],
                         ["on", "on", "off"])
        keyless = "[overlay.demo]\nmulticast = true\n"
        error = self.assert_says(self.check(text=keyless), "needs a key")
        self.assert_works(self.check(text=keyless + re.search(r"keys = \[.*\]", error)[0]))
        self.assertEqual(self.effective("--multicast=true", text="")["overlay"]["lan"]["multicast"],
                         "on")
        # As "off", it does not make the open overlay.
        self.assert_says(self.check("--multicast=false"), "there is no overlay")

    def test_labels_with_commas_and_equal_signs(self):
        error = self.assert_says(self.check("--host-label", "roles=web,db"), "'db' is not a label")
        cured = re.search(r"cure: .*'(.*)'", error)[1]
        self.assertEqual(
            self.effective("--host-label", cured, "--host-label", "a=b=c,dir=C:\\",
                           "--host-label", "d=e\r")["labels"],
            {"roles": "web,db", "a": "b=c", "dir": "C:\\", "d": "e"})
        error = self.assert_says(self.check(text='labels = { "a=b" = "c" }'), "'a=b' has a '='")
        self.assert_works(self.check(text=error.rpartition("write ")[2]))

    def test_a_filter_that_looks_like_two_gets_a_warning(self):
        agent = self.agent("--overlay", "demo", "--bind", "127.0.0.1:0", "--label", "a=1,b=2",
                           "--name", "here").start()
        self.assertIn("repeat --label", agent.run("members", "--label", "a=1,b=2")[2])
        _, out, err = agent.run("members", "--label", "a=1", "--label", "b=2")
        self.assertEqual(("here" in out, err), (True, ""))

    def test_a_damaged_key_is_explained_and_never_repeated(self):
        for key, cause in ((KEY + " ", "a blank"), (KEY[:-1], "42 characters, not 43"),
                           (KEY + "A", "too long"), (KEY[:-1] + "B", "last character"),
                           (KEY + "=", "without '='"), (f"'{KEY}'", "a quote"),
                           (f"{KEY},2{KEY[1:]}", "another key"), (KEY[2:] + "=", "Consul"),
                           (KEY[:-1] + "…", "not base64url")):
            with self.subTest(cause):
                error = self.assert_says(self.check(text=OVERLAY.replace(KEY, key)), cause)
                self.assertNotIn("AAAA", error)

    def test_the_name_of_an_overlay_may_stand_among_its_flags(self):
        agent = self.agent().start()
        bind = ["--bind", "127.0.0.1:0"]
        for name, words in (("a", [*bind, "a"]), ("b", ["--label", "x=1", "b", *bind]),
                            ("c", ["c", "--label", "y=2", "x=1", *bind])):
            self.assert_works(agent.run("overlay", "create", *words))
            member, = agent.members(name).values()
            self.assertEqual(member["labels"].get("x"), None if name == "a" else "1")
        self.assertEqual(agent.run("overlay", "create", *bind)[0], USAGE)
        self.assert_says(agent.run("overlay", "create", "--multicast", "d", *bind),
                         "--multicast has taken 'd'")


class Check(Slips):
    def test_the_check_and_the_start_report_the_same(self):
        cert, key = certificate(self.folder)
        other = certificate(self.home)[1]
        nonsense = self.write("nonsense", "nonsense")
        tls = self.write("tls.json", '{"rest_ssl": {"certfile": "no.pem", "keyfile": "key.pem"}}')
        old = ("--gossiperl", "--gossiperl-rest-bind", "127.0.0.1:0", "--gossiperl-settings")
        for cause, arguments in (
                ("cannot read", ("--http-tls-certificate", cert, "--http-tls-key", f"{key}.no")),
                ("is not PEM", ("--http-tls-certificate", nonsense, "--http-tls-key", key)),
                ("the certificate", ("--http-tls-certificate", key, "--http-tls-key", key)),
                ("the key", ("--http-tls-certificate", cert, "--http-tls-key", other)),
                ("does not exist", (*old, self.folder / "no.json")),
                ("not valid JSON", (*old, nonsense)),
                ("no.pem", (*old, tls)),
                ("holds no token", ("--http-token-file", nonsense)),
                ("its folder does not exist", ("--http-token-file", self.folder / "no/token")),
                ("is not a folder", ("--state", nonsense / "state"))):
            with self.subTest(cause):
                words = ("--state", self.folder / "state", "--http-bind", "127.0.0.1:0", *arguments)
                error = self.assert_says(self.check(*words), cause)
                self.assertEqual(run("agent", "--config", self.config, *words), (FAILED, "", error))
        self.assertFalse((self.folder / "state").exists())

    def test_what_the_check_accepts_starts(self):
        cert, key = certificate(self.folder)
        words = ("--http-tls-certificate", cert, "--http-tls-key", key, "--gossiperl",
                 "--gossiperl-rest-bind", "127.0.0.1:0", "--gossiperl-settings",
                 self.write("settings.json", "\ufeff{}"))
        self.assert_works(self.check("--state", self.folder / "state", *words))
        self.agent(*words).start().stop()
        # Only the first start needs the token file.
        self.write("state/token", "lost")
        self.assert_works(self.check("--state", self.folder / "state", *words))
        self.agent(*words).start()

    def test_root_checks_with_the_rights_of_the_daemon(self):
        cert, key = certificate(self.folder)
        self.folder.chmod(0o755)
        try:
            os.chown(self.home, 65534, 65534)
        except OSError:
            self.skipTest("this needs root")
        words = ("--state", self.home, "--http-tls-certificate", cert, "--http-tls-key", key)
        cert.chmod(0o644)
        self.assert_says(self.check(*words), f"cannot read {key}")
        os.chown(key, 65534, 65534)
        self.assert_works(self.check(*words))


class Patterns(Slips):
    def test_what_can_never_match_is_refused(self):
        agent = self.demo()
        for pattern, cause in (("build.d*", "mixes a wildcard"), ("build.**", "mixes a wildcard"),
                               (">.done", "not the last token"), ("build.", "an empty token")):
            self.assert_says(agent.run("subscribe", pattern, "--timeout", "30", "-n", "1"), cause)
        page = {"Accept": "application/json"}
        self.assertEqual(agent.ask_overlay("GET", "/events?service=w*", headers=page).status, 400)
        self.assertEqual(agent.ask_overlay("GET", "/events?service=*", headers=page).status, 200)


class Scenarios(Slips):
    def simulate(self, step, *arguments):
        text = f'members = 5\nduration = "2s"\n[[step]]\nat = "1s"\n{step}'.replace("; ", "\n")
        return run("sim", self.write("s.toml", text), *arguments)

    def test_a_step_that_would_do_something_else_is_refused_and_its_neighbour_runs(self):
        for start, bad, cause, good in (
                ('do = "loss"; value = ', "1.1", "0.1 for 10 %", "0.1"),
                ('do = "outbound_loss"; value = ', "10", "a probability", "1"),
                ('do = "kill"; target = ', "5", "no member 5 among 5", "4"),
                ('do = "kill"; target = ', "[]", "0 of 5", "[0]"),
                ('do = "kill"; target = ', '"random 6"', "6 of 5", '"random 5"'),
                ('do = "kill"; target = ', '"random 0"', "0 of 5", '"random 1"'),
                ('do = "kill"; target = ', '"19%"', "0 of 5", '"20%"'),
                ('do = "kill"; target = ', '"-20%"', "invalid value", '"100%"'),
                ('do = "stall"; ', "", "lasts no time", 'for = "1s"'),
                ('do = "publish"; value = 1; ', "", "lasts no time", 'for = "1s"'),
                ('do = "publish"; for = "1s"; value = ', "1e-7", "too small", "1e-6"),
                ('do = "loss"; ', 'for = "1s"', "for has no effect", ""),
                ('do = "kill"; ', "value = 2", "value has no effect", ""),
                ('do = "heal"; ', "target = 1", "target has no effect", "")):
            with self.subTest(start + bad):
                self.assert_says(self.simulate(start + bad), "s.toml:", cause)
                self.assert_works(self.simulate(start + good))

    def test_the_flag_members_decides_which_targets_exist(self):
        self.assert_works(self.simulate('do = "kill"; target = 5', "--members", "6"))
        self.assert_says(self.simulate('do = "kill"; target = 4', "--members", "4"), "among 4")
