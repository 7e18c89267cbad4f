"""Templates with real daemons, files and processes."""

import json
import os
import pwd
import random
import signal
import subprocess
import time
import tomllib
import unittest

import pytest

import yaml

from harness.claims import SEED
from harness.daemons import BINARY, FAILED, UNREACHABLE, USAGE
from harness.waiting import PATIENCE
from renderers import QUICK, RenderTest


def of_key(key, name="out", text="{{value}}", form="text"):
    return (f'[template.{name}]\ntarget = "{name}"\nformat = "{form}"\nread.k.keys = "{key}"\n'
            "text = '''{{#k}}" + text + "{{/k}}'''\n")


class Templates(RenderTest):
    @pytest.mark.smoke
    def test_a_file_follows_a_service_and_is_kept_when_the_list_is_empty(self):
        render = self.renderer("\ufeff" + (
            '[template.web]\nsource = "in"\ntarget = "out"\nformat = "words"\n'
            'read.web = { service = "web", tags = ["a"], hosts = ["role!=db"], records = ["r"] }\n'
            f'reload = ["sh", "-c", "cat out >> seen"]\n{QUICK}').replace("\n", "\r\n"))
        render.write("in", "\ufeff{{#web}}\r\n{{endpoint}} {{record.r}}\r\n{{/web}}\r\n")
        self.ask("PUT", "/record/r", {"value": "x"}, self.two)
        self.ask("PUT", "/services/web", {"port": 1, "tags": ["a"]})
        self.ask("PUT", "/services/other", {"name": "web", "port": 2}, self.two)
        self.ask("PUT", "/services/web", {"port": 3, "tags": ["a"]}, self.two)
        render.wait(lambda: self.one.run("record", "get", "r", "-m", "two")[1] == "x\n")
        render.start().expect("seen", "127.0.0.1:3 x\n")
        self.assertIn("another process uses", render.run("--once", code=FAILED))
        render.stop()
        render.start().expect_in("log", "has settled")
        self.ask("PUT", "/record/r", {"value": "y"}, self.two)
        render.expect("seen", "127.0.0.1:3 x\n127.0.0.1:3 y\n")
        self.ask("DELETE", "/services/web", daemon=self.two)
        render.wait(lambda: ("template_held", "demo/web") in self.conditions())
        self.assertEqual(render.read("out"), "127.0.0.1:3 y\n")
        self.ask("PUT", "/services/web", {"port": 4, "tags": ["a"]}, self.two)
        render.wait(lambda: ("template_held", "demo/web") not in self.conditions())

    def test_an_empty_list_does_not_hold_the_others(self):
        render = self.renderer(
            f'[template.all]\ntarget = "out"\nformat = "nginx"\n{QUICK}'
            'read.shop = { service = "shop", choose = true }\n'
            'read.db.service = "store"\nread.allowed.keys = "allowed/"\n'
            'text = "{{#shop}}{{endpoint}}{{/shop}} {{#db}}{{port}}{{/db}} {{allowed.count}}'
            '{{^shop}} return 503;{{/shop}}"\n')
        self.ask("PUT", "/services/shop", {"port": 2})
        self.put("allowed%2Fa", "1")
        render.start().wait(lambda: ("template_held", "demo/all") in self.conditions())
        render.expect_in("log", "the file is not written")
        self.assertEqual(render.read("out"), "")
        self.ask("PUT", "/services/store", {"port": 3})
        render.expect("out", "127.0.0.1:2 3 1")
        self.ask("DELETE", "/services/store")
        self.ask("DELETE", "/state/allowed%2Fa")
        render.expect("out", "127.0.0.1:2 3 0")
        render.stop()
        self.ask("DELETE", "/services/shop")
        render.start().expect("out", "127.0.0.1:1 3 0")
        render.expect_in("log", "the list 'db' has 0 entries, so it keeps its last ones")

    @pytest.mark.skipif(os.geteuid() != 0, reason="mounts a folder")
    def test_a_folder_that_all_may_write_is_read_only_on_a_read_only_mount(self):
        render = self.renderer("")
        folder = render.folder / "render.d"
        folder.mkdir()
        folder.chmod(0o777)
        render.write("render.d/a.toml", of_key("mounted", "a").replace('"a"', '"../a"'))
        self.assertIn("other users can change", render.run("--check", code=FAILED))
        render.run("--check", prefix=("unshare", "--mount", "sh", "-c",
                                      'mount --bind -o ro "$0" "$0" && exec "$@"', folder))

    def test_without_a_mode_a_new_file_honours_the_umask(self):
        self.put("masked", "secret")
        for umask, mode in (("077", 0o600), ("027", 0o640), ("022", 0o644), ("000", 0o644)):
            render = self.renderer(
                of_key("masked", "new") + 'check = ["cp", "-p", "{file}", "staged"]\n'
                + of_key("masked", "old") + of_key("masked", "named") + 'mode = "0664"\n')
            render.write("old", "before").chmod(0o604)
            render.run("--once", prefix=("sh", "-c", f'umask {umask}; exec "$@"', "sh"))
            modes = {name: (render.folder / name).stat().st_mode & 0o777
                     for name in ("new", "staged", "old", "named", "state")}
            self.assertEqual(modes, {"new": mode, "staged": mode, "old": 0o604, "named": 0o664,
                                     "state": 0o700})

    def test_its_commands_and_its_program_get_its_overlay(self):
        self.put("given", "1")
        for variable, flags in (("", ()), ("demo", ()), ("prod", ("-o", "demo"))):
            render = self.renderer(
                of_key("given") + QUICK + "".join(
                    f'{step} = ["sh", "-c", "echo $GRAPEVINE_OVERLAY > {step}"]\n'
                    for step in ("check", "reload")))
            render.run(*flags, "--exec", "--", "sh", "-c", 'echo $GRAPEVINE_OVERLAY > "$0"',
                       render.folder / "program", prefix=("env", f"GRAPEVINE_OVERLAY={variable}"))
            self.assertEqual([render.read(name) for name in ("check", "program")], ["demo\n"] * 2)
            self.put("given", f"after {variable}")
            render.run("--once", *flags, prefix=("env", f"GRAPEVINE_OVERLAY={variable}"))
            self.assertEqual(render.read("reload"), "demo\n")

    def test_by_hand_it_prints_and_writes_nothing(self):
        self.put("hand", "new")
        render = self.renderer(of_key("hand", text="{{value}}\n") + 'mode = "0600"')
        render.write("out", "old\n")
        shown = render.run("--dry-run")
        self.assertIn("-old\n+new\n", shown)
        self.assertIn("mode 0644 becomes 0600", shown)
        self.assertEqual(sorted(os.listdir(render.folder)), ["out", "render.toml"])
        file = render.write("in", "{{self.name}} {{#keys}}{{value}}{{/keys}}\n")
        self.assertEqual(self.one.run("render", file, "--keys", "hand"), (0, "one new\n", ""))
        self.assertEqual(json.loads(self.one.run("render", "--json")[1])["self"]["name"], "one")
        render.spawn(BINARY, "render", file, "--keys", "hand", "--watch", *render.command()[-2:])
        render.expect("log", "one new\n")
        self.put("hand", "newer")
        render.expect("log", "one new\none newer\n")
        for wrong in (["--exec"], ["--respawn"], ["--watch"], [file], ["--once", "--dry-run"]):
            render.run(*wrong, code=USAGE)

    def test_it_waits_for_a_daemon_that_is_away(self):
        daemon = self.enterContext(self.agent("three", *self.seed))
        render = self.renderer(of_key("away") + QUICK, daemon)
        self.put("away", "1")
        render.start().expect("out", "1")
        daemon.stop()
        render.run("--dry-run", code=UNREACHABLE)
        render.expect_in("log", "render_waiting")
        self.put("away", "2")
        daemon.start()
        render.expect("out", "2")

    def test_it_follows_the_labels_of_its_own_host_and_many_keys(self):
        self.ask("POST", "/state", {"values": {f"many0/{each}": "v" for each in range(250)}},
                 self.two)
        render = self.renderer(
            of_key("many0/0", text="{{{self.labels}}}") + QUICK +
            "".join(of_key(f"many{each}/", f"f{each}") for each in range(33)), self.two).start()
        render.expect("f0", "v" * 250)
        self.put("many32%2Fk", "w")
        render.expect("f32", "w")
        render.expect("out", "{}")
        (self.two.folder / "grapevine.toml").write_text('labels = { dc = "fra" }')
        self.two.process.send_signal(signal.SIGHUP)
        render.expect("out", '{"dc":"fra"}')

    @pytest.mark.smoke
    def test_real_parsers_read_back_what_was_written(self):
        line = "a \"b\" 'c' $HOME `id` \\ #;{}: ü😀\\"
        lines = line + "\n\r\t\x7f\x85\u2028"
        self.put("one-line", line)
        self.put("lines", lines)
        render = self.renderer(of_key("one-line", "sh", 'V="{{value}}"', "shell") +
                               of_key("lines", "json", '{"v": "{{value}}"}', "json") +
                               of_key("lines", "yaml", 'v: "{{value}}"', "yaml") +
                               of_key("lines", "toml", 'v = "{{value}}"', "toml"))
        render.run("--once")
        for name, load in (("json", json.loads), ("yaml", yaml.safe_load), ("toml", tomllib.loads)):
            self.assertEqual(load(render.read(name)), {"v": lines})
        self.assertEqual(subprocess.check_output(["sh", "-c", '. ./sh; printf %s "$V"'],
                                                 cwd=render.folder).decode(), line)

    def test_failures_leave_the_old_file(self):
        self.put("fail", "new")
        for setting, said in (('check = ["grep", "old", "{file}"]', "grep ended with code 1"),
                              ('reload = ["sh", "-c", "cat out >&2; grep old out"]', "code 1: new"),
                              ('reload = ["sleep", "100"]\ntimeout = "50ms"', "longer than 50 ms"),
                              ('reload = ["./none"]', "cannot start")):
            render = self.renderer(of_key("fail") + setting)
            render.write("out", "old")
            self.assertIn(said, render.run("--once", code=FAILED))
            self.assertEqual(render.read("out"), "old")
            self.assertEqual(sorted(os.listdir(render.folder)), ["out", "render.toml", "state"])
        (render.folder / "out").unlink()
        (render.folder / "out").symlink_to(render.write("other", "old"))
        self.assertIn("to which this link points", render.run("--once", code=FAILED))

    @unittest.skipIf(os.geteuid() != 0, "only root can be another user")
    def test_rights_stay_and_commands_have_their_user(self):
        self.put("rights", "new")
        nobody = pwd.getpwnam("nobody")
        render = self.renderer(of_key("rights", "new") + 'owner = "nobody:root"\nmode = "0640"\n' +
                               of_key("rights") + 'user = "nobody"\n'
                               'reload = ["sh", "-c", "echo $(id -un; id -G; cat out) > who"]')
        render.write("who", "").chmod(0o666)
        out = render.write("out", "old")
        os.chown(out, nobody.pw_uid, 7)
        out.chmod(0o440)
        render.run("--once")
        for file, mode, group in ((out, 0o100440, 7), (render.folder / "new", 0o100640, 0)):
            found = file.stat()
            self.assertEqual((found.st_mode, found.st_uid, found.st_gid),
                             (mode, nobody.pw_uid, group))
        self.assertEqual(render.read("who"), f"nobody {nobody.pw_gid} new\n")

    def test_extended_attributes_stay(self):
        self.put("attributes", "new")
        render = self.renderer(of_key("attributes"))
        try:
            os.setxattr(render.write("out", "old"), "user.note", b"kept")
        except OSError as failure:
            self.skipTest(f"the temporary folder has none: {failure}")
        render.run("--once")
        self.assertEqual(render.read("out"), "new")
        self.assertEqual(os.getxattr(render.folder / "out", "user.note"), b"kept")

    def test_a_bind_mount_is_written_in_place(self):
        own = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
        if subprocess.run([*own, "true"], capture_output=True, check=False).returncode:
            self.skipTest("this user can make no mount namespace")
        self.put("mount", "new")
        render = self.renderer(of_key("mount") + "block = true")
        block = "mine\n# BEGIN grapevine out #\n{}\n# END grapevine out #\nyours\n".format
        mount = f'mount --bind {render.write("real", block("longer"))} {render.write("out", "")}'
        said = render.run("--once", prefix=[*own, "sh", "-c", f'{mount} && exec "$@"', "sh"])
        self.assertIn("written in place, because it is a mount point", said)
        self.assertEqual(render.read("real"), block("new"))

    def test_sighup_takes_only_a_valid_configuration(self):
        self.put("hup", "1")
        render = self.renderer(of_key("hup") + QUICK).start()
        render.expect("out", "1")
        render.write("render.toml", "[")
        render.process.send_signal(signal.SIGHUP)
        render.expect_in("log", "its previous definition stays")
        self.put("hup", "2")
        render.expect("out", "2")
        render.write("render.toml", of_key("hup", text="{{value}}!"))
        render.process.send_signal(signal.SIGHUP)
        render.expect("out", "2!")

    def test_sighup_keeps_a_working_template_instead_of_one_with_a_misspelt_tag(self):
        self.put("typo", "1")
        render = self.renderer(of_key("typo") + QUICK).start()
        render.expect("out", "1")
        render.write("render.toml", of_key("typo", text="{{valeu}}") + QUICK)
        render.process.send_signal(signal.SIGHUP)
        render.expect_in("log", "'valeu' is not known here (its previous definition stays")
        self.put("typo", "2")
        render.expect("out", "2")

    def test_sighup_takes_a_file_that_already_had_a_misspelt_tag_in_an_unused_section(self):
        unused = "{{^key}}{{valeu}}{{/key}}"
        self.put("unused", "1")
        render = self.renderer(of_key("unused", text="{{value}}" + unused) + QUICK).start()
        render.expect("out", "1")
        render.write("render.toml", of_key("unused", text="{{value}}!" + unused) + QUICK)
        render.process.send_signal(signal.SIGHUP)
        render.expect("out", "1!")

    def test_exec_restarts_its_program_and_kills_one_that_hangs(self):
        render = self.renderer(of_key("exec") + QUICK + "read.k.minimum = 1")
        script = f"cd {render.folder}; trap '' TERM; cat out >> seen; exec sleep 1000"
        render.start("--grace", "100ms", "--exec", "--", "sh", "-c", script)
        render.expect_in("log", "template_held")
        self.put("exec", "1")
        render.expect("seen", "1")
        self.put("exec", "2")
        render.expect("seen", "12")
        render.stop()
        self.assertEqual(render.read("log").count("started sh"), 2)
        render.run("--exec", "--", "sh", "-c", "exit 7", code=7)
        render.run("--exec", "--", render.folder / "none", code=127)
        render.start("--respawn", "--exec", "--", "true")
        render.wait(lambda: render.read("log").count("started true") > 1)

    def test_exec_returns_to_the_old_file_and_can_send_a_signal(self):
        self.put("trial", "good")
        self.put("signal", "1")
        render = self.renderer(of_key("trial") + QUICK +
                               of_key("signal", "other") + QUICK + 'program = "SIGUSR1"')
        script = (f"cd {render.folder}; read v < out; [ $v = good ] || exit 3; "
                  "trap 'cat other >> seen' USR1; echo $v >> seen; while :; do sleep 0.1; done")
        render.start("--exec", "--", "sh", "-c", script).expect("seen", "good\n")
        self.put("signal", "2")
        render.expect("seen", "good\n2")
        self.put("trial", "bad")
        render.expect_in("seen", "good\n2good\n")
        render.expect_in("log", "template_failing (out): sh ended with code 3")

    def test_hosts_agree_on_numbers(self):
        config = ('[template.n]\ntarget = "out"\nformat = "text"\n'
                  'text = "{{#n}}{{number}}{{host}}{{/n}}"\n'
                  f'read.n = {{ service = "numbered", numbers = "n" }}\n{QUICK}')
        renders = [self.renderer(config, daemon).start() for daemon in (self.one, self.two)]
        for daemon, text in ((self.two, "1two"), (self.one, "1two2one")):
            self.ask("PUT", "/services/numbered", {}, daemon)
            for render in renders:
                render.expect("out", text)

    def test_the_next_turn_waits_for_health(self):
        config = of_key("turn") + QUICK + 'turns = "turning"\nturn_pause = "0s"'
        self.put("turn", "1")
        self.ask("PUT", "/services/turning", {}, self.two)
        self.renderer(config).start().expect("out", "1")
        second = self.renderer(config, self.two)
        second.wait(lambda: "acting" in self.ask("GET", "/state?prefix=render/turns/",
                                                 daemon=self.two).text)
        second.start().expect_in("log", "waiting for the turn")
        self.assertEqual(second.read("out"), "")
        self.ask("PUT", "/services/turning", {})
        second.expect("out", "1")

    def test_kill_9_leaves_whole_files_and_no_mixed_group(self):
        names = [f"f{number}" for number in range(8)]
        render = self.renderer(
            "".join(of_key("kill", name, "{{value}}\n" * 2000) + 'group = "g"\nread.k.minimum = 1\n'
                    for name in names)
            + '[group.g]\nreload = ["sh", "-c", "echo $(head -qn1 f?) >> seen"]')
        self.put("kill", "first")
        render.run("--once")
        dice, mixed = random.Random(SEED), 0

        def versions():
            texts = [render.read(name) for name in names]
            found = [text.partition("\n")[0] for text in texts]
            self.assertTrue(texts == [f"{each}\n" * 2000 for each in found], f"torn, seed {SEED}")
            return found

        for number in map(str, range(100)):
            self.put("kill", number)
            render.start()
            # Most rounds aim at the swap, which is short. The others end anywhere.
            aimed = dice.random() < 0.7
            end = time.monotonic() + (PATIENCE if aimed else dice.uniform(0, 0.06))
            count = dice.randint(1, len(names))
            while versions().count(number) < count and time.monotonic() < end:
                pass
            render.process.kill()
            render.process.wait()
            mixed += len(set(versions())) > 1
            if dice.random() < 0.5:  # Otherwise the next round may kill the repair.
                self.ask("DELETE", "/state/kill")
                self.assertIn("minimum", render.run("--once", code=FAILED))
                self.assertEqual(len(set(versions())), 1, f"seed {SEED}")
        self.put("kill", "last")
        render.run("--once")
        seen = [set(line.split()) for line in render.read("seen").splitlines()]
        self.assertEqual(({len(each) for each in seen}, seen[-1]), ({1}, {"last"}), f"seed {SEED}")
        self.assertEqual(list(render.folder.glob(".*")), [])
        print(f"{mixed} of 100 kills were in the middle of a swap")

    def test_wrong_configurations_are_refused_with_cause_and_cure(self):
        good, handler = of_key("k"), '[handler.h]\ncommand = ["true"]\n'
        chosen = 'read.w.service = "w"\nread.w.choose = true\n'
        for config, said in (
                (good.replace("target", "traget"), "toml:2: template.out.traget: unknown key"),
                (good.replace('format = "text"', ""), "format: is missing"),
                (of_key("k", form="jsno"), "did you mean json?"),
                (of_key("k", text="{{#x}}"), "line 1: the section"),
                (good + 'reload = "a; b"', "wrong type"), (good + "reload = []", "1 to 32"),
                (good + 'mode = "0999"', "not a mode"), (good + 'quiet = "1"', "no unit"),
                (good + 'user = "no-such"', "no user"), (good + 'owner = ":no-such"', "no group"),
                (good + 'group = "g"', "no such group"), ("[group.g]", "has no template"),
                (good + 'group = "g"\nsplay = "1s"\n[group.g]', "belongs into [group.g]"),
                (good + good.replace(".out", ".b"), "occurs twice"),
                (good + "read.k.minimum = -1", "out of range"),
                (good + "read.x = {}", "what it reads"), ("[[template]]", "template.NAME"),
                (good + "read.p.problems = true", "only for handlers"),
                (handler + 'read.p = { problems = true, hosts = ["a=b"] }', "not for problems"),
                (handler + "read.p = { members = true, due = true }", "only for problems"),
                (good + "read.k.choose = true", "only for services"),
                (good + chosen.replace('"w"', '"*"'), "one list for each service"),
                (good + chosen + 'read.w.status = ["passing"]', "either choose or status"),
                (good + chosen + 'read.w.numbers = "n"', "either choose or numbers"),
                *((good + chosen + f'read.w.hosts = ["{each}"]', f"cannot choose by '{each}'")
                  for each in ("a!=b", "a=b*", "name=a", "id=a")),
                (handler + chosen + 'run = "one"', "either run or choose"),
                (handler, "would never run"), (handler + 'events = ["a*"]', "handler.h.events"),
                (handler + 'query = "version"', "built-in"),
                (handler + 'style = "serf"\non = ["member-jion"]', "member-join?")):
            with self.subTest(said):
                shown = self.renderer(config).run("--check", code=FAILED)
                self.assertIn(said, shown)
                self.assertIn("cure: ", shown)
        render = self.renderer(good)
        (render.folder / "render.toml").chmod(0o666)
        self.assertIn("other users can change", render.run("--check", code=FAILED))

    def test_limits_of_the_configuration(self):
        handler = '[handler.h{}]\ncommand = ["true"]\nquery = "q"\n'.format
        chosen = ('[template.t{0}]\ntarget = "t{0}"\nformat = "text"\ntext = "x"\n'
                  'read.w = {{ service = "w{0}", choose = true }}\n').format
        for limit, config in (
                (256, lambda count: "".join(map(chosen, range(count)))),
                (4096, lambda count: "".join(of_key("k", f"t{each}") for each in range(count))),
                (64, lambda count: "".join(map(handler, range(count)))),
                (64, lambda count: of_key("k", "n" * count)),
                (256, lambda count: of_key("k" * count)),
                (32, lambda count: of_key("k") + f"check = {['x'] * count}"),
                (1 << 20, lambda count: "#" * count)):
            self.renderer(config(limit)).run("--check")
            self.assertIn(str(limit), self.renderer(config(limit + 1)).run("--check", code=FAILED))

    def test_the_daemon_limits_what_is_reported(self):
        good = {"name": "render_loop", "subject": "s", "text": "t" * 1024, "cure": ""}
        for conditions, is_taken in (([good] * 32, True), ([good] * 33, False), ([], True),
                                     ([{**good, "text": "t" * 1025}], False),
                                     ([{**good, "name": "disk_failing"}], False)):
            answer = self.one.ask_overlay("PUT", "/conditions",
                                          {"reporter": "r", "conditions": conditions})
            self.assertEqual(answer.status // 100, 2 if is_taken else 4, answer.text)


class Restarts(RenderTest):
    def test_a_grace_keeps_a_member_only_while_its_daemon_may_be_restarting(self):
        def template(name, more):
            return (f'[template.{name}]\ntarget = "{name}"\nformat = "words"\n{QUICK}'
                    f'read.m = {{ members = true, hosts = ["name=x*"], minimum = 0{more} }}\n'
                    'text = "[{{#m}}{{name}} {{/m}}]"\n')

        stops, shuts_down, leaves, retires = (
            self.enterContext(self.agent(f"x{number}", *self.seed)) for number in range(1, 5))
        render = self.renderer(template("plain", "") + template("kept", ', grace = "1h"')).start()
        render.expect("kept", "[x1 x2 x3 x4 ]")
        stops.stop()
        render.expect("plain", "[x2 x3 x4 ]")
        os.kill(shuts_down.pid, signal.SIGPWR)
        render.wait(lambda: "the machine shuts down" in shuts_down.log())
        shuts_down.stop()
        leaves.ok("leave")
        retires.ok("retire", "--self")
        render.expect("kept", "[x1 ]")
        self.one.ok("retire", "x1")
        render.expect("kept", "[]")

    def test_the_check_warns_of_commands_that_cannot_run(self):
        render = self.renderer(of_key("k") + 'reload = ["./reload.sh"]\ncheck = ["bare-name"]\n'
                               '[handler.h]\nquery = "q"\ncommand = ["./handle.sh"]\n'
                               '[handler.i]\nquery = "r"\ncommand = ["sh", "plain.sh"]\n')
        render.write("handle.sh", "")
        said = render.run("--check")
        self.assertIn(f"{render.folder}/reload.sh, which is missing", said)
        self.assertIn("handle.sh, which is not executable", said)
        self.assertIn("plain.sh, which is missing", said)
        render.write("plain.sh", "")
        for name in ("reload.sh", "handle.sh"):
            render.write(name, "").chmod(0o700)
        self.assertEqual(render.run("--check"), "the configuration is valid\n")
