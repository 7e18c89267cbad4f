"""The result as the Markdown tables of docs/benchmarks.md."""

from collections.abc import Iterator, Sequence
from typing import Any

from sidebyside import report

Document = dict[str, Any]

# A title, the measures that decide which sizes and systems it has, and its rows by their labels.
TABLES = (
    ("System calls and allocations", ("calls",), tuple(
        f"{name} {which}" for name in ("system calls", "allocations")
        for which in ("at 300/s: per delivery", "at 300/s: of a receiver",
                      "at 300/s: of the publisher", "at 10/s: per delivery",
                      "of a member without events"))),
    ("Services", tuple({row.measure for row in report.SERVICE_ROWS}),
     tuple(row.label for row in report.SERVICE_ROWS)),
    ("Membership", ("detect", "vanish", "idle"), (
        "join: all list all, median", "SIGKILL: last survivor, median",
        "silent host: last to know, median", "idle: CPU of one core", "idle: wake-ups",
        "idle: resident (RSS)", "idle: proportional (PSS)", "idle: sent")),
)


def measured(document: Document, measures: Sequence[str]) -> tuple[list[int], list[str]]:
    """The sizes and the systems that have one of these measures."""
    found = [entry for entry in document["results"] if entry["measure"] in measures]
    return (sorted({entry["members"] for entry in found}),
            [name for name in document["systems"]
             if any(entry["system"] == name for entry in found)])


def cells(document: Document, row: Any, members: int, systems: list[str]) -> list[str]:
    return [report.cell(row, report.entries(document, members, name, row.measure))
            for name in systems]


def markdown(title: str, head: list[str], lines: list[list[str]]) -> Iterator[str]:
    if not lines:
        return
    yield f"### {title}\n"
    yield f"| {' | '.join(head)} |"
    yield "|---" * len(head) + "|"
    for line in lines:
        yield "| " + " | ".join(line).replace("*", r"\*") + " |"
    yield ""
    for sign, note in report.NOTES.items():
        if any(text.endswith(sign) for line in lines for text in line):
            yield f"\\{note}\n"


def events(document: Document) -> Iterator[str]:
    sizes, systems = measured(document, ["events"])
    delays, costs, losses = [], [], []
    for members in sizes:
        for rate in report.rates(document):
            p50, p99, cpu, sent, _, lost = (cells(document, row, members, systems)
                                            for row in report.event_rows(rate))
            first = [str(members), str(rate)]
            delays.append(first + [f"{a.rstrip('*')} / {b}" for a, b in zip(p50, p99)])
            costs.append(first + [f"{a} / {b}" for a, b in zip(cpu, sent)])
            losses += [f"{name} lost {count} copies with {members} hosts at {rate} a second."
                       for name, count in zip(systems, lost) if count.isdecimal() and int(count)]
    head = ["hosts", "events a second", *systems]
    yield from markdown("Events: delay to the last host in ms, p50 / p99", head, delays)
    yield from markdown("Events: processor time in µs / bytes sent, per delivery", head, costs)
    if delays:
        yield "\n".join(losses or ["No copy was lost."]) + "\n"


def tables(document: Document) -> str:
    out = list(events(document))
    rows = {row.label: row for row in reversed(report.rows(document))}  # The first of a label.
    for title, measures, labels in TABLES:
        sizes, systems = measured(document, measures)
        lines = [[report.title(rows[label]) + (f", {members} hosts" if len(sizes) > 1 else ""),
                  *texts] for label in labels for members in sizes
                 if set(texts := cells(document, rows[label], members, systems)) != {"-"}]
        out += markdown(title, [f"{sizes[0]} hosts" if len(sizes) == 1 else "", *systems], lines)
    return "\n".join([*out, *report.troubles(document)])
