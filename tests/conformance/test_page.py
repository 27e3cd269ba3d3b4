"""The conformance table in docs/contributing/testing.md matches the suites."""

import re
from collections import Counter
from pathlib import Path

from tests.conformance.cases import load_exclusions
from tests.conformance.state import NATIVE_CASES
from tests.conformance.suites import SUITES, cases_of
from tests.needs import NEEDS_VECTORS

PAGE = (Path(__file__).parents[2] / "docs" / "contributing/testing.md").read_text()


@NEEDS_VECTORS
def test_conformance_page_lists_the_actual_passed_and_excluded_counts() -> None:
    by_suite = Counter(e.suite for e in load_exclusions() for case in cases_of(e.suite) if e.covers(e.suite, case.name))
    said = {name: (int(passed), int(out)) for name, passed, out in re.findall(r"^\| `(\w+)` \| (\d+) \| (\d+) \|", PAGE, re.MULTILINE)}
    assert said == {suite: (count - by_suite[suite], by_suite[suite]) for suite, (_, count) in SUITES.items()}


def test_conformance_page_lists_the_actual_native_counts() -> None:
    said = re.findall(r"^\| `eest_state_(\w+)_fast` .*; (\d+) run natively", PAGE, re.MULTILINE)
    assert {fork.title(): int(count) for fork, count in said} == NATIVE_CASES
