"""The short way to an overlay, and the one definition of its settings, with real daemons."""

import json
import re
import signal
import socket
import subprocess
import textwrap
import unittest
from pathlib import Path

import pytest

from harness.agents import KEY, Agent
from harness.daemons import FAILED, OK, USAGE, free_port, run
from harness.discovery import Case
from harness.waiting import becomes

PATIENT = ("--bind", "127.0.0.1:0", "--ring-pause", "1h")


class Hosts(Case):
    """Daemons without an overlay, as the package starts them."""

    def bare(self, name: str, configuration: str = "") -> Agent:
        daemon = Agent("--name", name, overlay="prod")
        self.addCleanup(daemon.__exit__)
        self.write(daemon, configuration)
        daemon.start()
        return daemon

    def write(self, daemon: Agent, text: str) -> None:
        (daemon.folder / "grapevine.toml").write_text(f"workers = 1\n{text}")

    def check(self, daemon: Agent) -> tuple[int, str, str]:
        return run("agent", "--check", "--config", daemon.folder / "grapevine.toml",
                   "--state", daemon.state, *daemon.arguments)

    def restart(self, daemon: Agent) -> None:
        daemon.stop()
        daemon.start()

    def operate(self, *arguments: str) -> str:
        return self.first.ok(*arguments, HOME=str(self.first.folder))

    def group(self, *settings: str, size: int = 3) -> list[Agent]:
        self.first = self.bare("alpha")
        self.line = self.operate("init", "prod", *PATIENT, *settings).split()
        self.assertEqual(self.line[:2], ["grapevine", "join"])
        others = [self.bare(name) for name in ("beta", "gamma")[:size - 1]]
        for daemon in others:
            daemon.ok(*self.line[1:], "--timeout", "60s")
            # During a restart, the daemon of another test could take the usual port.
            daemon.ok("overlay", "change", "prod", "--bind", "127.0.0.1:0")
        self.all_see([self.first, *others])
        return [self.first, *others]

    def all_see(self, daemons: list[Agent]) -> None:
        for daemon in daemons:
            becomes(lambda each=daemon: each.ask_overlay("GET").json.get("members_alive"),
                    len(daemons))

    def source(self, daemon: Agent, setting: str) -> list[tuple[str, str]]:
        return [(each["value"], each["source"]) for each in daemon.view().get("settings", [])
                if each["name"] == setting]

    def problems(self, daemon: Agent) -> list[str]:
        return [each["condition"] for each in daemon.ask_overlay("GET", "/status").json["problems"]
                if "condition" in each]


class Init(Hosts):
    @pytest.mark.smoke
    def test_init_and_join_can_be_repeated(self) -> None:
        alpha, beta = self.group(size=2)
        before = [daemon.view()["id"] for daemon in (alpha, beta)]
        again = self.operate("init", "prod").split()
        other = self.operate("init", "prod", "--uses", "3").split()
        invitations = alpha.ask_overlay("GET", "/admission").json["invitations"]
        self.assertEqual(sorted(each["uses_left"] for each in invitations), [3, 9])
        for line in (self.line, again, other, self.line):
            beta.ok(*line[1:], "--timeout", "60s")
        self.all_see([alpha, beta])
        self.assertEqual([daemon.view()["id"] for daemon in (alpha, beta)], before)
        self.assertEqual(alpha.ask_overlay("GET", "/admission").json["mode"], "enforce")
        code, _, err = beta.run("init", "prdo", HOME=str(beta.folder))
        self.assertEqual((code, "in the overlay prod already" in err), (FAILED, True), err)
        code, out, err = beta.run("init", "prod", HOME=str(beta.folder))
        self.assertEqual((code, out), (OK, ""), err)
        self.assertFalse((beta.folder / ".config").exists())

    def test_init_says_what_to_back_up_and_needs_a_place_for_it(self) -> None:
        alpha = self.bare("alpha")
        code, _, err = alpha.run("init", "prod", *PATIENT)
        self.assertEqual((code, alpha.ask("GET", "/v1/overlays").json["overlays"]), (FAILED, []))
        self.assertIn("--operator-key", err)
        _, _, err = alpha.run("init", "prod", *PATIENT, HOME=str(alpha.folder))
        self.assertTrue(Path(re.findall(r"key is in (\S+)", err)[0]).is_file(), err)
        self.assertRegex(err, "(?s)back that file up.*for 1h, alpha will admit 10 hosts")

    def test_settings_may_be_written_before_the_overlay_exists(self) -> None:
        table = '[overlay.prod]\nbind = "127.0.0.1:0"\nring_pause = "1h"\n'
        self.first, beta = self.bare("alpha", table), self.bare("beta", table)
        beta.ok(*self.operate("init", "prod").split()[1:], "--timeout", "60s")
        self.restart(beta)
        self.all_see([self.first, beta])
        self.assertEqual(beta.ask_overlay("GET", "/admission").json["mode"], "enforce")

    def test_a_retired_host_stays_out_until_it_rejoins(self) -> None:
        alpha, beta, gamma = self.group()
        gamma.ok("service", "register", "web", "--port", "80")
        gamma.ok("service", "wait", "web")
        self.assertIn("no other host has an available instance of web",
                      gamma.run("retire", "--self")[2])
        beta.ok("service", "register", "web", "--port", "80")
        gamma.ok("service", "wait", "web", "--count", "2")
        self.assertIn("would retire", gamma.ok("retire", "--self", "--dry-run"))
        self.assertEqual(gamma.view()["state"], "running")
        gamma.ok("retire", "--self")
        becomes(lambda: alpha.status_of("gamma"), None)
        gamma.arguments += ["--join", self.line[2]]
        self.restart(gamma)
        self.assertEqual(gamma.view()["state"], "left")
        self.assertEqual(alpha.run("status")[0], OK)
        self.assertRegex(alpha.ok("admission"), r"gamma .*gone")
        gamma.ok("rejoin")
        self.restart(gamma)
        self.all_see([alpha, beta, gamma])


class Advice(Hosts):
    def test_retire_names_the_key_of_the_operator(self) -> None:
        alpha, = self.group(size=1)
        for flags in (["--dry-run"], []):
            code, _, err = alpha.run("retire", "--self", *flags, HOME=str(alpha.folder))
            self.assertEqual(code, OK, err)
            self.assertIn("operators/prod.key may be the only copy", err)

    def test_join_names_the_way_out_of_a_mistaken_overlay(self) -> None:
        alpha, = self.group(size=1)
        for mistake in (["init"], ["overlay", "create"]):
            host = self.bare(mistake[0])
            home = str(host.folder)
            host.ok(*mistake, "prod", *PATIENT, HOME=home)
            foreign = host.ok("invite", HOME=home)
            code, _, err = host.run(*self.line[1:])
            self.assertEqual(code, FAILED, err)
            host.ok(*re.findall(r"run 'grapevine (.*?)'", err)[0].split())
            host.ok(*self.line[1:], "--timeout", "60s")
            self.assertNotIn("prod.key", host.run("retire", "--self", "--dry-run", HOME=home)[2])
        for member in (alpha, host):
            code, _, err = member.run("join", foreign)
            self.assertEqual((code, "remove" in err), (FAILED, False), err)

    def test_join_reads_the_line_of_init_from_a_mail(self) -> None:
        alpha, = self.group(size=1)
        beta = self.bare("beta")
        line = " ".join([*self.line, "--dns"])
        other = alpha.ok("invite", HOME=str(alpha.folder))

        def mail(text: str, margin: str, width: int) -> str:
            quoted = [margin + part for part in textwrap.wrap(text, width)]
            return "\r\n".join(["Ann <ann@example.com> wrote:", *quoted, "", "Thanks, Bob", ""])

        for text, reason in ((f"{line[:-9]} --dns", "cut short"), ("hello", "invitation"),
                             (f"{line} {other}", "more than one invitation")):
            code, _, err = beta.run("join", "-", stdin=mail(text, "> ", 72))
            self.assertTrue(code != OK and reason in err, err)
        self.assertEqual(beta.ask("GET", "/v1/overlays").json["overlays"], [])
        for text in (mail(line, "> ", 72), mail(line, " > >>", 30), mail(line, "", 76), line):
            code, _, err = beta.run("join", "-", "--timeout", "60s", stdin=text)
            self.assertEqual((code, "grapevine dns enable" in err), (OK, True), err)
        token = self.line[2]
        for text in (f"Use {token}.", f"{token}. Thanks", f"({token}),", f"join\u00a0{token}\u00a0",
                     f"\u200b{token[:40]}\u200b{token[40:]}\u200b",
                     " \\\n".join(textwrap.wrap(line, 60)), "\\\r\n".join(textwrap.wrap(token, 60)),
                     "=\r\n".join(textwrap.wrap(token, 75)), f"{line}\n{mail(line, '> ', 72)}"):
            code, _, err = beta.run("join", "-", "--timeout", "60s", stdin=text)
            self.assertEqual(code, OK, (text, err))
        self.all_see([alpha, beta])

    def test_a_rotation_withdraws_the_invitations_that_lack_its_key(self) -> None:
        alpha, beta = self.group(size=2)

        def open_ids(daemon: Agent) -> list[str]:
            listed = daemon.ask_overlay("GET", "/admission").json["invitations"]
            return [each["id"] for each in listed if each["is_open"]]

        self.operate("invite")
        refused = alpha.run("keys", "rotate", "--without", "nobody", HOME=str(alpha.folder))
        self.assertEqual((refused[0] == OK, len(open_ids(alpha))), (False, 2))
        beta.stop(signal.SIGKILL)  # The rotation waits for it.
        self.operate("keys", "rotate")
        self.assertEqual(open_ids(alpha), [])
        later = json.loads(self.operate("invite", "--uses", "2", "--json"))
        early = self.bare("early")
        early.ok("join", later["token"], "--timeout", "60s")
        self.operate("keys", "rotate")
        beta.start()
        becomes(lambda: alpha.ask_overlay("GET", "/keys").json["is_complete"], True)
        becomes(lambda: open_ids(beta), [later["id"]])
        gamma = self.bare("gamma")
        gamma.ok("join", later["token"], "--timeout", "60s")
        self.all_see([alpha, beta, early, gamma])
        for daemon in (early, gamma):
            becomes(lambda each=daemon: each.view()["key_ids"], [2])

    def test_a_daemon_that_joined_with_flags_restarts_without_the_invitation(self) -> None:
        alpha, = self.group(size=1)
        beta = self.bare("beta")
        plain, bind = list(beta.arguments), ["--bind", "127.0.0.1:0"]
        invited = ["--join", self.line[2], *bind]
        ids = set()
        for flags in (invited, ["--overlay", "prod", *bind], [], invited):
            beta.arguments = plain + flags
            self.restart(beta)
            self.all_see([alpha, beta])
            self.assertRegex(beta.view()["bind"], r"^127\.0\.0\.1:")
            ids.add(beta.view()["id"])
        self.assertEqual(len(ids), 1)
        self.assertNotIn("the file wins", beta.log())


class Definition(Hosts):
    def test_a_table_without_keys_adds_to_the_stored_overlay(self) -> None:
        alpha, beta = self.group(size=2)
        self.write(beta, 'labels = { dc = "fra" }\n[overlay.prod]\nservice_policy = "local"\n'
                         'seeds = ["127.0.0.1:9"]\nadmission = "required"\n')
        self.assertEqual(self.check(beta)[::2], (OK, ""))
        for apply in (lambda: beta.ok("reload"), lambda: self.restart(beta)):
            apply()
            self.all_see([alpha, beta])
            self.assertEqual(self.source(beta, "service_policy"), [("local", "configuration")])
            self.assertEqual(self.source(beta, "bind"), [("127.0.0.1:0", "stored")])
            self.assertEqual(self.source(beta, "keys"), [("", "stored")])
            self.assertEqual(self.source(beta, "seeds")[1], ("127.0.0.1:9", "configuration"))
            becomes(lambda: "dc=fra" in alpha.ok("members"), True)
        self.assertRegex(beta.ok("info"), r"prod +service_policy +configuration +local")
        code, _, err = beta.run("overlay", "change", "prod", "--service-policy", "all")
        self.assertEqual(code, FAILED)
        self.assertIn("the configuration of the daemon sets service_policy", err)
        self.write(beta, "")
        beta.ok("reload")
        self.assertEqual(self.source(beta, "service_policy"), [])
        self.all_see([alpha, beta])

    def test_a_table_cannot_add_another_cipher(self) -> None:
        alpha, beta = self.group(size=2)
        self.write(beta, '[overlay.prod]\ncipher = "aes-256-gcm"\n')
        for code, _, err in (self.check(beta), beta.run("reload")):
            self.assertEqual(code, FAILED)
            self.assertIn("remove 'cipher'", err)
        self.restart(beta)
        self.all_see([alpha, beta])

    def test_a_member_that_loses_its_keys_makes_no_new_one(self) -> None:
        table = '[overlay.prod]\nbind = "127.0.0.1:0"\nring_pause = "1h"\n'
        alpha = self.bare("alpha", f'{table}keys = ["{KEY}"]\n')
        beta = self.bare("beta")
        beta.ok("join", alpha.ok("invite").strip(), "--timeout", "60s")
        self.write(alpha, table)
        # It is in a group once it has stored a peer.
        becomes(lambda: self.check(alpha)[0], FAILED)
        self.assertIn("put the keys back", alpha.run("reload")[2])
        alpha.stop()
        with self.assertRaisesRegex(AssertionError, "put the keys back"):
            alpha.start()

    def test_an_invitation_carries_the_common_settings(self) -> None:
        alpha, beta = self.bare("alpha"), self.bare("beta")
        alpha.ok("overlay", "create", "prod", *PATIENT, "--zone-label", "dc")
        beta.ok("join", alpha.ok("invite").strip(), "--timeout", "60s")
        self.assertEqual(self.source(beta, "zone_label"), [("dc", "stored")])
        becomes(lambda: len(set(re.findall(r'"fingerprint":"(\w+)"',
                                           beta.ok("query", "config")))), 1)

    def test_the_settings_of_init_reach_a_host_whose_invitation_has_lost_them(self) -> None:
        self.group("--zone-label", "dc", size=1)
        beta = self.bare("beta")
        beta.ok("join", re.findall(r"gv2\.[\w-]+", self.line[2])[0], "--timeout", "60s")
        becomes(lambda: self.source(beta, "zone_label"), [("dc", "overlay")])

    def test_a_difference_is_reported_until_one_command_ends_it(self) -> None:
        # The seed must keep its address when it opens the overlay again.
        alpha, beta, gamma = self.group("--bind", f"127.0.0.1:{free_port()}")
        self.assertIn("config propose",
                      gamma.run("overlay", "change", "prod", "--zone-label", "x")[2])
        becomes(lambda: self.problems(alpha), ["settings_differ"])
        self.assertRegex(alpha.run("status")[1], r"(?s)settings_differ on gamma\b.*zone_label=x")
        beta.stop()
        self.operate("config", "propose", "zone_label=dc", "ring_pause=30m")
        beta.start()
        for daemon in (alpha, beta, gamma):
            becomes(lambda each=daemon: self.source(each, "zone_label"), [("dc", "overlay")])
        self.all_see([alpha, beta, gamma])
        becomes(lambda: self.problems(alpha), [])
        self.restart(gamma)
        self.assertEqual(self.source(gamma, "ring_pause"), [("30m", "overlay")])
        self.assertIn("for all members",
                      gamma.run("overlay", "change", "prod", "--ring-pause", "1s")[2])
        self.operate("config", "propose", "zone_label=")
        becomes(lambda: gamma.view().get("zone_label"), None)

    def test_a_bad_common_setting_changes_nothing(self) -> None:
        alpha, = self.group(size=1)
        before = alpha.ask_overlay("GET", "/config").json
        for words, said in ((["ring_pause=5"], "has no unit"), (["zone_label=a b"], "zone_label"),
                            (["zone_label=dc", "retention_age=1h"], "by itself"),
                            (["zone_label=dc", "--canary", "5%"], "no canary")):
            code, _, err = alpha.run("config", "propose", *words, HOME=str(alpha.folder))
            self.assertEqual(code, FAILED, err)
            self.assertIn(said, err)
        self.assertEqual(alpha.ask_overlay("GET", "/config").json, before)


class Listener(Hosts):
    def address(self, daemon: Agent) -> str:
        return str(daemon.ask("GET", "/v1/info").json.get("dns_address", ""))

    def answers(self, daemon: Agent) -> str:
        return subprocess.run(["dig", "@127.0.0.1", "-p", self.address(daemon).rpartition(":")[2],
                               "+short", "alpha.node.grapevine.internal"],
                              text=True, capture_output=True, check=False).stdout.strip()

    def test_the_dns_server_stays_switched_on_and_waits_for_its_port(self) -> None:
        alpha, = self.group(size=1)
        self.assertEqual(alpha.ask("PUT", "/v1/dns").status, 204)
        address = self.address(alpha)
        becomes(lambda: self.answers(alpha), "127.0.0.1")
        alpha.stop()
        with socket.socket(type=socket.SOCK_DGRAM) as other:
            other.bind(("127.0.0.1", int(address.rpartition(":")[2])))
            alpha.start()
            becomes(lambda: self.problems(alpha), ["listener_waiting"])
        becomes(lambda: self.address(alpha), address)
        self.write(alpha, '[dns]\nbind = "127.0.0.1:0"\n')
        self.restart(alpha)
        self.assertEqual((self.address(alpha), self.answers(alpha)), (address, "127.0.0.1"))
        self.assertEqual(alpha.ask("DELETE", "/v1/dns").status, 204)
        self.write(alpha, "")
        self.restart(alpha)
        self.assertEqual(self.address(alpha), "")


class Surface(unittest.TestCase):
    def test_the_first_pages_of_the_help_fit_one_screen(self) -> None:
        def entries(*words: str) -> list[str]:
            return re.findall(r"^  (?!grapevine)(?:-h, )?([a-z-]+)", run(*words)[1], re.M)

        self.assertLessEqual(len(entries("--help")), 16)
        self.assertLessEqual(len(entries("agent", "--help")), 16)
        for words in ([], ["agent"], ["init"]):
            self.assertLess(set(entries(*words, "--help")), set(entries("help", "all", *words)))
            self.assertLessEqual(len(run(*words, "--help")[1].splitlines()), 50)

    def test_words_of_consul_get_a_pointer_to_something_that_exists(self) -> None:
        for line in ("catalog services", "maint -enable", "force-leave x", "keygen", "keyring",
                     "watch", "snapshot save", "acl", "event", "exec", "lock", "monitor",
                     "services", "validate", "agent -dev", "agent -retry-join=x",
                     "agent --data-dir x", "agent -client x", "agent -config-dir x",
                     "agent -datacenter x", "agent -ui"):
            code, _, err = run(*line.split())
            cure = err.partition("cure:")[2]
            commands = re.findall(r"'grapevine ([a-z ]+)", cure)
            flags = re.findall(r"--[a-z-]+", cure)
            self.assertTrue(code == USAGE and (commands or flags), err)
            for command in commands:
                self.assertEqual(run("help", *command.split())[0], OK, command)
            for flag in flags:
                self.assertIn(f"  {flag}", run("help", "all", "agent")[1])

    def test_kv_is_state(self) -> None:
        self.assertEqual(run("kv", "put", "--help"), run("state", "put", "--help"))

    def test_an_invitation_is_never_called_a_token(self) -> None:
        for words in (["invite"], ["join"], ["init"], ["admission", "withdraw"]):
            text = re.sub(r"(?ms)^  --token.*?(?=^  --[^t]|^$)", "", run("help", *words)[1])
            self.assertNotIn("token", text.lower(), json.dumps(words))
