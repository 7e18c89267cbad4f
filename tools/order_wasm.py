#!/usr/bin/env python3
"""Puts similar functions of a WebAssembly module next to each other.

usage: order_wasm.py MODULE [OPTION OF wasm-opt...]

gzip finds a repetition only within 32 kB, and the linker scatters the instances of a template.
"""

import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator

FUNCTION = re.compile(r"^ \(func .*?^ \)\n", re.MULTILINE | re.DOTALL)
# A sequence that so many functions have says little, and would take most of the time.
COMMON = 300
# The weight of the likeness to earlier functions, which gzip also sees.
FADING = 0.6

Sequence = tuple[str, str, str]


def sequences_of(function: str) -> set[Sequence]:
    instructions = re.findall(r"\(([^()\n]+)", re.sub(r"\$label\S+", "", function))
    return set(zip(instructions, instructions[1:], instructions[2:]))


def by_similarity(functions: list[str]) -> Iterator[str]:
    """Each function is followed by the remaining one that shares most of its instructions."""
    functions = sorted(functions, key=lambda function: re.findall(r"\(([\w.]+)", function))
    remaining = dict(enumerate(map(sequences_of, functions)))
    holders: defaultdict[Sequence, set[int]] = defaultdict(set)
    for number, sequences in remaining.items():
        for sequence in sequences:
            holders[sequence].add(number)
    scores: dict[int, float] = {}
    while remaining:
        number = max(scores, key=lambda other: (scores[other], other),
                     default=next(iter(remaining)))
        yield functions[number]
        sequences = remaining.pop(number)
        shared: Counter[int] = Counter()
        for sequence in sequences:
            holders[sequence].remove(number)
            if len(holders[sequence]) < COMMON:
                shared.update(holders[sequence])
        scores = {other: scores.get(other, 0) * FADING
                  + count / (len(sequences) + len(remaining[other]))
                  for other, count in shared.items()}


def main(module: str, options: list[str]) -> None:
    # In the text format, calls and tables name their functions, so the order is free.
    text = subprocess.check_output(["wasm-dis", module], text=True)
    ordered = by_similarity(FUNCTION.findall(text))
    with tempfile.NamedTemporaryFile("w", suffix=".wat") as file:
        file.write(FUNCTION.sub(lambda _: next(ordered), text))
        file.flush()
        subprocess.run(["wasm-opt", *options, "--generate-stack-ir", "--optimize-stack-ir",
                        "--shrink-level=2", file.name, "-o", module], check=True)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2:])
