"""A pytest plugin that saves the report and the process logs of each failed test, for `--reports=FOLDER`.

pytest deletes old temporary folders, and a run's output is too long to search. `tools/run_steps.sh` prints the list `failed.txt`.
"""

import re
import time
import zlib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

LOG_BYTES_MAX = 4_000_000
"""Size of the end of each log that is saved."""
LOG_NAME = re.compile(r"(?!\d+\.log$).*\.(log|out)(\.\d+)?")
"""Names of logs. LevelDB's `000003.log` is data."""


def folder_name(test: str) -> str:
    """Return a short file name that is unique to a test id."""
    words = re.sub(r"\W+", "-", test.split("::")[-1], flags=re.ASCII)
    return f"{words[:80].strip('-')}-{zlib.crc32(test.encode()):08x}"


def copy_logs(source: Path, target: Path, since: float) -> None:
    """Copy the logs under `source` that were written after the Unix time `since`. That includes those of a shared network."""
    with suppress(OSError):  # a running node may delete a folder during the search
        for log in filter(lambda path: LOG_NAME.fullmatch(path.name), source.rglob("*")):
            with suppress(OSError), log.open("rb") as file:
                if log.stat().st_mtime >= since:
                    file.seek(max(0, log.stat().st_size - LOG_BYTES_MAX))
                    copy = target / log.relative_to(source)
                    copy.parent.mkdir(parents=True, exist_ok=True)
                    copy.write_bytes(file.read(LOG_BYTES_MAX))


class Reports:
    """Workers copy the logs. The controlling process writes the reports, because it also learns of crashed workers."""

    def __init__(self, config: pytest.Config, folder: Path) -> None:
        self._config = config
        self._folder = folder
        self._started = 0.0

    def pytest_runtest_logstart(self) -> None:
        self._started = time.time() - 1  # file times come from a coarser clock

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Iterator[None]:
        report = yield
        if report.failed:
            temporary = self._config._tmp_path_factory.getbasetemp()
            copy_logs(temporary, self._folder / folder_name(item.nodeid), self._started)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport | pytest.CollectReport) -> None:
        if not report.failed or hasattr(self._config, "workerinput"):
            return
        folder = self._folder / folder_name(report.nodeid)
        folder.mkdir(parents=True, exist_ok=True)
        sections = "".join(f"\n--- {title}\n{text}" for title, text in report.sections)
        with (folder / "report.txt").open("a", errors="replace") as file:
            file.write(f"{report.nodeid} ({report.when})\n{report.longreprtext}\n{sections}\n")
        with (self._folder / "failed.txt").open("a", errors="replace") as file:
            file.write(f"FAILED {report.nodeid}\n    {_reason(report)[:400]}\n    logs: {folder}\n")

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        self.pytest_runtest_logreport(report)


def _reason(report: pytest.TestReport | pytest.CollectReport) -> str:
    """Return the error's message on one line."""
    crash = getattr(report.longrepr, "reprcrash", None)
    return " ".join((crash.message if crash else report.longreprtext[-400:]).split())
