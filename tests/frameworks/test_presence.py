"""examples/presence with four workers on each of three hosts."""

import sys

from harness.agents import all_see
from harness.daemons import CHECKOUT
from harness.overlays import stopped
from harness.waiting import PATIENCE, becomes, eventually
from installed import Program


def test_all_workers_know_who_is_online_through_crashes_and_restarts(overlay, hosts):
    users = {}  # By running worker.

    def start(host):
        worker = overlay.enter_context(Program(
            CHECKOUT / "tests/frameworks/programs", sys.executable, "-B", "worker.py",
            PYTHONPATH=f"{CHECKOUT}/clients/python:{CHECKOUT}/examples/presence",
            GRAPEVINE_STATE=host.state))
        users[worker] = []
        join(worker, f"first of {worker.process.pid}")
        join(worker, f"second of {worker.process.pid}")
        return worker

    def join(worker, user):
        assert worker(f"presence.join({user!r})") is None
        users[worker].append(user)

    def leave(worker, user):
        assert worker(f"presence.leave({user!r})") is None
        users[worker].remove(user)

    def change_users(workers, user):
        for worker in workers:
            leave(worker, users[worker][0])
            join(worker, f"{user} at {worker.process.pid}")

    def check(without=()):
        workers = [each for each in users if each not in without]
        wanted = sorted({user for each in workers for user in users[each]})
        for worker in workers:
            becomes(lambda: worker("sorted(presence.online())"), wanted, worker.log)

    one, two, three = ([start(host) for _ in range(4)] for host in hosts)
    check()

    for worker in (one[0], one[0], two[0]):
        join(worker, "with three tabs")
    for worker in (one[0], two[0], one[0]):
        leave(worker, "with three tabs")
        change_users([worker], f"marker {users[one[0]].count('with three tabs')}")
        check()

    killed, ended = one.pop(), two.pop()
    killed.process.kill()
    ended.process.stdin.close()
    assert ended.process.wait(PATIENCE) == 0
    del users[killed], users[ended]
    check()
    eventually(lambda: "crashed:presence" in hosts[0].run("status")[1])
    one.append(start(hosts[0]))
    two.append(start(hosts[1]))
    check()

    # A host without power closes no socket.
    with stopped(hosts[2], *(worker.process for worker in three)):
        change_users(one, "while a host is dead")
        check(without=three)
    check()

    for host, workers, end in ((hosts[0], one, hosts[0].stop), (hosts[1], two, hosts[1].kill)):
        end()
        change_users(workers + three, f"while {host.name} is away")
        killed = workers.pop()
        killed.process.kill()
        del users[killed]
        host.start()
        all_see(overlay.hosts)
        check()
    assert not any("Traceback" in worker.log() for worker in users)
