"""Conformance cases, the runner, and the table of excluded cases."""

from __future__ import annotations

import os
import tomllib
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path

VECTORS = Path(os.environ.get("TEST_VECTORS") or Path(__file__).parents[2] / "../shared/fixtures/vectors").resolve()
EXPECTS_VECTORS = bool(os.environ.get("TEST_VECTORS")) or VECTORS.exists()
"""True if missing vectors are a failure. A mistyped TEST_VECTORS must not skip the tests."""
NO_VECTORS = "the public test vectors are missing: set TEST_VECTORS to their folder (docs/contributing/testing.md#public-vectors)"
EXCLUSIONS = Path(__file__).parent / "exclusions.toml"


@dataclass(frozen=True, slots=True)
class Case:
    """One vector. `check` raises if it fails."""

    name: str
    """`group/rest`; unique in its suite."""
    check: Callable[[], None]

    @property
    def group(self) -> str:
        """The name of the group of cases that run as one test."""
        return self.name.partition("/")[0]


@dataclass(frozen=True, slots=True)
class Exclusion:
    """Cases that are known to fail."""

    suite: str
    cases: str
    """The name of one case, or the start of the names of some and an asterisk."""
    reason: str

    def covers(self, suite: str, name: str) -> bool:
        """Return whether this exclusion applies to a case."""
        if suite != self.suite:
            return False
        return name.startswith(self.cases[:-1]) if self.cases.endswith("*") else name == self.cases


@dataclass(slots=True)
class Outcome:
    """The results of a suite's cases."""

    passed: int = 0
    failed: dict[str, str] = field(default_factory=dict)
    """Why, by the case's name."""
    excluded: dict[str, Exclusion] = field(default_factory=dict)
    outlived: list[str] = field(default_factory=list)
    """Excluded cases that pass."""


def load_exclusions() -> list[Exclusion]:
    """Read exclusions.toml. Return one exclusion for each suite and each name of an entry."""
    entries = tomllib.loads(EXCLUSIONS.read_text())["exclusion"]
    return [Exclusion(suite, cases, entry["reason"]) for entry in entries for suite in entry["suites"] for cases in entry["cases"]]


def _trouble(case: Case) -> str:
    try:
        case.check()
    except Exception as error:  # any exception means that the case fails
        return f"{type(error).__name__}: {error}"[:1000]
    return ""


def judge(suite: str, cases: Iterable[Case], exclusions: list[Exclusion]) -> Outcome:
    """Run the cases, including the excluded ones."""
    outcome = Outcome()
    for case in cases:
        exclusion = next((e for e in exclusions if e.covers(suite, case.name)), None)
        trouble = _trouble(case)
        if exclusion is not None:
            outcome.excluded[case.name] = exclusion
            if not trouble:
                outcome.outlived.append(case.name)
        elif trouble:
            outcome.failed[case.name] = trouble
        else:
            outcome.passed += 1
    return outcome
