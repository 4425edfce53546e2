"""Prints the names of the Rust tests that tests/tiers.txt puts into a tier. tests/run calls it.

    cargo test --features testing --tests -- --list 2>&1 | python3 tests/tools/tiers.py TIER

It fails if a line of tests/tiers.txt decides no test, as happens when a test is renamed.
"""

import re
import sys
from collections.abc import Iterable, Iterator
from fnmatch import fnmatchcase
from pathlib import Path

TIERS = ("quick", "rules", "slow", "long")
TABLE = Path(__file__).resolve().parents[1] / "tiers.txt"
# Cargo names each test program before it lists the program's tests.
PROGRAM = re.compile(r" *Running .*/(\w+)-[0-9a-f]+\)$")


def read_table() -> Iterator[tuple[str, str]]:
    """Lists the tier and the pattern of each line."""
    for line in TABLE.read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            tier, _, pattern = line.partition(" ")
            if tier not in TIERS:
                sys.exit(f"tests/tiers.txt: {tier} is not one of the tiers {', '.join(TIERS)}")
            yield tier, pattern.strip()


def read_tests(listing: Iterable[str]) -> Iterator[tuple[str, str]]:
    """Lists the target and the name of each test."""
    target = ""
    for line in listing:
        if program := PROGRAM.match(line):
            target = program[1]
        elif line.endswith(": test"):
            yield target, line.removesuffix(": test")


def assign(tests: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Returns the tier of each name."""
    table = list(read_table())
    unused = set(table)
    tiers: dict[str, str] = {}
    for target, name in tests:
        tier, pattern = next(line for line in table if fnmatchcase(f"{target}::{name}", line[1]))
        unused.discard((tier, pattern))
        # All test programs get the same list of names.
        if tiers.setdefault(name, tier) != tier:
            sys.exit(f"tests/tiers.txt: tests of two tiers are called {name}; rename one")
    if unused:
        sys.exit("\n".join(f"tests/tiers.txt: `{tier} {pattern}` decides no test" for tier, pattern in sorted(unused)))
    return tiers


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1] not in TIERS:
        sys.exit(__doc__)
    for name, tier in assign(read_tests(sys.stdin.read().splitlines())).items():
        if tier == sys.argv[1]:
            print(name)


if __name__ == "__main__":
    main()
