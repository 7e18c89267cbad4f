"""The results as a table in Markdown. A figure is the sum of all runs of its row."""

from collections.abc import Mapping, Sequence

from sidebyside.bad_day.day import Result
from sidebyside.bad_day.judge import Caller
from sidebyside.bad_day.rows import ROWS


def cell(runs: Sequence[Result], system: str) -> str:
    parts = []
    for caller in Caller:
        scores = [run.scores[system][caller.value] for run in runs]
        failed, apart = sum(one.failed for one in scores), sum(one.apart for one in scores)
        parts.append(f"{failed} ({apart})" if apart else str(failed))
    is_open = any(system in run.still_failing for run in runs)
    return " / ".join(parts) + (", still failing" if is_open else "")


def better(runs: Sequence[Result]) -> str:
    """The system with fewer failures than every other, if there is one."""
    failed = {system: sum(score.failed for run in runs for score in run.scores[system].values())
              for system in runs[0].scores}
    best = [system for system, count in failed.items() if count == min(failed.values())]
    return best[0].title() if len(best) == 1 < len(failed) else "-"


def markdown(results: Mapping[str, Sequence[Result]], systems: Sequence[str]) -> str:
    callers = " / ".join(caller.value for caller in Caller)
    head = ["row", "what happens", "sent by each",
            *(f"{system.title()}: {callers}" for system in systems), "fewer failed", "load"]
    lines = [head, ["---"] * len(head)]
    for name, runs in results.items():
        if runs:
            sent = sum(run.scores[systems[0]][Caller.DNS.value].sent for run in runs)
            figures = [str(sent), *(cell(runs, system) for system in systems), better(runs),
                       str(max(run.load for run in runs))]
        else:
            figures = ["-", *("not measured" for _ in systems), "-", "-"]
        lines.append([f"`{name}`", ROWS[name].about, *figures])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)
