"""Who is paged, with real daemons, Prometheus, Alertmanager and the webhook example.

All times are the defaults of users. So the absence of a page takes minutes to show.
"""

import re
import time
from collections.abc import Iterator

import pytest

from redis_pair import Redis
from watched import Watched

pytestmark = [pytest.mark.isolated, pytest.mark.timeout(1500)]

# The slowest alerts wait five minutes. Detection, a scrape and an evaluation come on top.
ALL_ALERTS_SECONDS = 360


@pytest.fixture
def site() -> Iterator[Watched]:
    with Watched() as watched:
        yield watched
        print(watched.describe())  # pytest shows it after a failure.


def test_a_deploy_pages_nobody(site: Watched) -> None:
    site.start("alpha", "beta", "gamma", needs=3)
    end = time.monotonic() + ALL_ALERTS_SECONDS
    for host in site.hosts.values():
        host.ok("service", "deregister", "web")
        host.stop_program()
        site.watch(10)
        host.offer(needs=3)
        site.watch(5)
        host.start_program()
        site.wait_for_instances(3)
    site.watch(end - time.monotonic())
    site.expect([], [])


def test_reboots_of_redundant_hosts_page_nobody(site: Watched) -> None:
    site.start("alpha", "beta", "gamma", needs=2)
    for name in ("alpha", "beta"):
        host = site.hosts[name]
        host.stop_program()
        host.stop()
        site.watch(ALL_ALERTS_SECONDS / 2 - 20)
        host.start()
        host.start_program()
        site.wait_for_instances(3)
    site.watch(40)
    site.expect([], [])


def test_only_the_host_that_does_not_return_from_its_reboot_is_a_warning(site: Watched) -> None:
    site.start("alpha", "beta", "gamma", "returning", "planned", needs=1)
    site.hosts["planned"].ok("service", "drain", "--ends-in", "1h")
    for name in ("gamma", "returning", "planned"):
        site.hosts[name].ok("service", "deregister", "web")
        site.hosts[name].shut_down()
    site.watch(120)
    site.hosts["returning"].start()
    site.expect([], [])
    site.wait(lambda: site.firing and site.messages, "the warning", ALL_ALERTS_SECONDS)
    site.hosts["gamma"].start()
    site.wait(lambda: not site.firing and len(site.messages) > 1, "the end")
    site.expect(["GrapevineMemberDead"], ["WARNING: gamma has not returned", "Over: gamma "])


def test_other_jobs_with_the_same_instance_silence_no_page(site: Watched) -> None:
    site.scrapes_programs = True
    site.start("alpha", "beta", needs=1)
    for host in site.hosts.values():
        host.stop_program()
    site.wait(lambda: site.firing and site.messages, "the page", ALL_ALERTS_SECONDS)
    assert len(site.ask("query?query=up==0")["result"]) == 2, "the other job has not failed"
    site.expect(["GrapevineServiceDown"], ["ERROR: web "])


def test_a_scale_in_of_ephemeral_hosts_pages_nobody(site: Watched) -> None:
    ephemeral = ("beta", "auto-1", "auto-2")
    site.start("alpha", "gamma", *ephemeral, needs=2, ephemeral=ephemeral)
    for name in ephemeral:
        site.hosts[name].lose_power()
    site.watch(ALL_ALERTS_SECONDS)
    site.expect([], [])


def test_a_dead_rack_is_one_page(site: Watched) -> None:
    rack = ("beta", "rack-1", "rack-2")
    site.start("alpha", "gamma", *rack, needs=3)
    for name in rack:
        site.hosts[name].lose_power()
    site.watch(ALL_ALERTS_SECONDS)
    site.expect(["GrapevineServiceShort"], ["ERROR: web has 2 of the 3 instances"])
    assert "3 hosts are dead" in site.messages[0]
    assert site.firing, "the alert has ended"


def test_twenty_services_are_one_notification_and_a_later_outage_is_another(site: Watched) -> None:
    site.start("alpha", "beta", "gamma", "rack-1", "rack-2", needs=1)
    gamma, rack = site.hosts["gamma"], [site.hosts["rack-1"], site.hosts["rack-2"]]
    services = [f"shop-{number:02}" for number in range(20)]
    for number, service in enumerate(services):
        rack[number % 2].offer(1, service)
    gamma.offer(1, "db")
    for service in (*services, "db"):
        site.wait_for_instances(1, service)

    def expect_one_more(firing: list[str], resolved: list[str], lines: list[str]) -> None:
        count = len(site.messages) + 1
        site.wait(lambda: len(site.notifications) >= count <= len(site.messages),
                  f"notification {count}", ALL_ALERTS_SECONDS)
        assert site.notifications[count - 1:] == [
            dict.fromkeys(firing, "firing") | dict.fromkeys(resolved, "resolved")]
        message, = site.messages[count - 1:]
        assert sorted(re.findall(r"^((?:ERROR|Over): \S+) ", message, re.M)) == lines

    for host in rack:
        host.lose_power()
    expect_one_more(services, [], [f"ERROR: {each}" for each in services])
    gamma.stop_program()
    expect_one_more([*services, "db"], [], ["ERROR: db"])
    rack[0].regain_power()
    expect_one_more([*services[1::2], "db"], services[::2],
                    [f"Over: {each}" for each in services[::2]])


def test_a_pair_of_redis_pages_only_without_a_primary(site: Watched) -> None:
    site.start("alpha", "beta", "gamma", needs=1)
    pair = first, second = Redis(site, site.hosts["beta"]), Redis(site, site.hosts["gamma"])

    def start_pair() -> None:
        first.start()
        second.start(primary=first)

    def expect_health() -> None:
        site.wait_for_instances(1, "redis")
        site.wait_for_instances(1, "redis", "standby")
        for host in site.hosts.values():
            site.wait(lambda: host.run("status")[0] == 0, "a status without problems")

    start_pair()
    for each in pair:
        each.register()
    expect_health()
    for each in pair:
        each.host.ok("service", "drain", "redis", "--ends-in", "10m", "--reason", "an upgrade")
    for each in pair:
        each.stop()
    site.watch(150)
    start_pair()
    for each in pair:
        each.host.ok("service", "restore", "redis")
    expect_health()
    site.watch(70)
    site.expect([], [])
    first.stop()
    site.wait(lambda: site.firing and site.messages, "the page", 120)
    second.promote()
    site.wait(lambda: not site.firing and len(site.messages) > 1, "the end", 120)
    site.expect(["GrapevineServiceDown"], ["ERROR: redis ", "Over: redis "])


def test_a_daemon_with_another_token_is_noticed(site: Watched) -> None:
    site.start("alpha", "beta", needs=2)
    site.hosts["beta"].token_file.write_text("x" * 32)
    site.hosts["beta"].ok("reload")
    site.wait(lambda: site.firing, "the alert", 2 * ALL_ALERTS_SECONDS)
    site.expect(["GrapevineDaemonMissing"], [])


def test_an_outage_is_not_over_while_requests_fail(site: Watched) -> None:
    site.start("alpha", "beta", "gamma", needs=1)
    hosts = site.hosts.values()

    def expect_outage(seconds: float) -> None:
        site.watch(seconds)
        assert not any(host.serves() for host in hosts)
        site.expect(["GrapevineServiceDown"], ["ERROR: web "])
        assert site.firing, "the alert has ended"

    for host in hosts:
        host.stop_program()
    site.wait(lambda: site.firing and site.messages, "the page", ALL_ALERTS_SECONDS)
    for host in hosts:
        host.stop()
    expect_outage(35)
    for host in hosts:
        host.start()
    expect_outage(95)
    for host in hosts:
        host.ok("service", "deregister", "web")
    expect_outage(50)
    site.hosts["gamma"].start_program()
    site.hosts["gamma"].offer(needs=1)
    site.wait(lambda: not site.firing and len(site.messages) > 1, "the end", ALL_ALERTS_SECONDS)
    assert site.hosts["gamma"].serves()
    site.watch(30)
    site.expect(["GrapevineServiceDown"], ["ERROR: web ", "Over: web "])
