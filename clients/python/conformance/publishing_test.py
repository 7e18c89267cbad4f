"""Limits, receipts and cancellation of publishing. library_test.py runs these tests."""

import asyncio
import http.server
import json
import queue
import threading
import unittest

import grapevine
import grapevine.aio
import grapevine.testing
from grapevine._batch import entry_of, read_entries
from grapevine._publisher import BUFFER_BYTES_MAX, FAILURES_MAX, add_failure


class PublishingTest(unittest.TestCase):
    def connect_to_fake(self) -> grapevine.aio.Client:
        """Its daemon puts each request into `bodies`, and answers with the next of `statuses`."""
        bodies = self.bodies = queue.Queue[bytes]()
        statuses = self.statuses = queue.Queue[int]()

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                bodies.put(self.rfile.read(int(self.headers["Content-Length"])))
                runs = [{"sequence": 2, "count": 1}, {"sequence": 1, "count": 1, "channel": 9}]
                answer = json.dumps({"id": "p-7-1", "publisher": "p", "epoch": 7, "runs": runs})
                self.send_response_only(statuses.get())
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(answer)))
                self.end_headers()
                self.wfile.write(answer.encode())

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        self.addCleanup(server.shutdown)
        return grapevine.aio.Client("test", url=f"http://127.0.0.1:{server.server_port}")

    def test_a_repeated_batch_lacks_a_cancelled_call(self) -> None:
        async def run(client: grapevine.aio.Client) -> None:
            calls = [asyncio.create_task(client.publish(topic)) for topic in "abcd"]
            self.statuses.put(202)
            for _ in range(2):
                await asyncio.to_thread(self.bodies.get)
            calls[1].cancel()
            await asyncio.wait([calls.pop(1)])
            self.statuses.put(503)
            self.statuses.put(202)
            self.assertEqual(await asyncio.gather(*calls), ["p-7-1", "p-7-2", "p-7-1-9"])
            self.assertEqual(list(read_entries(self.bodies.get())), [("c", b""), ("d", b"")])
            await client.close()

        asyncio.run(run(self.connect_to_fake()))

    def test_a_full_buffer_makes_publish_wait(self) -> None:
        async def run(client: grapevine.aio.Client) -> None:
            async with client, client.publisher() as publisher:
                await publisher.publish("a")
                self.bodies.get()
                await publisher.publish("b", bytes(BUFFER_BYTES_MAX - 11))
                waiting = asyncio.create_task(publisher.publish("c"))
                await asyncio.sleep(0)
                self.assertFalse(waiting.done())
                for _ in range(3):
                    self.statuses.put(202)
            self.assertEqual([next(read_entries(self.bodies.get()))[0] for _ in "bc"], ["b", "c"])

        asyncio.run(run(self.connect_to_fake()))

    def test_each_of_many_calls_gets_its_own_receipt_or_error(self) -> None:
        async def run(client: grapevine.aio.Client) -> None:
            async with client:
                events = await client.subscribe()
                calls = [client.publish("t", str(number)) for number in range(1030)]
                *ids, error = await asyncio.gather(
                    *calls, client.publish("a b"), return_exceptions=True
                )
                self.assertIsInstance(error, grapevine.Refused)
                for number, expected in enumerate(ids):
                    event = await anext(events)
                    assert isinstance(event, grapevine.Event)
                    self.assertEqual((event.text, event.id), (str(number), expected))

        with grapevine.testing.Group() as group:
            asyncio.run(run(grapevine.aio.Client(state=group.states[0])))

    def test_too_many_failures_become_one_doubtful_range(self) -> None:
        failures: list[grapevine.PublishFailure] = []
        error, last = grapevine.Closed(), 2 * FAILURES_MAX
        for number in range(0, last + 1, 2):
            add_failure(failures, grapevine.PublishFailure(number, number, error, False))
        self.assertEqual(failures[-1], grapevine.PublishFailure(last - 2, last, error, True))

    def test_a_long_topic_and_a_cut_entry_are_errors(self) -> None:
        self.assertRaises(ValueError, entry_of, "t" * 129, "")
        whole = entry_of("t" * 128, "payload")
        for size in range(1, len(whole)):
            self.assertRaises(ValueError, list, read_entries(whole[:size]))
