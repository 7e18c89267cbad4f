"""The first join: each mistake ends with a sentence that names it."""

import pathlib
import signal
import subprocess

import pytest

from harness.agents import KEY, OTHER_KEY
from harness.daemons import BINARY, FAILED, OK, environment, run
from harness.networks import NetworkTest
from harness.waiting import PATIENCE, becomes

SEED = "10.77.0.1:9471"


class Joining(NetworkTest):
    def setUp(self):
        super().setUp()
        self.seed_host = self.host("10.77.0.1/24", "fd77::1/64")
        self.seed = self.member(self.seed_host, "seed")
        self.token = self.seed.run("invite")[1].strip()
        self.other_host = self.host("10.77.0.2/24", "fd77::2/64")

    def test_mistakes_in_the_words(self):
        new = self.daemon(self.other_host, "new").start()
        changed = self.token[:30] + ("A" if self.token[30] != "A" else "B") + self.token[31:]
        for arguments, sentence in (
                (["join", self.token[:-5]], "the invitation is cut short"),
                (["join", f'token: "{changed}"'], "a character was changed"),
                (["join", self.token, self.token], "more than one invitation"),
                (["join", "10.77.0.1:"], "has no port"),
                (["join", "http://10.77.0.1:9470"], "is a URL"),
                (["join", "fd77::1:9471"], "without brackets"),
                (["join", SEED], "this daemon is in no overlay"),
                (["invite", "--seed", self.token], "an invitation is given in place of a seed"),
                (["members", self.token], "an invitation")):
            with self.subTest(sentence):
                code, _, err = new.run(*arguments)
                self.assertNotEqual(code, OK)
                self.assertIn(sentence, err)
                self.assertNotIn(self.token[32:56], err)

    def test_mistakes_that_only_the_network_shows(self):
        self.seed_host.filter("udp dport 1001 drop")
        self.seed_host.filter("udp dport 1002 reject with icmpx type admin-prohibited")
        self.seed_host.shell("echo 0 > /proc/sys/net/ipv4/icmp_ratemask")
        mistakes = {
            "nothing listens on this UDP port": ["--seed", "10.77.0.1:9417"],
            "the port of the HTTP API": ["--seed", "10.77.0.1:9470"],
            "a firewall drops UDP": ["--seed", "10.77.0.1:1001"],
            "1:1002 is blocked by a firewall": ["--seed", "10.77.0.1:1002"],
            "]:1002 is blocked by a firewall": ["--seed", "[fd77::1]:1002", "--bind", "[::]:0"],
            "no host answers at this address": ["--seed", "10.77.0.99:9471"],
            "this host has no route to it": ["--seed", "10.78.0.1:9471"],
            "gives no answer yet": ["--seed", "sede.invalid:9471"],
            "is this daemon itself": ["--seed", "127.0.0.1:9471", "--bind", "0.0.0.0:9471"],
            "is bound to loopback": ["--seed", SEED, "--bind", "127.0.0.1:0"],
            "is bound to IPv4": ["--seed", "[fd77::1]:9471"],
            "another key or overlay name": ["--seed", SEED, "--overlay", "dmeo"],
            "no other host announces itself": ["--multicast"],
        }
        daemons = {sentence: self.member(self.other_host, "new", "--bind", "0.0.0.0:0", *flags)
                   for sentence, flags in mistakes.items()}
        for sentence, daemon in daemons.items():
            with self.subTest(sentence):
                self.logs(daemon, sentence)
                becomes(lambda: sentence in self.conditions(daemon).get("alone", ""), True)
        self.assertNotIn("alone", self.conditions(self.seed))

    @pytest.mark.smoke
    def test_both_sides_know_of_a_wrong_key_until_it_is_right(self):
        for key, reason in ((OTHER_KEY, "another key"), ("7" + KEY[1:], "key 7, which")):
            new = self.daemon(self.other_host, "new", "--overlay", "demo", "--key", key,
                              "--seed", SEED).start()
            becomes(lambda: f"10.77.0.2:9471 tries to join with {reason}"
                    in self.conditions(self.seed).get("join_refused", ""), True)
            becomes(lambda: "has another key" in new.run("members")[2], True)
            new.stop()
        self.member(self.other_host, "new", "--seed", SEED)
        becomes(lambda: self.conditions(self.seed), {})

    def test_a_join_without_an_answer_fails_and_is_continued(self):
        for seconds in (1, 4, 16):  # The refusal must arrive before the wait ends.
            code, _, err = self.seed.run("join", "10.77.0.2:9471", "--timeout", seconds)
            if "nothing listens" in err:
                break
        self.assertEqual(code, FAILED)
        self.assertIn("nothing listens", err)
        self.all_see(self.seed, self.member(self.other_host, "new"))
        self.assertEqual(self.seed.run("join", "10.77.0.2:9", "--timeout", "0.2")[0], FAILED)
        self.assertEqual(self.seed.run("join", " 10.77.0.2:9471\r", "--timeout", "30")[0], OK)

    @pytest.mark.smoke
    def test_an_invitation_works_however_it_was_pasted(self):
        new = self.daemon(self.other_host, "new").start()
        for pasted in ([f" {self.token}\r\n"], [f"\u201c{self.token}\u201d"], ["-"],
                       [f'{{"token":"{self.token}","expires":null}}'],
                       ["token:", self.token[:40], self.token[40:]]):
            code, _, err = new.run("join", *pasted, "--timeout", "30", stdin=self.token)
            self.assertEqual(code, OK, err)
            self.assertIn("seed", self.members(new))

    def test_secrets_are_not_in_the_list_of_processes(self):
        new = self.daemon(self.other_host, "new", f"--join={self.token}").start()
        self.all_see(self.seed, new)
        for daemon, secret in ((new, self.token), (self.seed, KEY)):
            shown = pathlib.Path(f"/proc/{daemon.process.pid}/cmdline").read_text()
            self.assertIn("--name", shown)
            self.assertNotIn(secret[8:], shown)

    def test_forget_takes_the_dead_one_of_two_with_a_name(self):
        old = self.member(self.other_host, "twin", "--seed", SEED)
        new = self.member(self.host("10.77.0.3/24"), "twin", "--seed", SEED, "--label", "rack=r12")
        for daemon in (self.seed, new):
            becomes(lambda: self.ask(daemon, "members")["matched"], 3)
            # A namesake that came in the last two seconds is a successor, and then the dead one
            # is forgotten without a command.
            becomes(lambda: all(one["status_age_ms"] > 3000
                                for one in self.ask(daemon, "members")["members"]), True)
        old.stop(signal.SIGKILL)
        becomes(lambda: set(self.members(self.seed, "--status", "dead")), {"twin"})
        self.assertEqual(self.seed.run("forget", "twin")[0], OK)
        self.assertEqual(set(self.members(self.seed, "--label", "rack=r*")), {"twin"})
        self.assertEqual(set(self.members(self.seed, "--label", "rack!=r*")), {"seed"})

    def test_commands_find_their_daemon(self):
        config = self.seed.folder / "other.toml"
        config.write_text(f'state = "{self.seed.state}"\n')
        token = self.seed.state / "token"
        for variables in ({"GRAPEVINE_CONFIG": config}, {"GRAPEVINE_STATE": self.seed.state},
                          {"GRAPEVINE_TOKEN_FILE": token},
                          {"GRAPEVINE_URL": f" {self.seed.url}/v1/ ",
                           "GRAPEVINE_TOKEN": f' "{token.read_text()}"'}):
            code, out, err = run("members", prefix=self.seed.prefix, **variables)
            self.assertEqual(code, OK, err)
            self.assertIn("seed", out)

    def test_a_user_without_access_learns_how_to_get_it(self):
        script = """exec 3< "$1"; mount -t tmpfs none /var/lib; mount -t tmpfs none /run
            cat <&3 > /run/program; chmod 755 /run/program; mkdir -m 755 /run/grapevine
            touch /run/none.toml
            /run/program agent --config /run/none.toml --http-bind 127.0.0.1:0 \\
                --http-socket /run/grapevine/api.sock --http-socket-group users &
            /run/program info --retry 30
            setpriv --reuid 65534 --regid 65534 --groups users /run/program info
            ! setpriv --reuid 65534 --regid 65534 --clear-groups /run/program info"""
        own = [*self.other_host.enter, "unshare", "--mount-proc", "--pid", "--kill-child"]
        done = subprocess.run([*own, "sh", "-ec", script, "sh", BINARY], env=environment(),
                              text=True, capture_output=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, OK, done.stderr)
        self.assertIn("run it with sudo, or join the group users", done.stderr)
