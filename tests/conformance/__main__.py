"""Run all suites or the named ones, and print the counts: `python -m tests.conformance [suite ...]`."""

from __future__ import annotations

import os
import sys
import time
from collections import Counter
from collections.abc import Iterable, Mapping

from primitives.support.hash_backend import ETH_HASH_BACKEND

# As in tests/conftest.py: before anything imports eth_hash.
os.environ["ETH_HASH_BACKEND"] = ETH_HASH_BACKEND

from tests.conformance.cases import EXPECTS_VECTORS, NO_VECTORS, Case, judge, load_exclusions
from tests.conformance.suites import SUITES, MissingSuite, cases_of


def main(wanted: list[str]) -> int:
    """Return the exit code: 1 if a case fails or an excluded one passes, 2 if a suite is unknown, missing or empty."""
    unknown = [suite for suite in wanted if suite not in SUITES]
    if unknown:
        print(f"no such suite: {', '.join(unknown)}; there are {', '.join(SUITES)}", file=sys.stderr)
        return 2
    try:
        suites = {suite: cases_of(suite) for suite in wanted or SUITES}
    except MissingSuite as error:
        print(error if EXPECTS_VECTORS else NO_VECTORS, file=sys.stderr)
        return 2
    return _run(suites)


def _run(suites: Mapping[str, Iterable[Case]]) -> int:
    exclusions, troubles, reasons = load_exclusions(), 0, Counter[tuple[str, str]]()
    for suite, cases in suites.items():
        started = time.monotonic()
        outcome = judge(suite, cases, exclusions)
        line = f"{suite}: {outcome.passed} passed, {len(outcome.failed)} failed, {len(outcome.excluded)} excluded"
        print(f"{line} ({time.monotonic() - started:.0f} s)", flush=True)
        for name, trouble in outcome.failed.items():
            print(f"  failed: {name}: {trouble}")
        for name in outcome.outlived:
            print(f"  passes though excluded: {name}")
        troubles += len(outcome.failed) + len(outcome.outlived)
        reasons.update((suite, exclusion.reason) for exclusion in outcome.excluded.values())
    if reasons:
        print("excluded:")
    for (suite, reason), count in reasons.items():
        print(f"  {count} of {suite}: {reason}")
    return 1 if troubles else 0


sys.exit(main(sys.argv[1:]))
