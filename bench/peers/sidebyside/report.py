"""The result as one table: a block per cluster size, a column per system, ratios to Grapevine."""

import dataclasses
import math
import typing

from sidebyside import calls, measures
from sidebyside.samples import median, percentile

REFERENCE = "grapevine"
NOTES = {
    "*": f"* The cores were saturated: at least {measures.SATURATED_PERCENT} % busy, the observer "
         "and all other processes included.",
    "#": "# The load generator may have been the limit: it used more processor time than all "
         "members together.",
}


@dataclasses.dataclass(frozen=True)
class Row:
    """One line: what to take of all results of one measure."""

    measure: str
    label: str
    unit: str
    digits: int
    take: typing.Callable  ## From the list of values to a number, or nothing.
    has_ratio: bool = True
    rate: int | None = None  ## Only the results at this rate.
    mark: typing.Callable = lambda results: ""  ## From the list of values to a key of NOTES.


def _kills(results, key):
    return [kill[key] for values in results for kill in values["kills"]]


def of_runs(take):
    """The median of the runs that have this figure."""
    return lambda results: median([figure for values in results
                                   if (figure := take(values)) is not None])


def _of_members(key):
    return of_runs(lambda values: median(values[key] or ()))


def _mean(key):
    return of_runs(lambda values: values.get(key))


def _in(group, key):
    return of_runs(lambda values: values[group].get(key))


def _sum(key):
    return lambda results: sum(values[key] for values in results)


def _in_most_runs(sign, is_true):
    return lambda results: sign if 2 * sum(map(is_true, results)) > len(results) else ""


def event_rows(rate):
    saturated = _in_most_runs("*", measures.is_saturated)
    at = f"events at {rate}/s"
    return (
        *(Row("events", f"{at}: last member, {key}", "ms", 2, _in("last", key), rate=rate,
              mark=saturated) for key in ("p50", "p99")),
        Row("events", f"{at}: CPU per delivery", "us", 0, _mean("cpu_us_per_delivery"), rate=rate),
        Row("events", f"{at}: sent per delivery", "B", 0, _mean("bytes_per_delivery"), rate=rate),
        Row("events", f"{at}: cores busy", "%", 0, _mean("busy_percent"), False, rate),
        Row("events", f"{at}: copies lost in all runs", "", 0, _sum("lost_copies"), False, rate))


def counted(what, rate, roles):
    """Calls or allocations of these roles per delivery; at the rate 0, per member and second."""
    def take(values):
        step = next(step for step in values["steps"] if step["rate"] == rate)
        if step[what] is None:
            return None
        total = sum(sum(step[what][role].values()) if what == "calls" else step[what][role]
                    for role in roles)
        members = sum(1 if role == "publisher" else values["members"] - 1 for role in roles)
        return total / members / (step["published"] if rate else step["seconds"])

    return of_runs(take)


def call_rows():
    everybody = ("publisher", "receivers")
    for what, name in (("calls", "system calls"), ("allocations", "allocations")):
        for rate in calls.RATES:
            for label, roles in (("per delivery", everybody), ("of a receiver", ("receivers",)),
                                 ("of the publisher", ("publisher",))):
                yield Row("calls", f"{name} at {rate}/s: {label}", "", 2,
                          counted(what, rate, roles))
        yield Row("calls", f"{name} of a member without events", "/s", 1,
                  counted(what, 0, everybody))


def _or_never(key):
    return of_runs(lambda values: math.inf if values[key] is None else values[key])


def dns_rows(role):
    def is_limited(values):
        return values[role]["dnsperf_cpu_seconds"] > values[role]["members_cpu_seconds"]

    return (Row("dns", f"DNS answers of a {role}", "/s", 0, _in(role, "per_second"),
                mark=_in_most_runs("#", is_limited)),
            Row("dns", f"DNS answers of a {role} per second of processor time", "", 0,
                _in(role, "per_core_second")))


SERVICE_ROWS = (
    Row("registration", "registration: seen by the last host", "ms", 1, _in("last", "p50")),
    Row("registration", "registration: acknowledged", "ms", 1, _in("acknowledged", "p50")),
    Row("check", "failing check: dropped by the last host", "ms", 1, _in("last", "p50")),
    Row("deregistration", "deregistration: dropped by the last host", "ms", 1, _in("last", "p50")),
    Row("silent", "silent host: its service is dropped by the last host", "ms", 0,
        _mean("last_ms")),
    Row("quorum", "lost quorum: a read answers", "ms", 1, _or_never("read_ms"), False),
    Row("quorum", "lost quorum: a stale read answers", "ms", 1, _or_never("stale_read_ms"), False),
    Row("quorum", "lost quorum: a registration is seen", "ms", 1, _or_never("registration_ms"),
        False),
    *(Row("memory", f"memory of a {role}: {name}", "MiB", 1,
          of_runs(lambda values, role=role, key=key: median(values[f"{role}s"][key])))
      for role in ("server", "client") for name, key in (("RSS", "rss_mib"), ("PSS", "pss_mib"))),
    *dns_rows("server"), *dns_rows("client"),
)
MEMBERSHIP_ROWS = (
    Row("join", "join: all list all, median", "ms", 0,
        lambda results: median([values["last_ms"] for values in results])),
    Row("join", "join: worst run", "ms", 0,
        lambda results: max(values["last_ms"] for values in results)),
    Row("detect", "SIGKILL: first survivor knows", "ms", 0,
        lambda results: median(_kills(results, "first_ms"))),
    Row("detect", "SIGKILL: last survivor, median", "ms", 0,
        lambda results: median(_kills(results, "last_ms"))),
    Row("detect", "SIGKILL: last survivor, worst", "ms", 0,
        lambda results: max(_kills(results, "last_ms"))),
    Row("detect", "SIGKILL: each survivor, p99", "ms", 0,
        lambda results: percentile([after for each in _kills(results, "each_ms")
                                    for after in each], 0.99)),
    Row("detect", "SIGKILL: false deaths in all runs", "", 0, _sum("false_deaths"), False),
)
OTHER_ROWS = (
    *call_rows(),
    *SERVICE_ROWS,
    Row("idle", "idle: CPU of one core", "%", 3, _of_members("cpu_percent")),
    Row("idle", "idle: wake-ups", "/s", 1, _of_members("wakeups_per_second")),
    Row("idle", "idle: resident (RSS)", "MiB", 1, _of_members("rss_mib")),
    Row("idle", "idle: proportional (PSS)", "MiB", 1, _of_members("pss_mib")),
    Row("idle", "idle: sent", "B/s", 0, _mean("bytes_per_second")),
    Row("idle", "idle: sent", "packets/s", 1, _mean("packets_per_second")),
    Row("partition", "partition: last to list the other half as gone", "ms", 0,
        of_runs(lambda values: None if values["not_noticed"] else values["noticed"]["max"])),
    Row("partition", "partition: entries not removed in time", "", 0, _mean("not_noticed"), False),
    Row("partition", "partition healed: all list all", "ms", 0, _mean("healed_ms")),
    Row("vanish", "silent host: last to know, median", "ms", 0,
        lambda results: median([host["last_ms"] for values in results
                                for host in values["hosts"]])),
    Row("vanish", "silent host: false deaths in all runs", "", 0, _sum("false_deaths"), False),
    Row("loss", "30% loss: false deaths in all runs", "", 0, _sum("false_deaths"), False),
    Row("loss", "30% loss: SIGKILL, last survivor", "ms", 0, _in("kill", "last_ms")),
    *(Row("loss", f"30% loss: event to the last member, {key}", "ms", 0,
          of_runs(lambda values, key=key: values["events"]["last"].get(key)))
      for key in ("p50", "p99")),
    Row("loss", "30% loss: copies lost in all runs", "", 0,
        lambda results: sum(values["events"]["lost_copies"] for values in results), False),
)


def rates(document):
    return sorted({entry["values"]["rate"] for entry in document["results"]
                   if entry["measure"] == "events" and "values" in entry})


def rows(document):
    return [*MEMBERSHIP_ROWS, *(row for rate in rates(document) for row in event_rows(rate)),
            *OTHER_ROWS]


def sizes(document):
    return sorted({entry["members"] for entry in document["results"]})


def entries(document, members, system, measure):
    return [entry for entry in document["results"] if entry["members"] == members
            and entry["system"] == system and entry["measure"] == measure]


def _results(row, found):
    return [entry["values"] for entry in found if "values" in entry
            and (row.rate is None or entry["values"]["rate"] == row.rate)]


def value_of(row, found):
    """The number of one cell, or the reason why there is none, or nothing."""
    if good := _results(row, found):
        return row.take(good)
    return next((entry["trouble"] for entry in found if "trouble" in entry), None)


def mark_of(row, found):
    return row.mark(_results(row, found))


def _ratio(ratio):
    if ratio < 0.001:
        return "<0.001x" if ratio > 0 else "0x"
    return f"{ratio:.0f}x" if ratio >= 100 else f"{ratio:.{3 if ratio >= 1 else 2}g}x"


def title(row):
    return f"{row.label}, {row.unit}" if row.unit else row.label


def cell(row, found, reference=None):
    value = value_of(row, found)
    if value is None:
        return "-"
    if isinstance(value, str):
        return "failed"
    if value == math.inf:
        return "no"
    text = f"{value:.{row.digits}f}{mark_of(row, found)}"
    if row.has_ratio and reference:
        text += f" ({_ratio(value / reference)})"
    return text


def _aligned(lines):
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    for line in lines:
        first, *others = (text.ljust(width) if column == 0 else text.rjust(width)
                          for column, (text, width) in enumerate(zip(line, widths)))
        yield "  ".join([first, *others]).rstrip()


def heading(document):
    where = document["machine"]
    lines = [f"{where['cores']} cores, {where['model']}, Linux {where['kernel']}; load "
             f"{where['load'][0]:.1f} before, {document['load_at_end'][0]:.1f} after; "
             f"commit {document['commit'][:12]}"]
    lines += [f"{name}: {document['versions'][name]}; {document['about'][name]}"
              for name in document["systems"]]
    return "\n".join([*lines, ""])


def merged(documents):
    """Several runs on one machine as one: the first says where and when, the last when it ended."""
    whole = {**documents[0], "results": [], "systems": []}
    for document in documents:
        whole["results"] += document["results"]
        whole["systems"] += [name for name in document["systems"] if name not in whole["systems"]]
        whole["versions"] = {**document["versions"], **whole["versions"]}
        whole["about"] = {**document["about"], **whole["about"]}
        whole["load_at_end"] = document["load_at_end"]
    return whole


def table(document):
    """All blocks, as text."""
    out, marks = [], set()
    for members in sizes(document):
        systems = [name for name in document["systems"]
                   if any(entry["system"] == name and entry["members"] == members
                          for entry in document["results"])]
        lines = [[f"N = {members}", *systems]]
        for row in rows(document):
            found = {name: entries(document, members, name, row.measure) for name in systems}
            if all(value_of(row, each) is None for each in found.values()):
                continue
            reference = value_of(row, found.get(REFERENCE, []))
            reference = reference if isinstance(reference, (int, float)) else None
            marks.update(mark_of(row, each) for each in found.values())
            lines.append([title(row), *(
                cell(row, each, None if name == REFERENCE else reference)
                for name, each in found.items())])
        out += [*_aligned(lines), ""]
    return "\n".join([*out, *(NOTES[sign] for sign in NOTES if sign in marks), *troubles(document)])


def troubles(document):
    return [f"{entry['system']}, N = {entry['members']}, {entry['measure']}: {entry['trouble']}"
            for entry in document["results"] if "trouble" in entry]
