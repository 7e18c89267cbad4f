"""Values of the key-value store without JSON or base64."""

import json
import unittest

import pytest

from harness.agents import Agent

VALUES = {"binary": bytes(range(256)), "empty": b"", "limit": b"\n\xff" * 32768, "text": b"{}\n"}


class RawValues(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent("--overlay", "demo", "--bind", "127.0.0.1:0"))

    def put(self, key, value, query=""):
        return self.agent.ask_overlay("PUT", f"/state/{key}?with_value=0{query}", value,
                                      headers={"Content-Type": "application/octet-stream"})

    def get(self, path):
        line, rest = self.agent.ask_overlay("GET", path).body.split(b"\n", 1)
        return json.loads(line), rest

    @pytest.mark.smoke
    def test_values_arrive_unchanged_alone_and_in_lists(self):
        for key, value in VALUES.items():
            written = self.put(key, value, "&ttl_ms=3600000").json
            self.assertEqual(self.get(f"/state/{key}?raw=1"),
                             ({**written, "value_bytes": len(value)}, value))
        self.agent.ok("state", "count", "count", "1")
        page, rest = self.get("/state?raw=1")
        self.assertEqual([entry.get("value_bytes") for entry in page["entries"]],
                         [256, None, 0, 65536, 3])
        self.assertEqual((page["next"], rest), (None, b"".join(VALUES.values())))
        self.assertEqual(self.get("/state?raw=1&limit=1")[0]["next"], "binary")

    def test_a_refused_write_changes_nothing(self):
        self.assertEqual(self.put("key", bytes(65537)).status, 413)
        self.assertEqual(self.agent.ask_overlay("PUT", "/state/key?with_value=no", b"x").status,
                         400)
        self.assertEqual(self.agent.ask_overlay("GET", "/state/key?raw=1").status, 404)
