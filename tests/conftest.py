"""Setup for all tests: the keccak backend, worker scheduling, and the rule that CI allows only listed skips."""

import gc
import os
import signal
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, settings

from primitives.support.hash_backend import ETH_HASH_BACKEND
from tests.scheduling import CLOCKLESS, Scheduler

# Chosen before anything imports eth_hash, which falls back to a slow implementation without it.
os.environ["ETH_HASH_BACKEND"] = ETH_HASH_BACKEND
# A test gets its configuration from its own arguments.
for _name in [name for name in os.environ if name.startswith("SHARDNET_")]:
    del os.environ[_name]
# Commands that name no network would find the developer's own `shardnet dev` through this folder, and send transactions to it.
os.environ["XDG_STATE_HOME"] = os.devnull
# A shell starts background jobs with Ctrl-C ignored. Commands that tests interrupt would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)
# Without cached bytecode, every worker and each of several hundred child processes compiles the source again.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False
# Simulations allocate millions of small objects, and the default thresholds scan them far too often.
gc.set_threshold(50_000, 10, 10)

# A machine that is busy with something else must fail no test.
settings.register_profile("untimed", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("untimed")

SKIPS = Path(__file__).parent / "skips.toml"
LONG_PATHS = (
    "tests/benchmarks/load/test_command.py", "tests/docker/test_alerts.py", "tests/e2e/controls/test_past.py",
    "tests/e2e/controls/test_tools.py", "tests/e2e/explorer/", "tests/e2e/faults/", "tests/e2e/hostile/", "tests/e2e/joining/",
    "tests/e2e/pruning/", "tests/e2e/serving/test_tokens.py", "tests/e2e/serving/test_wallet_pages.py", "tests/e2e/test_bridge.py",
    "tests/e2e/test_load.py", "tests/e2e/test_payments.py", "tests/e2e/test_portable.py", "tests/e2e/test_refusals.py",
    "tests/e2e/test_shutdown.py", "tests/network/", "tests/shardnet/apps/payments/test_following.py",
    "tests/shardnet/apps/placement/test_limits.py", "tests/shardnet/apps/zk/rules/test_circuit.py",
    "tests/shardnet/dev/test_anvil_flags.py", "tests/shardnet/dev/test_replay.py", "tests/shardnet/dev/test_rollback.py",
    "tests/simulation/test_congestion.py", "tests/simulation/test_economy_chain.py", "tests/simulation/test_instances.py",
    "tests/simulation/test_lost_votes.py", "tests/simulation/test_slow_executors.py", "tests/simulation/test_slow_transactions.py",
)  # fmt: skip
"""Folders and files in which every test is long."""


def _announced() -> set[str]:
    return {entry["test"] for entry in tomllib.loads(SKIPS.read_text()).get("skip", [])}


def _name(item: pytest.Item) -> str:
    """Return a test's id without its parameters."""
    return item.nodeid.split("[")[0]


def _in_ci() -> bool:
    return os.environ.get("CI", "").lower() == "true"


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if item.nodeid.startswith(LONG_PATHS):
            item.add_marker("long")
        if item.nodeid.startswith(CLOCKLESS):
            item.add_marker("clockless")


def pytest_collection_finish() -> None:
    """Keep the imported modules and collected tests out of all later garbage collections."""
    gc.collect()
    gc.freeze()


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> Scheduler | None:
    """Use our scheduler for `--dist loadgroup`, and the default one for other modes."""
    return Scheduler(config, log) if config.getoption("dist") == "loadgroup" else None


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
