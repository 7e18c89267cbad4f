"""Adds up the points of a run, and explains the bad ones."""

import collections
import itertools
from collections.abc import Iterator

from alert_scores import judge_alerts
from journal import Journal
from request_scores import judge_requests
from write_scores import judge_writes

SCORES = ("lost", "harmed", "misrouted", "missed", "needless")
EXCUSES = ("unanswered", "untold", "warned", "blocked", "unreported", "brief", "unwatched",
           "repeated")
FINDINGS_MAX = 12  # For each score; nothing special in this value.


class Scorecard:
    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._points = sorted(
            [*judge_writes(journal), *judge_requests(journal), *judge_alerts(journal)],
            key=lambda point: point.at)
        self.totals = {name: round(sum(each.amount for each in self._points if each.name == name))
                       for name in SCORES + EXCUSES}
        self.is_bad = bool(journal.defects) or any(self.totals[name] for name in SCORES)

    def summary(self) -> list[str]:
        journal = self._journal
        page_count = sum(len(after.firing - before.firing)
                         for before, after in itertools.pairwise(journal.polls))
        kind = "overlapping faults" if journal.faults_overlap else "one fault at a time"
        return [f"{kind}: {self._list(SCORES)}; defects {len(journal.defects)}",
                f"excused: {self._list(EXCUSES)}",
                f"requests {len(journal.requests)}, acknowledged writes "
                f"{sum(each.is_acknowledged for each in journal.writes)}, pages {page_count}"]

    def explanation(self) -> Iterator[str]:
        """The story of the run, with each finding and excuse at the time of its first point."""
        began, lines = self._journal.began, list(self._journal.story)
        for name in SCORES + EXCUSES:
            label = name.upper() if name in SCORES else f"excused as {name}:"
            findings = collections.defaultdict(list)
            for point in self._points:
                if point.name == name:
                    findings[point.text].append(point.at)
            lines += [(times[0], f"{label}  {text} ({len(times)} until "
                                 f"{times[-1] - began:.1f} s)")
                      for text, times in itertools.islice(findings.items(), FINDINGS_MAX)]
        yield from (f"{at - began:6.1f} s  {text}" for at, text in sorted(lines) if at >= began)
        yield from (f"DEFECT  {text}" for text in self._journal.defects)

    def _list(self, names: tuple[str, ...]) -> str:
        return ", ".join(f"{name} {self.totals[name]}" for name in names)
