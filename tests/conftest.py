"""What every test shares: the keccak implementation, who runs it, and the rule that CI skips nothing unannounced."""

import os
import signal
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import settings
from xdist.scheduler import LoadScopeScheduling

# Chosen before anything imports eth_hash, which falls back to a slow implementation without it.
os.environ["ETH_HASH_BACKEND"] = "pysha3"
# A test gets its configuration from its own arguments.
for _name in [name for name in os.environ if name.startswith("SHARDNET_")]:
    del os.environ[_name]
# A shell starts background jobs with Ctrl-C ignored. Commands that tests interrupt would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

# A machine that is busy with something else must fail no test.
settings.register_profile("untimed", deadline=None)
settings.load_profile("untimed")

SKIPS = Path(__file__).parent / "skips.toml"


def _announced() -> set[str]:
    return {entry["test"] for entry in tomllib.loads(SKIPS.read_text()).get("skip", [])}


def _name(item: pytest.Item) -> str:
    """Without parameters."""
    return item.nodeid.split("[")[0]


def _in_ci() -> bool:
    return os.environ.get("CI", "").lower() == "true"


class ByNetwork(LoadScopeScheduling):
    """One worker runs all tests of a file, or of a folder of tests/e2e that shares a network; simulations share nothing."""

    def _split_scope(self, nodeid: str) -> str:
        file = nodeid.split("::")[0]
        if file.startswith("tests/simulation/"):
            return nodeid
        folder = Path(file).parent
        shares = folder.parent == Path("tests/e2e") and (folder / "conftest.py").exists()
        return str(folder) if shares else file


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> LoadScopeScheduling | None:
    """For `--dist loadgroup`; other ways stay as they are."""
    return ByNetwork(config, log) if config.getoption("dist") == "loadgroup" else None


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Iterator[None]:
    report = yield
    if report.skipped and not hasattr(report, "wasxfail") and _in_ci() and _name(item) not in _announced():
        report.outcome = "failed"
        report.longrepr = f"{item.nodeid} was skipped in CI and tests/skips.toml does not name it: {report.longrepr}"
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Iterator[None]:
    report = yield
    if report.skipped and _in_ci() and collector.nodeid not in _announced():
        report.outcome = "failed"
        report.longrepr = f"{collector.nodeid} was skipped in CI and tests/skips.toml does not name it"
    return report
