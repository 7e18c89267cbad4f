"""Limited tokens and the log of changes, on a real daemon."""

import hashlib

import pytest

from harness.discovery import Case, Request
from harness.state_files import change
from harness.waiting import becomes


class Tokens(Case):
    def setUp(self) -> None:
        self.one = self.start("one", "--consul-bind", "127.0.0.1:0")
        self.token = self.one.ok("token", "create", "web", "--scope", "publish", "--service",
                             "web", "--key-prefix", "web/", "--topic", "web.>").strip()

    def native(self, method: str, path: str, body: object = None) -> int:
        return int(self.one.ask_overlay(method, path, body, token=self.token).status)

    def consul(self, method: str, path: str, body: object = None) -> int:
        return int(Request(self.one, path, method, body, self.token).answer().status)

    @pytest.mark.smoke
    def test_the_limits_of_a_token_survive_a_restart(self) -> None:
        self.one.stop()
        self.one.start()
        self.assertRegex(self.one.ok("token", "list"), r"publish +\* +web +web/ +web\.> +web/")
        becomes(lambda: self.native("PUT", "/state/web%2Fa", {"value": "1"}), 200)
        self.assertEqual(self.native("DELETE", "/state/config%2Fdb%2Furl"), 403)
        self.assertEqual(self.native("POST", "/events", {"topic": "db.up", "payload": ""}), 403)
        self.assertEqual(self.consul("DELETE", "kv/?recurse"), 403)

    def writes(self) -> set[str]:
        """The kinds of data in which the token may write "db"."""
        becomes(lambda: self.one.ask_overlay("GET", "/services").status, 200)
        statuses = {
            "service": self.native("PUT", "/services/db", {"port": 1}),
            "key": self.native("PUT", "/state/db", {"value": "1"}),
            "topic": self.native("POST", "/events", {"topic": "db", "payload": ""}),
            "record": self.native("PUT", "/record/db", {"value": "1"})}
        through_consul = {
            "service": self.consul("PUT", "agent/service/register", {"Name": "db"}),
            "key": self.consul("PUT", "kv/db")}
        for kind, status in [*statuses.items(), *through_consul.items()]:
            self.assertTrue(status < 300 or status == 403, (kind, status))
            self.assertEqual(status == 403, statuses[kind] == 403, kind)
        return {kind for kind, status in statuses.items() if status != 403}

    def test_a_token_with_one_limit_writes_only_what_it_names(self) -> None:
        everything = {"service", "key", "topic", "record"}
        cases = [
            ("--service db", {"service"}, r"db +\(none\) +\(none\) +\(none\)"),
            ("--key-prefix d", {"key", "record"}, r"\(none\) +d +\(none\) +d"),
            ("--topic db", {"topic"}, r"\(none\) +\(none\) +db +\(none\)"),
            ("--service * --key-prefix * --topic >", everything, r"\*( +\(all\)){3}"),
            ("", everything, r"\(all\)( +\(all\)){3}")]
        tokens = [self.one.ok("token", "create", f"t{number}", "--scope", "publish", *flags.split())
                  for number, (flags, _, _) in enumerate(cases)]
        self.one.restart()
        listed = self.one.ok("token", "list")
        for number, (flags, kinds, shown) in enumerate(cases):
            self.token = tokens[number].strip()
            self.assertEqual(self.writes(), kinds, flags)
            self.assertRegex(listed, rf"t{number} +publish +\* +{shown}")

    def test_a_limited_token_reports_no_conditions_of_the_host(self) -> None:
        report = {"reporter": "render", "conditions": [
            {"name": "template_failing", "subject": "haproxy", "text": "forged", "cure": ""}]}
        becomes(lambda: self.one.ask_overlay("GET", "/services").status, 200)
        self.assertEqual(self.native("PUT", "/conditions", report), 403)
        self.token = self.one.ok("token", "create", "render", "--scope", "publish",
                                 "--key-prefix", "*").strip()
        self.assertEqual(self.native("PUT", "/conditions", report), 204)

    def test_an_id_that_another_service_has_taken_is_named_as_the_cause(self) -> None:
        becomes(lambda: self.native("PUT", "/services/api", {"name": "web", "port": 1}), 200)
        token = self.one.ok("token", "create", "api", "--scope", "publish", "--service", "api")
        refused = self.one.ask_overlay("PUT", "/services/api", {"port": 2}, token=token.strip())
        self.assertEqual(refused.status, 403)
        self.assertIn("'api' is taken by an instance of the service 'web'", refused.json["detail"])
        self.assertIn("grapevine service deregister api", refused.json["cure"])
        self.one.ok("service", "deregister", "api")
        self.token = token.strip()
        self.assertEqual(self.native("PUT", "/services/api", {"port": 2}), 200)

    def test_a_stored_token_whose_empty_lists_mean_all_keeps_its_rights(self) -> None:
        def text(content: str) -> bytes:
            return bytes([len(content)]) + content.encode()

        publish_on_all = b"\x01\x01\x01" + text("*")
        rows = [
            (publish_on_all + text("web"), {"key", "topic", "record"}, r"web( +\(all\)){3}"),
            (b"\x7f\x01" + text("web/") + b"\x00" + publish_on_all, {"service", "topic", "record"},
             r"\(all\) +web/ +\(all\) +\(all\)"),
            (b"\x7f\x00\x01" + text("web") + publish_on_all, {"service", "key", "record"},
             r"\(all\) +\(all\) +web +\(all\)")]
        tokens = ["gv_" + str(number) * 43 for number in range(len(rows))]
        self.one.stop()
        for number, (rights, _, _) in enumerate(rows):
            row = (text(hashlib.sha256(tokens[number].encode()).hexdigest()) + text(f"t{number}")
                   + bytes(8) + rights)
            change(self.one.state / "state.db",
                   f"INSERT INTO entries VALUES ('tokens', '{number:016}', x'{row.hex()}')")
        self.one.start()
        for number, (_, kinds, shown) in enumerate(rows):
            self.token = tokens[number]
            self.assertEqual(self.writes(), kinds)
            self.assertRegex(self.one.ok("token", "list"), rf"t{number} +publish +\* +{shown}")

    def test_a_new_token_is_for_the_overlay_of_the_environment(self) -> None:
        for flags, status in (((), 403), (("--overlay", "demo"), 200), (("--overlay", "*"), 200)):
            self.token = self.one.ok("token", "create", "--scope", "read", *flags,
                                     GRAPEVINE_OVERLAY="staging").strip()
            self.assertEqual(self.native("GET", "/members"), status, flags)

    def test_a_limit_on_a_reader_is_refused_with_its_cure(self) -> None:
        code, out, err = self.one.run("token", "create", "--scope", "read", "--topic", "order.>")
        self.assertNotEqual(code, 0)
        self.assertEqual(out, "")
        self.assertIn("leave the limit out, or add the scope publish", err)

    @pytest.mark.smoke
    def test_consul_gives_keys_only_with_a_token_or_an_explicit_read(self) -> None:
        self.one.ok("state", "put", "password", "hunter2")
        self.token = ""
        self.assertEqual(self.consul("GET", "catalog/services"), 200)
        self.assertEqual(self.consul("GET", "agent/members"), 200)
        for path in ("kv/password", "kv/absent", "kv/?keys", "kv/?recurse&index=1", "event/list"):
            self.assertEqual(self.consul("GET", path), 403, path)
        self.token = self.one.ok("token", "create", "--scope", "read").strip()
        self.assertEqual(self.consul("GET", "kv/password"), 200)
        self.token = ""
        self.one.arguments += ["--consul-anonymous", "read"]
        self.one.restart()
        self.assertEqual(self.consul("GET", "kv/password"), 200)
        self.assertEqual(self.consul("PUT", "kv/password"), 403)

    @pytest.mark.smoke
    def test_the_log_names_who_changed_what(self) -> None:
        becomes(lambda: self.native("PUT", "/state/web%2Fa", {"value": "hunter2"}), 200)
        self.assertEqual(self.native("DELETE", "/state/web%2Fa"), 204)
        self.assertEqual(self.consul("DELETE", "kv/web/?recurse"), 200)
        becomes(lambda: 'audit: consul DELETE "kv/web/"' in self.one.log(), True)
        log = self.one.log()
        self.assertRegex(log, 'audit: createToken name="web" .* by token "root"')
        self.assertRegex(log, r'key="web/a" by token "web" \(\w{16}\) from 127\.0\.0\.1')
        for secret in (self.token, "hunter2"):
            self.assertNotIn(secret, log)
