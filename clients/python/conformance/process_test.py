"""Programs that log, fork, get signals and end. library_test.py runs these tests."""

import contextvars
import logging
import os
import re
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

import grapevine
import grapevine.testing
from grapevine._background_log import MESSAGES_MAX, BackgroundLog
from grapevine._fork import start_thread
from grapevine._keys import wait_for_copies
from grapevine._publisher import BUFFER_BYTES_MAX
from grapevine._waiting import Cancellation, Deadline, task_call

DEADLINE_SECONDS = 60


class ProcessTest(unittest.TestCase):
    group: grapevine.testing.Group

    @classmethod
    def setUpClass(cls) -> None:
        cls.group = cls.enterClassContext(grapevine.testing.Group())

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, GRAPEVINE_LISTS=f"{self.folder}/lists"))
        self.client = self.enterContext(self.group.client())
        self.events = self.client.subscribe("t")
        self.client.ready()

    def run_program(self, source: str, *arguments: str) -> str:
        """Returns what it has logged. The state folder "." has no daemon."""
        (self.folder / "program.py").write_text(textwrap.dedent(source))
        done = subprocess.run(
            [sys.executable, "program.py", *arguments],
            cwd=self.folder,
            env={**os.environ, "GRAPEVINE_STATE": str(self.group.states[0])},
            stderr=subprocess.PIPE,
            text=True,
            timeout=DEADLINE_SECONDS,
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def published(self) -> list[str]:
        self.client.publish("t", "end")
        return list(iter(lambda: str(getattr(self.events.get(DEADLINE_SECONDS), "text")), "end"))

    def test_a_child_of_multiprocessing_flushes_or_logs(self) -> None:
        program = """
            import multiprocessing, grapevine
            publisher = grapevine.Client().publisher()
            def work(method):
                publisher.publish("t", method)
                grapevine.Client(state=".", timeout=0.01).publisher().publish("t")
            if __name__ == "__main__":
                for method in ("fork", "forkserver", "spawn"):
                    multiprocessing.get_context(method).Process(target=work, args=[method]).start()
        """
        self.assertEqual(self.run_program(program).count("0 to 0 were not published"), 3)
        self.assertEqual(sorted(self.published()), ["fork", "forkserver", "spawn"])

    def test_a_child_does_not_wait_for_the_end_of_an_outage(self) -> None:
        program = """
            import multiprocessing, grapevine
            publisher = grapevine.Client(state=".", timeout=3600).publisher()
            multiprocessing.get_context("fork").Process(target=publisher.publish, args="t").start()
        """
        self.assertIn("a child ends with 1 unsent events", self.run_program(program))

    def test_a_log_handler_can_publish_while_the_daemon_is_away(self) -> None:
        program = """
            import logging, grapevine
            publisher = grapevine.Client(state=".", timeout=0.2).publisher()
            class ToBus(logging.Handler):
                def emit(self, record):
                    publisher.publish("t", bytes(600_000))
            logging.basicConfig(handlers=[logging.StreamHandler(), ToBus()])
            for _ in range(6):
                logging.error("work")
            logging.root.handlers.pop()
        """
        self.assertIn("were not published", self.run_program(program))

    def test_a_slow_log_gets_1024_messages_and_the_number_of_the_others(self) -> None:
        log = BackgroundLog()
        with mock.patch("grapevine._background_log._FLUSH_SECONDS_MAX", DEADLINE_SECONDS):
            with self.assertLogs("grapevine", logging.ERROR) as logged:
                with log._changed.lock:
                    for _ in range(MESSAGES_MAX + 1):
                        log.error("lost")
                log.flush()
        self.assertEqual(len(logged.output), MESSAGES_MAX + 1)
        self.assertIn("for 1 more", logged.output[-1])

    def test_the_end_of_a_program_logs_its_own_losses_that_wait_for_their_line(self) -> None:
        program = """
            import os, grapevine
            orders = grapevine.Client().subscribe("orders")
            for last in (1, 2, 3):
                orders._deliver({"type": "gap", "first": 1, "last": last})
            if child := os.fork():
                os.waitpid(child, 0)
        """
        self.assertCountEqual(re.findall(r"has lost (\d+)", self.run_program(program)), "15")

    def test_a_signal_handler_can_publish_at_each_call_within_a_publish(self) -> None:
        # Python runs a handler at calls, and so does a profiler.
        program = """
            import sys, grapevine
            client = grapevine.Client()
            publisher, seen = client.publisher(), set()
            def handler(frame, event, _):
                place = (frame.f_code, frame.f_lineno, event)
                if frame.f_globals["__name__"].startswith("grapevine") and place not in seen:
                    if event != "c_call":
                        seen.add(place)
                        publisher.publish("t", "handler")
                        client.publish("t", "handler")
            sys.setprofile(handler)
            for number in range(3):
                publisher.publish("t", str(number))
                client.publish("other")
            publisher.flush()
            sys.setprofile(None)
            print(2 * len(seen), file=sys.stderr)
        """
        count, texts = int(self.run_program(program)), self.published()
        self.assertEqual([each for each in texts if each != "handler"], list("012"))
        self.assertEqual(texts.count("handler"), count)

    def test_the_threads_of_gevent_do_not_work_in_a_child(self) -> None:
        program = """
            from gevent import monkey
            monkey.patch_all()
            import os, time, grapevine
            client = grapevine.Client()
            events, publisher = client.subscribe("child"), client.publisher()
            client.ready()
            publisher.publish("t", "parent")
            time.sleep(0)
            if child := os.fork():
                raise SystemExit(os.waitpid(child, 0)[1] != 0)
            client.ready()
            for number in map(str, range(50)):
                publisher.publish("child", number)
                publisher.flush()
                assert events.get(30).text == number
        """
        self.assertEqual(self.run_program(program), "")
        self.assertEqual(self.published(), ["parent"])

    def test_gevent_can_patch_after_the_fork_as_in_a_worker_of_gunicorn(self) -> None:
        program = """
            import os, warnings, grapevine
            client = grapevine.Client()
            publisher = client.publisher()
            grapevine.Client().register("master", 1)
            if child := os.fork():
                raise SystemExit(os.waitpid(child, 0)[1] != 0)
            warnings.filterwarnings("ignore", "Monkey-patching ssl")
            from gevent import joinall, monkey, sleep, spawn
            monkey.patch_all()
            def request():
                publisher.publish("t", "worker")
                assert client.lookup("master").wait()
                publisher.flush()
            joinall([spawn(request) for _ in range(8)], raise_error=True)
            # The thread that watches the master has begun before the patch, and ends after it.
            grapevine._fork.parents_instances.clear()
            sleep(1)
        """
        self.assertEqual(self.run_program(program), "")
        self.assertEqual(self.published(), ["worker"] * 8)

    def test_the_library_works_whenever_eventlet_patches(self) -> None:
        program = Path(__file__).with_name("eventlet_test.py").read_text()
        for when in ("first", "after_import", "after_fork"):
            with self.subTest(when):
                # eventlet complains of all locks that are older than its patch.
                logged = re.sub(r".* were not greened.*\n", "", self.run_program(program, when))
                self.assertRegex(logged, r"\A.*0 to 0 were not published.*\n\Z")

    def test_a_thread_of_the_library_does_not_inherit_the_deadline_of_a_call(self) -> None:
        class InheritingThread(threading.Thread):
            """As every thread of free-threaded Python."""

            def start(self) -> None:
                self._inherited = contextvars.copy_context()
                super().start()

            def run(self) -> None:
                self._inherited.run(super().run)

        left: list[float] = []

        def call() -> None:
            task_call.set((time.monotonic() - 2 * DEADLINE_SECONDS, Cancellation()))
            start_thread("", lambda: left.append(Deadline.of_call(DEADLINE_SECONDS).left())).join()

        with mock.patch("threading.Thread", InheritingThread):
            contextvars.copy_context().run(call)
        self.assertGreater(left[0], 0)

    def test_try_publish_refuses_what_does_not_fit(self) -> None:
        publisher = self.client.publisher()
        with publisher._changed.lock:  # Its thread cannot empty the buffer.
            self.assertTrue(publisher.try_publish("t", "a"))
            self.assertFalse(publisher.try_publish("t", bytes(BUFFER_BYTES_MAX - 12)))
            self.assertTrue(publisher.try_publish("u", bytes(BUFFER_BYTES_MAX - 13)))
        publisher.flush()
        self.assertEqual(self.published(), ["a"])

    def test_no_argument_loses_its_content(self) -> None:
        wrong: list[Any] = [True, 42, None, {"id": 7}, [1]]
        calls: list[Any] = [self.client.put, self.client.publish, self.client.publisher().publish]
        for value in wrong:
            for call in calls:
                self.assertRaisesRegex(TypeError, "pass str or bytes", call, "t", value)
            self.assertRaises(grapevine.Refused, self.client.set_record, "t", value)
        events = self.client.subscribe(["a", "b"])
        for topic in "acb":
            self.client.publish(topic)
        self.assertEqual([getattr(next(events), "topic") for _ in "ab"], ["a", "b"])

    @mock.patch("grapevine._keys._OWN_WRITE_SECONDS_MAX", 10 * DEADLINE_SECONDS)
    def test_put_does_not_wait_for_a_version_that_was_replaced(self) -> None:
        self.client._http.timeout = 10 * DEADLINE_SECONDS
        keys, other = self.client.follow("k"), self.group.client()

        def lose_and_wait(*given: Any) -> Any:
            other.request("PUT", "state/k", {"value": "newer"})
            while keys.text("k") != "newer":
                keys.changes()
            return wait_for_copies(*given)

        with mock.patch("grapevine._client.wait_for_copies", lose_and_wait):
            (writer := threading.Thread(target=self.client.put, args=["k", "own"])).start()
            writer.join(DEADLINE_SECONDS)
        self.assertFalse(writer.is_alive())

    @mock.patch("grapevine._keys._FIRST_KEYS_SECONDS_MAX", DEADLINE_SECONDS)
    def test_a_damaged_copy_is_ignored_and_a_refusal_deletes_it(self) -> None:
        def has_copy(failure: Exception) -> bool:
            with self.group.client() as client:
                with mock.patch.object(client._http, "open_session", side_effect=failure):
                    return client.follow("saved/", saved=True).has_copy

        self.client.follow("saved/", saved=True).close()
        (path,) = self.folder.glob("lists/*.keys")
        self.assertTrue(has_copy(grapevine.Unavailable("away")))
        for entry in ("1", "{}", '{"key": "k", "value": 1}', '{"key": "k", "value_base64": "a"}'):
            path.write_text('{"entries": [%s]}' % entry)
            self.assertFalse(has_copy(grapevine.Unavailable("away")))
        self.assertRaises(grapevine.Refused, has_copy, grapevine.Refused(401, "no"))
        self.assertFalse(path.exists())
