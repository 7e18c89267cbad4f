"""Workers with wrong functions, in forks, and at the exit. library_test.py runs these tests."""

import asyncio
import concurrent.futures
import dataclasses
import functools
import multiprocessing.pool
import os
import pickle
import signal
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
import unittest
import unittest.mock
from collections.abc import AsyncIterator, Callable, Generator, Iterator
from pathlib import Path
from typing import Any

import grapevine
import grapevine.aio
import grapevine.testing
from grapevine import _failure_log

DEADLINE_SECONDS = 60


def plain(job: grapevine.Job) -> None:
    pass


async def coroutine(job: grapevine.Job) -> None:
    pass


def generator(job: grapevine.Job) -> Iterator[None]:
    yield


async def async_generator(job: grapevine.Job) -> AsyncIterator[None]:
    yield


class Awaited:
    async def __call__(self, job: grapevine.Job) -> None:
        pass


class Model:
    """An object of some ORMs gives itself when it is awaited."""

    def __await__(self) -> Generator[None, None, "Model"]:
        yield
        return self


def fail(*_: object) -> None:
    raise OSError("asked to fail")


class WorkerTest(unittest.TestCase):
    group: grapevine.testing.Group

    @classmethod
    def setUpClass(cls) -> None:
        cls.group = cls.enterClassContext(grapevine.testing.Group())

    def setUp(self) -> None:
        """Each test has a topic and a group of one name, and one job that waits."""
        self.name = self._testMethodName[-60:]
        self.client = self.enterContext(self.group.client())
        self.client.publish(self.name)

    def expect(self, **wanted: int) -> None:
        end = time.monotonic() + DEADLINE_SECONDS
        while True:
            groups = self.client.request("GET", "groups")["groups"]
            found: Any = next((each for each in groups if each["name"] == self.name), {})
            if wanted.items() <= found.items():
                return
            self.assertLess(time.monotonic(), end, found)
            time.sleep(0.01)

    def start_program(self, source: str) -> "subprocess.Popen[bytes]":
        program = subprocess.Popen(
            [sys.executable, "-c", textwrap.dedent(source), self.name],
            cwd=os.path.dirname(__file__),
            env={**os.environ, "GRAPEVINE_STATE": str(self.group.states[0])},
            stdin=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )
        self.enterContext(program)
        self.addCleanup(program.kill)
        return program

    def finish(self, program: "subprocess.Popen[bytes]") -> None:
        """Ends its input, and expects a clean end without a line in the log."""
        errors = program.communicate(timeout=DEADLINE_SECONDS)[1]
        self.assertEqual((program.returncode, errors), (0, b""))

    def test_a_function_of_the_wrong_kind_is_refused(self) -> None:
        never: list[Any] = [None, "send", generator, async_generator]
        awaited: list[Any] = [coroutine, functools.partial(coroutine), Awaited()]
        for function in never + awaited:
            with self.assertRaises(TypeError, msg=function):
                self.client.work(self.name, self.name, function)
        with self.assertRaises(ValueError):
            self.client.work(self.name, self.name, plain, concurrency=0)

        async def main() -> None:
            async with grapevine.aio.Client(state=self.group.states[0]) as client:
                for function in [*never, plain]:
                    with self.assertRaises(TypeError, msg=function):
                        await client.work(self.name, self.name, function)
                for function in awaited:
                    await client.work(self.name, self.name, function)

        asyncio.run(main())

    def test_a_hidden_generator_and_an_exit_fail_the_job(self) -> None:
        self.client.publish(self.name, "exit")

        def work(job: grapevine.Job) -> object:
            return sys.exit() if job.text else generator(job)

        with self.assertLogs("grapevine") as logs, self.client.work(self.name, self.name, work):
            self.expect(failed=2, done=0)
        self.assertIn("which nothing runs", "".join(logs.output))
        self.assertIn("sys.exit()", "".join(logs.output))

    def test_any_error_reaches_the_list_of_jobs(self) -> None:
        class Unprintable(Exception):
            __str__: Any = fail

        class Unreadable(Exception):
            __bool__: Any = fail
            __getattr__: Any = fail

        errors = {
            "": (KeyError("address"), "^KeyError: 'address'$"),
            "surrogate": (OSError("a\udc80\0b"), r"^OSError: a\\udc80.b$"),
            "long": (OSError("é" * 1_000_000), "^OSError: é{251}$"),
            "unprintable": (Unprintable(), "Unprintable"),
            "unreadable": (Unreadable(), "Unreadable"),
        }
        for payload in list(errors)[1:]:
            self.client.publish(self.name, payload)
        begun, all_begun = set(), threading.Event()

        def work(job: grapevine.Job) -> None:
            begun.add(job.text)
            if len(begun) == len(errors):
                all_begun.set()
            raise errors[job.text][0]

        with unittest.mock.patch.object(_failure_log, "log"):
            with self.client.work(self.name, self.name, work):
                self.assertTrue(all_begun.wait(DEADLINE_SECONDS))
        jobs = self.client.request("GET", f"groups/{self.name}/jobs")["jobs"]
        self.assertEqual(len(jobs), len(errors))
        for job in jobs:
            self.assertRegex(job["failure"]["error"], errors[job["payload"]][1])

    def test_an_overdue_job_is_still_a_plain_value(self) -> None:
        got: concurrent.futures.Future[grapevine.Job] = concurrent.futures.Future()
        with self.client.work(self.name, self.name, got.set_result, timeout=0.1):
            job = got.result(DEADLINE_SECONDS)
        while not job.overdue:
            time.sleep(0.01)
        self.assertTrue(pickle.loads(pickle.dumps(job)).overdue)
        made = grapevine.Job(*dataclasses.astuple(job))
        self.assertEqual((made, made.overdue), (job, False))

    def begun_failures(self) -> dict[str, Callable[[], object]]:
        """Ways to return work that fails later, by their payloads, which this publishes."""
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        old_pool = self.enterContext(multiprocessing.pool.ThreadPool(1))
        ways: dict[str, Callable[[], object]] = {
            "list": lambda: [1, pool.submit(fail), pool.submit(int)],
            "nested": lambda: pool.submit(lambda: pool.submit(fail)),
            "map": lambda: pool.map(fail, [1]),
            "apply_async": lambda: old_pool.apply_async(fail),
        }
        for payload in ways:
            self.client.publish(self.name, payload)
        return ways

    def test_returned_work_that_has_begun_is_waited_for(self) -> None:
        ways = self.begun_failures()

        def work(job: grapevine.Job) -> object:
            return ways.pop(job.text, lambda: ["a plain result"])()

        with self.assertLogs("grapevine") as logs, self.client.work(self.name, self.name, work):
            self.expect(failed=4)
        self.assertNotIn("nothing runs", "".join(logs.output))

    def test_a_task_waits_for_returned_work(self) -> None:
        async def fail_later() -> None:
            fail()

        ways = self.begun_failures() | {"": fail_later}

        async def work(job: grapevine.Job) -> object:
            return ways.pop(job.text, Model)()

        async def main() -> None:
            async with grapevine.aio.Client(state=self.group.states[0]) as client:
                await client.work(self.name, self.name, work)
                await asyncio.to_thread(self.expect, failed=5, done=5)

        with self.assertLogs("grapevine") as logs:
            asyncio.run(main())
        self.assertNotIn("nothing runs", "".join(logs.output))

    def test_errors_beyond_the_limit_are_new_again(self) -> None:
        failures, job = _failure_log.FailureLog(self.name), unittest.mock.Mock(attempt=1)
        # The stack that all share is one of the entries.
        numbers = [*range(_failure_log._KNOWN_MAX - 1), 0]
        with self.assertLogs("grapevine") as logs:
            for number in numbers:
                failures.add(job, KeyError(number))
        self.assertEqual(len(logs.records), len(numbers))
        self.assertEqual(sum(bool(each.exc_info) for each in logs.records), 2)

    def test_dict_config_does_not_silence_a_failed_job(self) -> None:
        program = self.start_program(
            """
            import logging.config, sys, grapevine
            logging.config.dictConfig({"version": 1})
            grapevine.Client().run_worker(sys.argv[1], sys.argv[1], lambda _: 1 / 0)
            """
        )
        self.expect(failed=1)
        program.terminate()
        self.assertIn(b"ZeroDivisionError", program.communicate(timeout=DEADLINE_SECONDS)[1])

    def test_a_signal_ends_a_forked_child_and_not_its_worker(self) -> None:
        source = """
            import asyncio, multiprocessing, signal, sys, warnings, grapevine.aio
            warnings.simplefilter("ignore", DeprecationWarning)
            def work(job):
                for _ in range(10):
                    child = multiprocessing.get_context("fork").Process(target=signal.pause)
                    child.start()
                    child.terminate()
                    child.join()
                    assert child.exitcode == -signal.SIGTERM
            async def work_later(job):
                work(job)
            name = sys.argv[1]
            """
        blocking = "grapevine.Client().run_worker(name, name, work)"
        tasks = "asyncio.run(grapevine.aio.Client().run_worker(name, name, work_later))"
        for done, line in ((2, blocking), (3, tasks)):
            program = self.start_program(source + line)
            self.client.publish(self.name)
            self.expect(done=done, failed=0, slots=1)
            program.terminate()
            self.finish(program)

    def test_only_a_second_ctrl_c_ends_the_wait_for_jobs(self) -> None:
        program = self.start_program(
            """
            import signal, sys, threading, grapevine
            signal.signal(signal.SIGINT, signal.default_int_handler)
            def work(job):
                print(file=sys.stderr, flush=True)
                threading.Event().wait()
            grapevine.Client().run_worker(sys.argv[1], sys.argv[1], work)
            """
        )
        assert program.stderr and program.stderr.readline()
        program.send_signal(signal.SIGINT)
        self.expect(slots=0, running=1)
        program.send_signal(signal.SIGINT)
        self.assertEqual(program.wait(DEADLINE_SECONDS), -signal.SIGINT)

    def test_run_worker_stops_without_a_daemon(self) -> None:
        program = self.start_program(
            """
            import os, grapevine
            client = grapevine.Client(state=os.environ["GRAPEVINE_STATE"] + "/absent")
            client.run_worker("a", "a", print)
            """
        )
        assert program.stderr and program.stderr.readline()
        program.terminate()
        self.assertEqual(program.wait(DEADLINE_SECONDS), 0)

    def test_run_worker_raises_a_refusal_and_restores_the_handlers(self) -> None:
        before = signal.getsignal(signal.SIGTERM), signal.getsignal(signal.SIGINT)
        self.assertRaises(grapevine.Refused, self.group.client().run_worker, "a", "a b", plain)
        self.assertRaises(TypeError, self.group.client().run_worker, "a", "a", coroutine)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            elsewhere = pool.submit(self.client.run_worker, "a", "a", plain)
            self.assertRaisesRegex(RuntimeError, "main thread", elsewhere.result)
        after = signal.getsignal(signal.SIGTERM), signal.getsignal(signal.SIGINT)
        self.assertEqual(before, after)

    def test_a_late_refusal_ends_the_wait(self) -> None:
        state = Path(self.enterContext(tempfile.TemporaryDirectory()), "state")
        with self.assertLogs("grapevine"), grapevine.Client(state=state) as client:
            worker = client.work(self.name, "no spaces", plain)
            self.assertFalse(worker.wait(0))
            state.symlink_to(self.group.states[0])
            self.assertRaises(grapevine.Refused, worker.wait, DEADLINE_SECONDS)

    def test_a_job_can_close_its_client(self) -> None:
        client = self.enterContext(self.group.client())
        worker = client.work(self.name, self.name, lambda _: client.close())
        self.assertTrue(worker.wait(DEADLINE_SECONDS))
        self.expect(done=1, failed=0, workers=0)

    def test_a_task_can_close_its_worker(self) -> None:
        async def main() -> None:
            opened: asyncio.Future[grapevine.aio.Worker] = asyncio.Future()

            async def work(job: grapevine.Job) -> None:
                await (await opened).close()

            async with grapevine.aio.Client(state=self.group.states[0]) as client:
                opened.set_result(worker := await client.work(self.name, self.name, work))
                await worker.wait()
                await asyncio.to_thread(self.expect, done=1, failed=0, workers=0)

        asyncio.run(main())

    def test_a_cancelled_close_still_finishes_the_job(self) -> None:
        async def main() -> None:
            begun, released = asyncio.Event(), asyncio.Event()

            async def work(job: grapevine.Job) -> None:
                begun.set()
                await released.wait()
                await client.publish("after")

            async with grapevine.aio.Client(state=self.group.states[0]) as client:
                worker = await client.work(self.name, self.name, work)
                await begun.wait()
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(worker.close(), 0.01)
                await asyncio.to_thread(self.expect, slots=0)
                released.set()
                await asyncio.to_thread(self.expect, done=1, failed=0, workers=0)

        asyncio.run(main())

    def test_a_close_with_a_timeout_returns_the_job_and_leaves_no_thread(self) -> None:
        client, begun, released = self.group.client(), threading.Event(), threading.Event()
        threads: list[threading.Thread] = []

        def work(job: grapevine.Job) -> None:
            threads.append(threading.current_thread())
            begun.set()
            released.wait()

        client.work(self.name, self.name, work)
        self.assertTrue(begun.wait(DEADLINE_SECONDS))
        with self.assertLogs("grapevine") as logs:
            client.close(timeout=0.01)
        self.assertIn("ends before its jobs", logs.output[0])
        self.expect(done=0, waiting=1, workers=0)
        released.set()
        threads[0].join(DEADLINE_SECONDS)
        self.assertFalse(threads[0].is_alive())

    def test_the_exit_waits_for_a_job_that_uses_its_client(self) -> None:
        events = self.client.subscribe("exit")
        program = self.start_program(
            """
            import sys, threading, grapevine
            client, begun = grapevine.Client(), threading.Event()
            def work(job):
                begun.set()
                sys.stdin.read()
                client.publish("exit", "late")
            client.work(sys.argv[1], sys.argv[1], work)
            begun.wait()
            """
        )
        self.expect(slots=0, running=1)
        self.finish(program)
        self.expect(done=1, failed=0, workers=0)
        self.assertEqual(getattr(events.get(DEADLINE_SECONDS), "text"), "late")

    def test_the_end_of_the_loop_fails_a_job(self) -> None:
        program = self.start_program(
            """
            import asyncio, sys, grapevine.aio
            async def main():
                begun = asyncio.Event()
                async def work(job):
                    begun.set()
                    await asyncio.Future()
                await grapevine.aio.Client().work(sys.argv[1], sys.argv[1], work)
                await begun.wait()
            asyncio.run(main())
            """
        )
        self.assertIn(b"CancelledError", program.communicate(timeout=DEADLINE_SECONDS)[1])
        self.expect(done=0, failed=1, workers=0)

    def test_a_child_of_a_fork_neither_answers_nor_waits(self) -> None:
        program = self.start_program(
            """
            import os, sys, threading, warnings, grapevine
            warnings.simplefilter("ignore", DeprecationWarning)
            begun = threading.Event()
            def work(job):
                if not os.fork():
                    return
                os.wait()
                begun.set()
                sys.stdin.read()
            with grapevine.Client() as client, client.work(sys.argv[1], sys.argv[1], work):
                begun.wait()
                if os.fork():
                    os.wait()
            """
        )
        self.expect(slots=0, running=1, done=0)
        self.finish(program)
        self.expect(done=1, failed=0, workers=0)
