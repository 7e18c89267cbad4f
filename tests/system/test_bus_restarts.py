"""What subscribers and handlers see when daemons restart."""

import concurrent.futures
import contextlib
import http.client
import os
import signal
import unittest
import uuid

import pytest

from harness.agents import KEY, Agent, Follower, all_see
from harness.daemons import NO_DEATHS, free_port
from harness.waiting import eventually
from renderers import Renderer

JOBS = 1000
HANDLER = '[handler.h]\ncommand = ["sh", "-c", "cat >> inputs"]\nevents = ["job"]\n'


def payloads(*renderers):
    return [event["payload"] for render in renderers for run in render.inputs()
            for event in run["events"]]


def reasons(*renderers):
    return {run["reason"] for render in renderers for run in render.inputs()}


@contextlib.contextmanager
def frozen(daemon):
    os.kill(daemon.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(daemon.pid, signal.SIGCONT)


class Restarts(unittest.TestCase):
    def group(self, count, *more):
        """Daemons that keep their ports, so that they find each other after any restart."""
        daemons, seeds = {}, []
        for name in ("one", "two", "three")[:count]:
            address = f"127.0.0.1:{free_port()}"
            daemons[name] = self.enterContext(Agent(
                "--name", name, "--overlay", "demo", "--key", KEY, "--bind", address, *seeds,
                *NO_DEATHS, *more))
            seeds += ["--seed", address]
        all_see(daemons)
        return list(daemons.values())

    def handler(self, daemon, more=""):
        render = Renderer(self, daemon, HANDLER + more).start()
        render.wait(lambda: render.read("state/handler.h.json"))
        return render

    def story(self, follower, last):
        """The payloads and the kinds of notices, once `last` is among them."""
        def words():
            return [item.get("payload") or item.get("cause") or item["type"]
                    for item in list(follower.items)]
        eventually(lambda: last in words(), words)
        return words()

    def test_a_rolling_restart_runs_each_job_once_and_nothing_else(self):
        daemons = self.group(3)
        workers = [self.handler(daemon, 'run = "one"') for daemon in daemons]
        watchers = [self.handler(daemon) for daemon in daemons]
        jobs = []

        def publish(daemon, count):
            for _ in range(count):
                jobs.append(f"{len(jobs):04}")
                daemon.publish("job", jobs[-1])
            daemon.publish("other", "no job")

        def keys(daemon, name):
            return daemon.ask_overlay("GET", f"/state?prefix=render/handlers/h/{name}").json[
                "entries"]

        def await_jobs():
            workers[0].wait(lambda: set(payloads(*workers)) == set(jobs)
                            and not any(keys(daemon, "running") for daemon in daemons))

        workers[0].wait(lambda: all(len(keys(daemon, "hosts/")) == 3 for daemon in daemons))
        publish(daemons[0], JOBS // 10)
        for index, daemon in enumerate(daemons):
            await_jobs()
            daemon.stop()
            publish(daemons[index - 1], JOBS // 5)
            daemon.start()
            publish(daemon, JOBS // 10)
        await_jobs()
        for render in watchers:
            render.wait(lambda: set(payloads(render)) == set(jobs))
            self.assertEqual(sorted(payloads(render)), jobs)
        self.assertEqual((len(jobs), sorted(payloads(*workers))), (JOBS, jobs))
        self.assertEqual(reasons(*workers, *watchers), {"events"})

    @pytest.mark.smoke
    def test_a_lone_daemon_that_stops_delivers_what_it_has_accepted(self):
        def publish_until_refused(accepted):
            with contextlib.suppress(OSError, http.client.HTTPException):
                while daemon.publish("job", payload := uuid.uuid4().hex).status < 300:
                    accepted.add(payload)

        (daemon,) = self.group(1)
        for _ in range(10):
            follower, accepted = Follower(daemon, "topic=job"), set()
            with concurrent.futures.ThreadPoolExecutor() as pool:
                runs = [pool.submit(publish_until_refused, accepted) for _ in range(4)]
                eventually(lambda so_far=accepted: len(so_far) >= 20)
                daemon.stop()
            for run in runs:
                run.result()
            follower.join()
            follower.close()
            self.assertEqual(accepted - set(follower.payloads()), set())
            daemon.start()

    def test_a_handler_runs_for_a_job_that_no_daemon_has_any_more(self):
        for number in (signal.SIGTERM, signal.SIGKILL):
            one, two = self.group(2)
            render = self.handler(two)
            two.stop(number)
            one.publish("job", "lost")
            one.stop(number)
            one.start()
            two.start()
            render.wait(lambda: reasons(render) == {"missed"})

    def test_now_leaves_out_what_a_started_daemon_fetches_later(self):
        one, two = self.group(2)
        one.publish("job", "old")
        two.stop()
        with frozen(one):
            two.start()
            follower = Follower(two, "topic=job")
        one.publish("job", "new")
        self.assertEqual(self.story(follower, "new"), ["new"])

    def test_the_events_of_a_restarted_host_keep_their_order_on_that_host(self):
        one, two = self.group(2)
        one.publish("job", "before")
        one.stop()
        one.start()
        one.publish("job", "after")
        follower = Follower(one, "topic=job&from=oldest")
        self.assertEqual(self.story(follower, "after"), ["before", "after"])

    @pytest.mark.smoke
    def test_a_clean_stop_hands_large_events_over_and_a_crash_gives_one_notice(self):
        one, two = self.group(2)
        follower = Follower(two, "topic=job")
        large = "x" * 200_000
        one.publish("job", large)
        one.stop()
        one.start()
        # This life has published nothing.
        one.kill()
        one.start()
        one.publish("job", "last")
        self.story(follower, "last")
        one.kill()
        one.start()
        self.assertEqual(self.story(follower, "publisher_restart"),
                         [large, "last", "publisher_restart"])
        self.assertEqual(one.ask_overlay("GET", "/record").json["items"], [])
