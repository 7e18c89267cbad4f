"""The command line: what to compare, in which order, and what comes of it."""

import argparse
import importlib
import json
import os
import pathlib
import platform
import resource
import shutil
import signal
import subprocess
import sys
import time

from harness.waiting import Failed
from sidebyside import calls, measures, page, plan, report, sandbox, services, tails
from sidebyside.system import MEASURES, SERVICES, TAILS

SYSTEMS = {
    "grapevine": "grapevine.Grapevine",
    "grapevine-fast": "grapevine.GrapevineFast",
    "against": "grapevine.Against",
    "serf": "serf.Serf",
    "nats": "nats.Nats",
    "floor": "floor.Floor",
    "consul": "consul.Consul",
}

KNOWN_MEASURES = (*MEASURES, "calls", *SERVICES, *TAILS)

FULL = {"systems": ",".join(name for name in SYSTEMS if name not in ("against", "consul")),
        "members": "5,20,50,100", "measures": "", "runs": 3, "fault_runs": 0, "kills": 1,
        "rates": "10,300,1000", "seconds": 10, "fast_seconds": 3, "rate_seconds": 2, "settle": 11,
        "idle_seconds": 20, "fault_seconds": 60, "samples": 20, "shared": ()}
DISCOVERY: dict[str, object] = {
    "systems": "grapevine,consul", "members": "10", "measures": ",".join(SERVICES)}
# To save time, these two let more measures share a cluster than plan.GROUPS does.
COMPARE = {"systems": "grapevine", "members": "20", "fault_runs": 1,
           "measures": "idle,events,registration,detect,partition,loss",
           "shared": (("idle", "events", "registration", "detect"), ("partition", "loss")),
           "seconds": 5, "fast_seconds": 2, "idle_seconds": 5, "fault_seconds": 6, "samples": 15}
MEMBERSHIP: dict[str, object] = {
    "members": "20", "measures": "idle,detect,vanish", "runs": 1, "idle_seconds": 10,
    "shared": (("idle", "detect", "vanish"),)}
PAGE: tuple[dict[str, object], ...] = (
    {"systems": "grapevine,nats,floor", "members": "20,50", "measures": "events",
     "fast_seconds": 2},
    {"systems": "grapevine,nats,floor", "members": "20", "measures": "calls", "runs": 1},
    DISCOVERY,
    {"systems": "grapevine,grapevine-fast,serf", "members": "20", "measures": "join", "runs": 2},
    {**MEMBERSHIP, "systems": "grapevine,grapevine-fast", "kills": 3},
    {**MEMBERSHIP, "systems": "serf"})  # Each of its kills takes ten seconds.

FAST_RATE = 100
RATE_MAX = 50_000

EPILOG = """\
Everything runs on loopback in a network namespace of its own and is gone afterwards. Progress goes
to standard error, the table to standard output. A measurement that fails is reported in its
place, and the others go on; the exit code is then 1, and 3 when something to compare with is not
installed.

`bench/peers/run --bad-day` counts failed requests during faults, and `--fleet --hosts N` runs
hundreds of hosts. Each has its own --help."""


def parser():
    shown = argparse.ArgumentParser(
        prog="bench/peers/run", description="Grapevine and its peers, side by side.",
        epilog=EPILOG, formatter_class=argparse.RawDescriptionHelpFormatter)
    shown.add_argument("--systems", help=f"some of {','.join(SYSTEMS)}")
    shown.add_argument("--against", metavar="PATH",
                       help="another grapevine program, measured as the column `against`")
    shown.add_argument("--members", help=f"cluster sizes, {FULL['members']} unless given")
    shown.add_argument("--measures", help=f"some of {','.join(KNOWN_MEASURES)}")
    shown.add_argument("--runs", type=int, help="of each measure, each on a fresh cluster")
    shown.add_argument("--fault-runs", type=int, help=f"of {', '.join(TAILS)}, if not as many")
    shown.add_argument("--kills", type=int, help="members killed in each of them, in turn")
    shown.add_argument("--rates", help=f"events a second, {FULL['rates']} unless given")
    shown.add_argument("--seconds", type=float, help=f"of events at a rate below {FAST_RATE}/s")
    shown.add_argument("--fast-seconds", type=float, help="of events at a higher rate")
    shown.add_argument("--rate-seconds", type=float, help="of each step of calls and dns")
    shown.add_argument("--settle", type=float,
                       help="seconds from the last start until costs and events are measured")
    shown.add_argument("--idle-seconds", type=float, help="for how long idle costs are measured")
    shown.add_argument("--fault-seconds", type=float,
                       help="how long a partition and loss last")
    shown.add_argument("--samples", type=int, help="of each change of a service, in each run")
    presets = shown.add_mutually_exclusive_group()
    presets.add_argument("--compare", action="store_true",
                         help="five minutes beside the program of --against")
    presets.add_argument("--page", action="store_true",
                         help="the tables of docs/benchmarks.md, in 20 minutes; --systems and "
                         "--measures select a part")
    shown.add_argument("--json", metavar="FILE", help="write every sample there")
    shown.add_argument("--show", nargs="+", metavar="FILE.json",
                       help="measure nothing: show what was written by --json, together")
    shown.add_argument("--inside", help=argparse.SUPPRESS)
    return shown


def parse(arguments):
    """The command line. Its `parts` have all settings: one part, or those of the page."""
    given = parser().parse_args(arguments)
    systems, chosen = (text.split(",") if text else [] for text in (given.systems, given.measures))
    for names, known in ((systems, SYSTEMS), (chosen, KNOWN_MEASURES)):
        for name in names:
            if name not in known:
                raise SystemExit(f"no {name!r}; there are: {', '.join(known)}")
    if given.against:
        load("against").program = os.path.abspath(given.against)
        load("against").about = given.against
    elif given.compare or "against" in systems:
        raise SystemExit("there is no program to compare with: name it with --against PATH")
    if given.page:
        given.parts = [completed(given, {
            **part, "systems": selected(part["systems"], systems),
            "measures": selected(part["measures"], chosen)}, ("systems", "measures"))
            for part in PAGE
            if selected(part["systems"], systems) and selected(part["measures"], chosen)]
    else:
        is_discovery = "consul" in systems or (chosen and set(chosen) <= set(SERVICES))
        given.parts = [completed(given, {
            **(DISCOVERY if is_discovery else {}), **(COMPARE if given.compare else {})})]
    if not clusters_of(given):
        raise SystemExit("none of these systems has one of these measures: see the README.md of "
                         "bench/peers")
    return given


def selected(text, names):
    return ",".join(name for name in text.split(",") if not names or name in names)


def completed(given, preset, fixed=()):
    """All settings: from the command line unless they are `fixed`, or the preset, or FULL."""
    options = argparse.Namespace(**{**FULL, **preset, **{
        name: value for name, value in vars(given).items()
        if name in FULL and name not in fixed and value is not None}})
    options.systems = options.systems.split(",")
    options.measures = options.measures.split(",") if options.measures else []
    least = services.MEMBERS_MIN if set(options.measures) & set(SERVICES) else 2
    options.members = numbers("--members", options.members, least, sandbox.MEMBERS_MAX)
    options.rates = sorted(numbers("--rates", options.rates, 1, RATE_MAX))
    for name in ("runs", "kills", "samples", "seconds", "fast_seconds", "rate_seconds"):
        if getattr(options, name) <= 0:
            raise SystemExit(f"--{name.replace('_', '-')}: a number above 0")
    if given.against and "against" not in options.systems and \
            ("grapevine" in options.systems or not given.page):
        options.systems.insert(1, "against")
    return options


def numbers(option, text, least, most):
    words = text.split(",")
    if not all(word.isdecimal() and least <= int(word) <= most for word in words):
        raise SystemExit(f"{option}: whole numbers from {least} to {most}, separated by commas")
    return [int(word) for word in words]


def load(name):
    """The adapter of a system."""
    module, _, kind = SYSTEMS[name].partition(".")
    return getattr(importlib.import_module(f"sidebyside.systems.{module}"), kind)


def tell(text):
    print(f"{time.strftime('%H:%M:%S')}  {text}", file=sys.stderr, flush=True)


# -- Inside the namespace. -----------------------------------------------------------------------

def clusters_of(options):
    return [cluster for part in options.parts
            for cluster in plan.clusters(part, [load(name) for name in part.systems])]


def systems_of(options):
    return list(dict.fromkeys(cluster.kind.name for cluster in clusters_of(options)))


class Comparison:
    """Runs the plan and keeps what came of it."""

    def __init__(self, inside):
        self.sandbox = inside
        self.results = []

    def run(self, cluster, title):
        system = None
        try:
            system = cluster.kind(self.sandbox, cluster.members, cluster.options)
            system.planned = cluster.measures
            for name, rate in plan.steps(cluster):
                if not self._step(cluster, system, name, rate, title):
                    break
        finally:
            if system:
                system.close()
                shutil.rmtree(system.life)

    def _step(self, cluster, system, name, rate, title):
        """Whether the cluster is fit for the next one."""
        tell(f"{title}: {name}" + (f" at {rate}/s" if rate else ""))
        entry = {"system": system.name, "members": system.count, "run": cluster.run,
                 "measure": name, "load_before": os.getloadavg()}
        try:
            entry["values"] = self._measure(name, rate, system, cluster.run)
            system.check_health()
        except (Failed, OSError) as trouble:
            tell(f"{title}: {name} failed: {trouble}")
            entry["trouble"] = str(trouble)
        entry["load_after"] = os.getloadavg()
        # Every cluster begins with `join`, also that of a system without membership.
        if name in system.measures or "trouble" in entry:
            self.results.append(entry)
        return "trouble" not in entry

    def _measure(self, name, rate, system, run):
        options, chance = system.options, measures.chance_of(name, rate, system.count, run)
        kills = min(options.kills, system.count - 2)
        match name:
            case "join":
                return measures.join(system)
            case "idle":
                return measures.idle(system, options.settle, options.idle_seconds)
            case "detect":
                return measures.detect(system, kills, chance)
            case "events":
                measures.prepare_events(system, options.settle)
                seconds = options.seconds if rate < FAST_RATE else options.fast_seconds
                return measures.events(system, rate, seconds, measures.LATE_SECONDS, chance)
            case "calls":
                return calls.calls(system, options.settle, options.rate_seconds)
            case "registration" | "check" | "deregistration":
                return services.changes(system, name, options.samples, chance)
            case "memory":
                return services.memory(system)
            case "dns":
                return services.dns(system, options.rate_seconds)
            case "silent":
                return services.silent(system, chance)
            case "quorum":
                return services.quorum(system)
            case "partition":
                return tails.partition(system, options.fault_seconds)
            case "vanish":
                return tails.vanish(system, kills, chance)
            case "loss":
                return tails.loss(system, options.fault_seconds, chance)
        raise AssertionError(name)


def commit():
    here = pathlib.Path(__file__).parent

    def git(*words):
        return subprocess.run(["git", "-C", here, *words], capture_output=True, text=True,
                              check=False).stdout.strip()
    return git("rev-parse", "HEAD") + ("+" if git("status", "--porcelain") else "")


def machine():
    model = [line.partition(":")[2].strip()
             for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines()
             if line.startswith("model name")]
    return {"cores": os.cpu_count(), "model": model[0] if model else "", "kernel":
            platform.release(), "system": platform.platform(), "load": os.getloadavg()}


def save(document, path):
    """Replaces the file at once, so that it is complete whenever the run is interrupted."""
    document["ended"] = time.strftime("%FT%TZ", time.gmtime())
    document["load_at_end"] = os.getloadavg()
    if path:
        partial = pathlib.Path(f"{path}.partial")
        try:
            partial.write_text(json.dumps(document, indent=1) + "\n")
            partial.replace(path)
        except OSError as failure:
            raise SystemExit(f"--json: cannot write {path}: {failure.strerror}") from failure


def compare(options, arguments):
    systems = systems_of(options)
    document = {
        "command": ["bench/peers/run", *arguments], "begun": time.strftime("%FT%TZ", time.gmtime()),
        "commit": commit(), "machine": machine(), "systems": systems,
        "versions": {name: load(name).version() for name in systems},
        "about": {name: load(name).about for name in systems},
        "settings": [vars(part) for part in options.parts]}
    comparison = Comparison(sandbox.Sandbox(options.inside))
    document["results"] = comparison.results
    status, clusters = 0, clusters_of(options)
    try:
        save(document, options.json)  # A path that cannot be written fails before the first run.
        for number, cluster in enumerate(clusters, 1):
            comparison.run(cluster, f"[{number}/{len(clusters)}] {cluster.kind.name} "
                                    f"N={cluster.members} run {cluster.run}")
            save(document, options.json)
    except KeyboardInterrupt:
        tell("interrupted; this is what there is")
        status = 130
    save(document, options.json)
    show(document, options)
    return status or int(any("trouble" in entry for entry in comparison.results))


def show(document, options):
    print(report.heading(document))
    print(page.tables(document) if options.page else report.table(document))


def main(script):
    arguments = sys.argv[1:]
    options = parse(arguments)
    if options.show:
        show(report.merged([json.loads(pathlib.Path(name).read_text()) for name in options.show]),
             options)
        return 0
    if options.inside:
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        return compare(options, arguments[2:])
    missing = [f"{tool} (package {package})" for tool, package in sandbox.missing_tools().items()]
    missing += [text for name in systems_of(options) if (text := load(name).missing())]
    planned = {name for cluster in clusters_of(options) for name in cluster.measures}
    missing += [text for name, find in (("calls", calls.missing), ("dns", services.missing_for_dns))
                if name in planned and (text := find())]
    if missing:
        print("not here: " + "\n          ".join(missing), file=sys.stderr)
        return 3
    return sandbox.run_inside(script, arguments)
