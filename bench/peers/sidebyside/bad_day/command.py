"""Counts the requests that fail during faults, with Grapevine and with Consul."""

import argparse
import dataclasses
import os
import shutil
import subprocess
import sys
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any

from harness.waiting import Failed
from sidebyside import sandbox
from sidebyside.bad_day import day, table
from sidebyside.bad_day.products import PRODUCTS
from sidebyside.bad_day.rows import ROWS
from sidebyside.command import commit, machine, save, tell

FLAG = "--bad-day"


def some_of(known: Collection[str]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        given = text.split(",")
        for name in given:
            if name not in known:
                raise argparse.ArgumentTypeError(f"unknown: '{name}'; use {', '.join(known)}")
        return [name for name in known if name in given]
    return names


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog=f"bench/peers/run {FLAG}", description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="rows:\n" + "\n".join(f"  {name:10}{row.about}" for name, row in ROWS.items()))
    parser.add_argument(FLAG, action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--rows", type=some_of(ROWS), default=list(ROWS),
                        help="with commas; default: all")
    parser.add_argument("--systems", type=some_of(PRODUCTS), default=list(PRODUCTS),
                        help=f"default: {','.join(PRODUCTS)}")
    parser.add_argument("--runs", type=int, default=1, help="of each row; default: 1")
    parser.add_argument("--json", metavar="FILE", help="write when and why requests failed")
    parser.add_argument("--logs", type=Path, metavar="FOLDER", help="keep all logs there")
    options = parser.parse_args(arguments)
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    return options


def version(program: str) -> str:
    return subprocess.check_output([program, "--version"], stderr=subprocess.STDOUT,
                                   text=True).splitlines()[0].strip()


def keep_logs(source: Path, target: Path) -> None:
    for log in source.glob("*/*/*/log"):
        shutil.copyfile(log, target / ("-".join(log.parts[-5:-1]) + ".log"))


def compare(options: argparse.Namespace) -> int:
    products = [PRODUCTS[name] for name in options.systems]
    results: dict[str, list[day.Result]] = {name: [] for name in options.rows}
    document: dict[str, Any] = {
        "command": ["bench/peers/run", *sys.argv[3:]], "commit": commit(), "machine": machine(),
        "nice": os.nice(0), "results": [],
        "versions": [version(program) for product in products for program in product.programs]}
    save(document, options.json)  # A path that cannot be written fails before the first row.
    status = 0
    try:
        for number, name in enumerate(options.rows * options.runs, 1):
            folder = options.inside / f"{number}-{name}"
            try:
                result = day.measure(ROWS[name], products, folder)
                results[name].append(result)
                document["results"].append({"row": name, **dataclasses.asdict(result)})
                tell(f"{name}: " + "; ".join(f"{system} {table.cell([result], system)}"
                                             for system in options.systems))
            except Failed as trouble:
                document["results"].append({"row": name, "trouble": str(trouble)})
                tell(f"{name}: not measured: {trouble}")
                status = 1
            save(document, options.json)
            if options.logs:
                keep_logs(folder, options.logs)
    except KeyboardInterrupt:
        status = 130
    print(", ".join(document["versions"]))
    print("Failed requests. In brackets: further ones while the callers' own daemon was away.\n")
    print(table.markdown(results, options.systems))
    return status


def main(script: Path) -> int:
    options = parse(sys.argv[1:])
    if options.inside:
        os.umask(0o077)  # Grapevine refuses files that others can change.
        for name in [name for name in os.environ if name.startswith(("CONSUL_", "VAULT_"))]:
            del os.environ[name]
        return compare(options)
    needed = {tool: f"package {package}"
              for tool, package in {**sandbox.TOOLS, "nginx": "nginx"}.items()}
    for name in options.systems:
        needed.update(PRODUCTS[name].programs)
    if missing := [f"{tool} ({cure})" for tool, cure in needed.items() if not shutil.which(tool)]:
        print("not here: " + "\n          ".join(missing), file=sys.stderr)
        return 3
    if options.logs:
        try:
            options.logs.mkdir(parents=True, exist_ok=True)
        except OSError as failure:
            sys.exit(f"--logs: cannot create {options.logs}: {failure.strerror}")
    return int(sandbox.run_inside(script, sys.argv[1:]))
