"""Limited tokens and the log of changes, on a real daemon."""

import pytest

from harness.discovery import Case, Request
from harness.waiting import becomes


class Tokens(Case):
    def setUp(self) -> None:
        self.one = self.start("one", "--consul-bind", "127.0.0.1:0")
        self.token = self.one.ok("token", "create", "web", "--scope", "publish", "--service",
                             "web", "--key-prefix", "web/", "--topic", "web.>").strip()

    def native(self, method: str, path: str, body: object = None) -> int:
        return int(self.one.ask_overlay(method, path, body, token=self.token).status)

    def consul(self, method: str, path: str) -> int:
        return int(Request(self.one, path, method, token=self.token).answer().status)

    @pytest.mark.smoke
    def test_the_limits_of_a_token_survive_a_restart(self) -> None:
        self.one.stop()
        self.one.start()
        self.assertRegex(self.one.ok("token", "list"), r"publish +\* +web +web/ +web\.>")
        becomes(lambda: self.native("PUT", "/state/web%2Fa", {"value": "1"}), 200)
        self.assertEqual(self.native("DELETE", "/state/config%2Fdb%2Furl"), 403)
        self.assertEqual(self.native("POST", "/events", {"topic": "db.up", "payload": ""}), 403)
        self.assertEqual(self.consul("DELETE", "kv/?recurse"), 403)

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
