"""Daemons that start from copies of one state folder: beside each other, or after each other.

The tests mostly wait, so each runs in a process of its own, all at once.
"""

import os
import shutil
import signal

import pytest

from harness import clocks
from harness.agents import Follower, all_see, end
from harness.claims import check
from harness.overlays import Overlay, agent_with_files
from harness.waiting import becomes, eventually


def copy_state(host, target):
    """As a snapshot of the disk of a running machine has it."""
    target.mkdir(mode=0o700)
    host.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, host.pid, os.WSTOPPED)
    for path in [host.state / "token", *host.state.glob("state.db*")]:
        shutil.copy(path, target)
    host.process.send_signal(signal.SIGCONT)


def clone(overlay, original, name, *flags):
    host = agent_with_files(name, overlay.folder / name, *overlay.flags, *flags)
    copy_state(original, host.state)
    overlay.callback(end, host)
    return host


def has(host, condition):
    eventually(lambda: condition in host.conditions(),
               lambda: (f"{host.name} reports {condition}", host.conditions()))


def check_events_arrive(publishers, reader):
    follower = Follower(reader, "topic=news")
    sent = [f"{host.name} {number}" for host in publishers for number in range(20)]
    for host in publishers:
        for number in range(20):
            host.publish("news", f"{host.name} {number}")
    becomes(lambda: sorted(follower.payloads()), sorted(sent), "each event arrives once")
    follower.close()


@pytest.mark.smoke
def test_a_clone_takes_a_new_identity_and_both_work():
    with Overlay() as overlay:
        seed, original = overlay.add("seed"), overlay.add("original")
        original.register("web", 81)
        identity = original.view()["id"]
        copy = clone(overlay, original, "copy")
        original.register("db", 5432)
        # A machine from an image often begins with the time at which the image was made.
        clock = clocks.Clock(clocks.build_library(overlay.folder), copy.folder / "clock")
        clock.shift_seconds = -48 * clocks.HOUR
        copy.variables = clock.variables
        copy.start()
        for host in (copy, original, seed):
            has(host, "identity_cloned")
        all_see({host.name: host for host in (seed, original, copy)})
        check(original.view()["id"] == identity != copy.view()["id"], "the original keeps its id")
        check_events_arrive([original, copy], seed)
        for host in (seed, original, copy):
            becomes(lambda host=host: [host.ports("web"), host.ports("db")], [[81, 81], [5432]],
                    f"{host.name} lists the services of both")
        own = [each["host"] for each in copy.get("/services/web")["instances"] if each["is_own"]]
        check(own == ["copy"], "the copy knows which instance is its own", own)
        check("copy of" in seed.run("status")[1], "`status` names the cause")
        renewed = copy.view()["id"]
        copy.restart()
        check(copy.view()["id"] == renewed, "the new identity is stored")


def test_a_clone_stops_if_it_is_told_to_and_the_cure_works():
    with Overlay() as overlay:
        seed, original = overlay.add("seed"), overlay.add("original")
        copy = clone(overlay, original, "copy")
        config = copy.folder / "grapevine.toml"
        config.write_text('on_clone = "stop"\n')
        copy.start()
        has(copy, "overlay_failed")
        has(original, "identity_cloned")
        check(copy.ask("GET", "/v1/ready").status == 503, "the copy is not ready")
        check("same identity" in copy.run("members")[2], "its commands name the cause")
        all_see({"seed": seed, "original": original})
        check_events_arrive([original], seed)
        config.write_text('on_clone = "new-identity"\n')
        copy.run("reload")
        has(copy, "identity_cloned")
        all_see({host.name: host for host in (seed, original, copy)})


def test_a_restored_copy_keeps_its_identity_and_says_what_is_lost():
    with Overlay() as overlay:
        seed, host = overlay.add("seed"), overlay.add("host")
        identity = host.view()["id"]
        copy_state(host, overlay.folder / "backup")
        host.ok("state", "put", "color", "green")
        host.restart()
        becomes(lambda: seed.value("color"), "green", "the write has left the host")
        all_see(overlay.hosts)
        check("state_restored" not in host.conditions(), "a restart is no restore")
        host.stop()
        shutil.rmtree(host.state)
        (overlay.folder / "backup").rename(host.state)
        host.start()
        has(host, "state_restored")
        check(host.view()["id"] == identity, "it is the same member")
        becomes(lambda: host.value("color"), "green", "the shared map comes back")
        all_see(overlay.hosts)
        check_events_arrive([host], seed)
