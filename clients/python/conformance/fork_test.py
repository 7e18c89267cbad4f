"""What the child of a fork can do with a client that its parent has made."""

import asyncio
import contextlib
import ctypes
import logging
import os
import signal
import tempfile
import threading
import time
import traceback
import unittest
from collections.abc import Callable, Iterator
from unittest import mock

import grapevine
import grapevine.aio
import grapevine.testing

DEADLINE_SECONDS = 40


def fork_without_hooks() -> int:
    """Forks as a server that is written in C does."""
    return int(ctypes.PyDLL(None).fork())


class ForkTest(unittest.TestCase):
    group: grapevine.testing.Group

    @classmethod
    def setUpClass(cls) -> None:
        cls.group = grapevine.testing.Group()
        cls.addClassCleanup(cls.group.close)

    def setUp(self) -> None:
        self.client = self.group.client()
        self.other = self.group.client()
        self.addCleanup(self.client.close)
        self.addCleanup(self.other.close)

    @contextlib.contextmanager
    def child(
        self, work: Callable[[], object], fork: Callable[[], int] = os.fork
    ) -> Iterator[None]:
        """Forks at once. The child works after the block, and the test fails if the work does."""
        reader, writer = os.pipe()
        if (process_id := fork()) == 0:
            try:
                signal.alarm(DEADLINE_SECONDS)
                os.read(reader, 1)
                work()
            except BaseException:
                traceback.print_exc()
                os._exit(1)
            os._exit(0)
        try:
            yield
        finally:
            os.write(writer, b"!")
            status = os.waitpid(process_id, 0)[1]
            os.close(reader)
            os.close(writer)
        self.assertEqual(os.waitstatus_to_exitcode(status), 0)

    def in_child(self, work: Callable[[], object], fork: Callable[[], int] = os.fork) -> None:
        with self.child(work, fork):
            pass

    def ports(self, name: str) -> list[int]:
        return [each["port"] for each in self.other.request("GET", f"services/{name}")["instances"]]

    def wait_for_ports(self, name: str, ports: list[int]) -> None:
        deadline = time.monotonic() + DEADLINE_SECONDS / 2
        while self.ports(name) != ports and time.monotonic() < deadline:
            time.sleep(0.01)
        self.assertEqual(self.ports(name), ports)

    def read_own_key(self, key: str) -> None:
        for _ in range(100):
            entry = self.client.get(key)
            self.assertEqual(entry and entry.key, key)

    def test_a_child_reads_the_present_value_of_a_followed_key(self) -> None:
        self.other.put("flags/a", "old")
        flags = self.client.follow("flags/")
        with mock.patch("grapevine._keys.GRACE_SECONDS", DEADLINE_SECONDS):
            with self.child(lambda: self.assertEqual(flags.text("flags/a"), "new")):
                self.other.put("flags/a", "new")

    def test_each_process_gets_the_answers_to_its_own_requests(self) -> None:
        def work(fork: Callable[[], int]) -> None:
            self.read_own_key("a")
            if (process_id := fork()) == 0:
                signal.alarm(DEADLINE_SECONDS)
                return self.read_own_key("b")
            self.read_own_key("a")
            self.assertEqual(os.waitpid(process_id, 0)[1], 0)

        self.client.put("a", "")
        self.client.put("b", "")
        self.in_child(lambda: work(os.fork))
        self.in_child(lambda: work(fork_without_hooks))

    @mock.patch("grapevine._lookup._OWN_LIST_SECONDS_MAX", DEADLINE_SECONDS)
    def test_a_lookup_is_current_at_its_first_read_and_follows_changes(self) -> None:
        lookup = self.client.lookup("db")

        def work() -> None:
            self.assertEqual([each.port for each in lookup.instances], [1])
            self.other.register("db", 2)
            self.assertTrue(lookup.wait(2))

        with self.child(work):
            self.other.register("db", 1)
            lookup.wait()

    def test_a_wait_does_not_count_the_instances_of_the_parents_copy(self) -> None:
        registration = self.other.register("gone", 1)
        lookup = self.client.lookup("gone")
        lookup.wait()
        with self.child(lambda: self.assertFalse(lookup.wait(1, timeout=0))):
            registration.close()
            self.wait_for_ports("gone", [])

    def test_a_lookup_of_asyncio_follows_changes(self) -> None:
        client = grapevine.aio.Client(state=self.group.states[0])
        self.addCleanup(lambda: asyncio.run(client.close()))
        lookup = asyncio.run(client.lookup("later"))
        with self.child(lambda: asyncio.run(lookup.wait())):
            self.other.register("later", 1)

    def test_a_lookup_keeps_its_copy_while_the_daemon_is_away(self) -> None:
        def work() -> None:
            with self.assertLogs("grapevine"):
                self.assertEqual(len(lookup.instances), 1)

        with grapevine.testing.Group() as group:
            group.client().register("kept", 1)
            lookup = group.client().lookup("kept")
            lookup.wait()
            group.kill(0)
            self.in_child(work)

    def test_a_child_takes_the_saved_list_if_its_parent_had_none(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.dict(os.environ, GRAPEVINE_LISTS=folder))
        with grapevine.testing.Group() as group:
            group.client().register("saved", 1)
            group.client().lookup("saved").wait()
            group.kill(0)
            os.chmod(folder, 0o755)
            lookup = group.client().lookup("saved")
            self.assertEqual(lookup.instances, [])
            os.chmod(folder, 0o700)
            self.in_child(lambda: self.assertEqual(len(lookup.instances), 1))
            self.in_child(lambda: self.assertEqual(lookup.call(lambda each: each.port), 1))
            self.in_child(lambda: self.assertTrue(group.client().lookup("saved").pick()))

    def test_parent_and_child_both_get_the_later_events(self) -> None:
        subscription = self.client.subscribe("news")

        def read(*texts: str) -> None:
            for text in texts:
                self.assertEqual(getattr(next(subscription), "text"), text)

        self.other.publish("news", "read")
        self.other.publish("news", "unread")
        read("read")
        with self.child(lambda: read("unread", "later")):
            self.other.publish("news", "later")
            read("unread", "later")

    def test_parent_and_child_each_report_their_own_progress(self) -> None:
        subscription = self.client.subscribe("progress")

        def read_until_behind(count: int, expected: list[int]) -> None:
            for _ in range(count):
                next(subscription)
            deadline = time.monotonic() + DEADLINE_SECONDS / 2
            while behind() != expected and time.monotonic() < deadline:
                time.sleep(0.01)
            self.assertEqual(behind(), expected)

        def behind() -> list[int]:
            clients = self.other.request("GET", "clients")["clients"]
            return sorted(each["behind_items"] for each in clients if "progress" in each["topics"])

        self.other.publish("progress")
        read_until_behind(1, [0])
        with self.child(lambda: read_until_behind(3, [2, 4])):
            for _ in range(5):
                self.other.publish("progress")
            read_until_behind(1, [4])

    def test_only_the_parent_sends_what_a_publisher_has_buffered(self) -> None:
        publisher, subscription = self.client.publisher(), self.other.subscribe("buffered")

        def send(text: str) -> None:
            publisher.publish("buffered", text)
            publisher.flush()

        with contextlib.ExitStack() as stack:
            with publisher._changed.lock:  # Its thread cannot take the event before the fork.
                publisher.publish("buffered", "a")
                stack.enter_context(self.child(lambda: send("c")))
            send("b")
        self.assertEqual([getattr(next(subscription), "text") for _ in "abc"], list("abc"))

    def test_a_child_cannot_change_the_instance_of_its_parent(self) -> None:
        registration = self.client.register("web", 1)
        subscription = self.client.subscribe("marker")

        def work() -> None:
            self.assertRaises(grapevine.Closed, registration.report, "critical")
            self.assertRaises(grapevine.Closed, registration.wait_for_drain)
            self.assertRaises(grapevine.Closed, registration.drain)
            registration.close()
            self.client.close()

        with self.assertNoLogs("grapevine"):
            self.in_child(work)
            self.in_child(self.client.close)
            self.other.publish("marker")
            subscription.get(DEADLINE_SECONDS)
        self.wait_for_ports("web", [1])

    def test_an_instance_ends_with_the_parent_while_children_live(self) -> None:
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)

        def parent() -> None:
            os.close(writer)
            self.client.register("orphan", 1)
            if os.fork() == 0:
                os.read(reader, 1)
            elif os.fork() == 0:
                self.client.register("orphan", 2)
                os.read(reader, 1)

        self.in_child(parent)
        self.wait_for_ports("orphan", [2])

    def test_a_program_that_daemonizes_is_warned(self) -> None:
        reader, writer = os.pipe()

        def daemonize() -> None:
            logging.getLogger("grapevine").addHandler(logging.StreamHandler(open(writer, "w")))
            self.client.register("background", 1)
            if os.fork() == 0 and os.fork() == 0:
                for thread in set(threading.enumerate()) - {threading.current_thread()}:
                    thread.join()

        self.in_child(daemonize)
        os.close(writer)
        with open(reader) as log:
            self.assertIn("'background' is no longer listed", log.read())

    def test_a_child_does_not_answer_the_queries_of_its_parent(self) -> None:
        handler = self.client.serve("who", lambda _: "parent")

        def work() -> None:
            self.client.ready()
            self.assertEqual(self.other.ask("who", timeout=0.2).answers, [])

        with self.child(work):
            handler.close()

    def test_a_fork_beside_busy_threads_leaves_no_lock_held(self) -> None:
        lookup, is_over = self.client.lookup("busy"), threading.Event()

        def change() -> None:
            self.client.register("busy", os.getpid() % 60000 + 1).close()
            lookup.wait(0)

        def keep_busy() -> None:
            while not is_over.is_set():
                change()

        thread = threading.Thread(target=keep_busy)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(is_over.set)
        for _ in range(10):
            self.in_child(change)


if __name__ == "__main__":
    unittest.main()
