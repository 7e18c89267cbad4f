"""A program that fills the history loses its own entries, and all hosts name its host."""

import json

import pytest

from harness.agents import agents, all_see, cluster
from harness.claims import check
from harness.daemons import NO_DEATHS
from harness.waiting import eventually

pytestmark = pytest.mark.scenario


def test_a_loop_on_one_host_spares_the_history_of_another() -> None:
    with agents(cluster(2, *NO_DEATHS)) as hosts:
        all_see(hosts)
        (_, calm), (name, noisy) = hosts.items()

        def has_payments() -> bool:
            return "new disk" in calm.ask_overlay("GET", "/history?name=payments").text

        calm.ask_overlay("PUT", "/services/payments", {"port": 80})
        calm.ask_overlay("PUT", "/services/payments/maintenance", {"reason": "new disk"})
        eventually(has_payments, "the drain is in the history")
        # Until its lists are complete, a host holds back only the last announcements.
        eventually(lambda: "payments" in noisy.ask_overlay("GET", "/status").text,
                   "the noisy host knows the overlay")
        # Announcements of renderers make the largest entries: these are 5 MB.
        for number in range(2400):
            noisy.publish(f"render.handler.job-{number}",
                          json.dumps({"action": "a" * 1000, "cause": "c" * 1000}))
        eventually(lambda: "job-2399" in calm.ask_overlay("GET", "/history").text,
                   "the last announcement has arrived")
        eventually(lambda: f"history_crowded on {name}" in calm.run("status")[1],
                   "the other host names the source")
        check(has_payments(), "the older entry of the other host is kept")
