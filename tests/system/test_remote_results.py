"""The results of checks, as another host gets them."""

import pytest

from harness.discovery import Case
from harness.waiting import becomes


class RemoteResults(Case):
    @pytest.mark.smoke
    def test_a_history_that_is_cut_gets_a_warning(self) -> None:
        one = self.start("one")
        two = self.start("two", beside=one)
        checks = [{"type": "ttl", "name": f"c{number}", "ttl_ms": 3_600_000}
                  for number in range(32)]
        two.ask_overlay("PUT", "/services/web", {"checks": checks})
        results = ("service", "results", "web", "--host", "two", "--json")
        becomes(lambda: one.run(*results)[::2], (0, ""))
        for status in ("passing", "warning") * 3:
            for each in checks:
                two.ask_overlay("POST", "/services/web/report",
                                {"check": each["name"], "status": status, "output": '"' * 1024})
        becomes(lambda: "history of the checks is cut" in one.run(*results)[2], True)
