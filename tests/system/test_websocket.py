"""Bursts through the WebSocket of an overlay."""

import json
import socket
import threading
import unittest

import pytest

from harness.agents import Agent, Follower
from harness.waiting import PATIENCE, eventually


def frame(**message):
    """With a mask of zeros, which leaves the text as it is."""
    text = json.dumps(message).encode()
    length = bytes([0x80 | len(text)]) if len(text) < 126 else b"\xfe" + len(text).to_bytes(2)
    return b"\x81" + length + bytes(4) + text


class Bursts(unittest.TestCase):
    def setUp(self):
        self.agent = self.enterContext(Agent("--overlay", "demo", "--bind", "127.0.0.1:0",
                                             "--subscriber-topic", "busy"))
        host, _, port = self.agent.run_file["http"].rpartition(":")
        self.socket = self.enterContext(socket.create_connection((host, int(port)), PATIENCE))
        self.socket.sendall(
            b"GET /v1/overlays/demo/stream HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
            b"Connection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
            b"Sec-WebSocket-Version: 13\r\n"
            + f"Authorization: Bearer {self.agent.token}\r\n\r\n".encode())
        self.input = self.enterContext(self.socket.makefile("rb"))
        while self.input.readline() != b"\r\n":
            pass

    def receive(self):
        _, length = self.input.read(2)
        size = int.from_bytes(self.input.read(2)) if length == 126 else length
        return json.loads(self.input.read(size))

    @pytest.mark.smoke
    def test_each_publish_of_a_burst_gets_the_id_of_its_event_and_a_wrong_one_costs_only_itself(
            self):
        sent = [{"id": str(index), "topic": "busy" if index % 7 == 0 else f"t{index % 3}",
                 "payload": str(index).ljust(5000 if index % 500 == 0 else 0)}
                for index in range(3000)]
        frames = [frame(type="publish", **each) for each in sent]
        frames.insert(100, frame(type="publish", id="wrong", topic="a b", payload=""))
        sender = threading.Thread(target=self.socket.sendall,
                                  args=[frame(type="subscribe") + b"".join(frames)])
        sender.start()
        seen = {"published": [], "event": [], "error": []}
        while min(len(seen["published"]), len(seen["event"])) < len(sent):
            message = self.receive()
            seen.setdefault(message["type"], []).append(message)
            self.assertEqual([each["id"] for each in seen["error"][1:]], [])
        sender.join()
        self.assertEqual(seen["error"][0]["id"], "wrong")
        ids = {each["id"]: each["event_id"] for each in seen["published"]}
        self.assertEqual([(each["id"], each["topic"], each["payload"]) for each in seen["event"]],
                         [(ids[each["id"]], each["topic"], each["payload"]) for each in sent])

    def test_what_is_sent_directly_before_the_close_is_published(self):
        follower = Follower(self.agent, "from=oldest")
        self.addCleanup(follower.close)
        payloads = [str(index) for index in range(50)]
        self.socket.sendall(b"".join(frame(type="publish", topic="t", payload=each)
                                     for each in payloads) + b"\x88\x80" + bytes(4))
        eventually(lambda: follower.payloads() == payloads)
