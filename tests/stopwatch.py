"""A pytest plugin that writes `durations.json` for `--reports=FOLDER`, from which `make durations` selects the long tests.

pytest charges a shared fixture to its first user. Without that test, the next user would pay instead, so fixtures are timed separately.
"""

import json
import time
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path

import pytest


@dataclass
class Timing:
    """The measured cost of one test."""

    is_marked_long: bool = False
    seconds: float = 0.0
    """Duration without the setup of shared fixtures."""
    fixtures: dict[str, float] = field(default_factory=dict)
    """The seconds of setup for each fixture that the test uses. They are 0 unless it is shared, and was set up for this test."""


class Stopwatch:
    """Workers attach their measurements to the reports, and the controlling process writes the file."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._setups: dict[str, float] = {}
        self._timings: dict[str, Timing] = {}

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef) -> Iterator[None]:
        began = time.perf_counter()
        value = yield
        if fixturedef.scope != "function":
            self._setups[fixturedef.argname] = time.perf_counter() - began
        return value

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Function) -> Iterator[None]:
        report = yield
        report.is_marked_long = item.get_closest_marker("long") is not None
        report.fixture_seconds = dict.fromkeys(item.fixturenames if report.when == "setup" else (), 0.0) | self._setups
        self._setups = {}
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        # The report of a crashed worker has no measurements.
        if hasattr(report, "fixture_seconds"):
            timing = self._timings.setdefault(report.nodeid, Timing(report.is_marked_long))
            timing.seconds += max(0.0, report.duration - sum(report.fixture_seconds.values()))
            timing.fixtures |= report.fixture_seconds

    def pytest_sessionfinish(self, session: pytest.Session, exitstatus: int) -> None:
        is_complete = exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED)
        if is_complete and not hasattr(session.config, "workerinput"):
            self._file.parent.mkdir(parents=True, exist_ok=True)
            self._file.write_text(json.dumps({test: asdict(timing) for test, timing in self._timings.items()}))
