"""Compares both engines with ethereumjs under Amsterdam: on the inputs of the state tests, and then on random blocks.

python -m tests.shard.engine.ethereumjs --seconds 600 --seed 1

It exits with 1 if a difference remains after the corrections in corrections.mjs.
"""

import argparse
import itertools
import sys
import time
from collections.abc import Iterable

from tests.conformance.cases import NO_VECTORS
from tests.shard.engine.ethereumjs.comparison import PACKAGE, Case, started_oracle
from tests.shard.engine.ethereumjs.programs import random_case
from tests.shard.engine.ethereumjs.vectors import state_test_cases, with_reservoir


def _random_cases(first_seed: int, seconds: float) -> Iterable[Case]:
    end = time.monotonic() + seconds
    return map(random_case, itertools.takewhile(lambda _: time.monotonic() < end, itertools.count(first_seed)))


def main() -> int:
    """Print the counts of each part, and return the exit code."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--seconds", type=float, default=60, help="how long to draw random blocks")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--no-state-tests", action="store_true")
    arguments = parser.parse_args()
    if not PACKAGE.is_dir():
        parser.error("ethereumjs is not installed: run make clients")
    parts = {}
    if not arguments.no_state_tests:
        if next(state_test_cases(), None) is None:
            parser.error(f"{NO_VECTORS}, or pass --no-state-tests")
        parts["state tests"] = state_test_cases
        parts["state tests with a reservoir"] = lambda: filter(None, map(with_reservoir, state_test_cases()))
    if arguments.seconds:
        parts[f"random blocks from seed {arguments.seed}"] = lambda: _random_cases(arguments.seed, arguments.seconds)
    differences = 0
    for title, cases in parts.items():
        with started_oracle() as oracle:
            for case in cases():
                try:
                    oracle.compare(case)
                except BaseException:
                    print(case.name)
                    raise
        print(f"{title}:", *oracle.report().splitlines(), sep="\n  ", flush=True)
        differences += len(oracle.unexplained)
    return 1 if differences else 0


sys.exit(main())
