"""Assigns every test to a suite: `quick` or `long`, which form the gate, or one area of `make test-release`."""

import tomllib
from collections.abc import Collection
from dataclasses import dataclass
from pathlib import Path

QUICK = "quick"
LONG = "long"
GATE = "gate"
"""Selects the quick and the long tests in one run."""
RELEASE = "release"
"""Selects all areas in one run."""


@dataclass(frozen=True)
class Area:
    """A part of the release suite. Both fields list prefixes of paths."""

    tests: tuple[str, ...]
    """Tests that belong here unless they are in the gate. If several areas match a test, the longest prefix decides."""
    sources: tuple[str, ...]
    """Files whose change calls for a run of this area."""


_CORE = ("primitives/", "consensus/", "node/core/")
_DAEMON = ("node/daemon.py", "node/components/", "node/wiring.py", "node/config.py", "node/driver/", "node/peers/", "p2p/")

AREAS = {
    "faults": Area(
        tests=("tests/network/", "tests/e2e/faults/", "tests/e2e/test_quorum.py", "tests/e2e/test_shutdown.py", "tests/node/"),
        sources=(*_CORE, *_DAEMON, "node/executors/", "node/faults/", "shard/database/", "shard/executor/", "shardnet/cluster/"),
    ),
    "joining": Area(
        tests=("tests/e2e/joining/", "tests/e2e/pruning/", "tests/e2e/test_new_validator.py", "tests/e2e/test_observer.py"),
        sources=(*_CORE, *_DAEMON, "node/hosting/", "shard/sync/", "shard/pruning/", "docs/guide/sizing.md"),
    ),
    "rotation": Area(
        tests=("tests/e2e/recovery/", "tests/e2e/test_rotation.py", "tests/e2e/test_economy.py", "tests/node/peers/forwarding/"),
        sources=(*_CORE, *_DAEMON, "node/hosting/", "shard/sync/", "shard/contracts/", "shardnet/cli/staking/"),
    ),
    "hostile": Area(
        tests=("tests/e2e/hostile/", "tests/e2e/test_refusals.py", "tests/e2e/serving/test_endless_loops.py", "tests/p2p/"),
        sources=(*_CORE, *_DAEMON, "node/admission/", "node/faults/", "node/verification/", "shard/pool/"),
    ),
    "simulation": Area(
        tests=("tests/simulation/", "tests/consensus/", "tests/shard/", "tests/primitives/"),
        sources=(*_CORE, "node/driver/", "node/executors/", "node/hosting/", "shard/", "shardnet/simulator/"),
    ),
    "clients": Area(
        tests=(
            "tests/e2e/accessibility/",
            "tests/e2e/controls/",
            "tests/e2e/serving/",
            "tests/e2e/explorer/",
            "tests/e2e/teams/",
            "tests/e2e/verification/",
            "tests/node/controls/",
            "tests/node/rpc/",
            "tests/shardnet/",
        ),
        sources=(
            "node/",
            "p2p/",
            "shard/",
            "shardnet/",
            "docs/wallets/",
            "docs/examples/",
            "docs/guide/calling.md",
            "docs/guide/ci.md",
            "docs/guide/deployment-scripts.md",
            "docs/guide/developing.md",
            "docs/guide/development-chain.md",
            "docs/guide/explorer.md",
            "docs/guide/forks.md",
            "docs/guide/frontend.md",
            "docs/guide/hardhat.md",
            "docs/guide/message-orders.md",
            "docs/guide/placement.md",
            "docs/guide/sharding-an-application.md",
            "docs/guide/tutorial.md",
            "docs/guide/verifying.md",
            "docs/guide/wallets.md",
            "docs/reference/forge.md",
            "docs/reference/shard-app.md",
            "docs/reference/verification.md",
            "tools/clients.sh",
        ),
    ),
    "apps": Area(
        tests=(
            "tests/e2e/amsterdam/",
            "tests/e2e/test_adapters.py",
            "tests/e2e/test_bridge.py",
            "tests/e2e/test_moving.py",
            "tests/e2e/test_payments.py",
            "tests/e2e/test_rollup.py",
            "tests/e2e/test_scenarios.py",
            "tests/e2e/test_zk.py",
            "tests/shard/contracts/kit/walks/",
            "tests/shardnet/apps/",
        ),
        sources=(
            "docs/apps/",
            "node/rpc/",
            "shard/contracts/",
            "shard/moving/",
            "shardnet/apps/",
            "shardnet/cli/apps/",
            "shardnet/client/",
            "shardnet/kit/compiled/",
            "shardnet/scenario.py",
        ),
    ),
    "upgrade": Area(
        tests=("tests/released/", "tests/e2e/test_hard_fork.py"),
        sources=(
            *_CORE,
            *_DAEMON,
            "node/backend/acceptance.py",
            "node/rpc/",
            "shard/",
            "shardnet/apps/",
            "shardnet/cli/",
            "shardnet/client/",
            "shardnet/cluster/",
            "shardnet/dev/",
            "shardnet/kit/",
            "shardnet/testing/",
        ),
    ),
    "deploy": Area(
        tests=(
            "tests/docker/",
            "tests/kubernetes/",
            "tests/e2e/logs/",
            "tests/e2e/monitoring/",
            "tests/e2e/test_lowest_versions.py",
            "tests/e2e/test_portable.py",
            "tests/e2e/test_readme.py",
            "tests/tools/",
        ),
        sources=(
            ".dockerignore",
            ".github/",
            "MANIFEST.in",
            "Makefile",
            "README.md",
            "docker",
            "node/monitoring/",
            "pyproject.toml",
            "requirements/",
            "setup.py",
            "shard/engine/native/loading/",
            "shardnet/cli/",
            "shardnet/cluster/",
            "shardnet/template",
            "tools/check_install.sh",
            "tools/clients.sh",
            "tools/setup.sh",
        ),
    ),
    "bench": Area(
        tests=(
            "tests/benchmarks/",
            "tests/e2e/test_age.py",
            "tests/e2e/test_benchmarks.py",
            "tests/e2e/test_load.py",
            "tests/e2e/test_soak.py",
        ),
        sources=("benchmarks/", "shardnet/workload/", "shardnet/cli/verify/workload/", "shardnet/template-shared/workload.py.in"),
    ),
}
SUITES = {QUICK: {QUICK}, LONG: {LONG}, GATE: {QUICK, LONG}, RELEASE: set(AREAS)} | {name: {name} for name in AREAS}
"""The suites that each value of `--suite` selects."""

RELEASE_MARKERS = ("release", "real_time")
RELEASE_PATHS = (
    "tests/benchmarks/load/test_command.py",
    "tests/docker/engine/",
    "tests/e2e/amsterdam/",
    "tests/e2e/controls/test_examples.py",
    "tests/e2e/controls/test_past.py",
    "tests/e2e/controls/test_tools.py",
    "tests/e2e/explorer/",
    "tests/e2e/faults/",
    "tests/e2e/hostile/",
    "tests/e2e/joining/",
    "tests/e2e/logs/",
    "tests/e2e/monitoring/",
    "tests/e2e/pruning/",
    "tests/e2e/recovery/",
    "tests/e2e/serving/test_endless_loops.py",
    "tests/e2e/serving/test_pool_command.py",
    "tests/e2e/serving/test_real_protocols.py",
    "tests/e2e/serving/test_rollback_reads.py",
    "tests/e2e/serving/test_tokens.py",
    "tests/e2e/serving/test_wallet_pages.py",
    "tests/e2e/teams/test_page.py",
    "tests/e2e/test_adapters.py",
    "tests/e2e/test_benchmarks.py",
    "tests/e2e/test_bridge.py",
    "tests/e2e/test_economy.py",
    "tests/e2e/test_hard_fork.py",
    "tests/e2e/test_load.py",
    "tests/e2e/test_lowest_versions.py",
    "tests/e2e/test_moving.py",
    "tests/e2e/test_new_validator.py",
    "tests/e2e/test_payments.py",
    "tests/e2e/test_portable.py",
    "tests/e2e/test_quorum.py",
    "tests/e2e/test_readme.py",
    "tests/e2e/test_refusals.py",
    "tests/e2e/test_rollup.py",
    "tests/e2e/test_rotation.py",
    "tests/e2e/test_scenarios.py",
    "tests/e2e/test_shutdown.py",
    "tests/e2e/test_soak.py",
    "tests/e2e/test_zk.py",
    "tests/e2e/verification/",
    "tests/kubernetes/",
    "tests/network/",
    "tests/released/test_data.py",
    "tests/released/test_pruned.py",
    "tests/released/test_upgrade.py",
    "tests/simulation/test_congestion.py",
    "tests/simulation/test_economy_chain.py",
    "tests/simulation/test_instances.py",
    "tests/simulation/test_slow_executors.py",
    "tests/simulation/test_slow_transactions.py",
    "tests/simulation/test_slower_validators.py",
)
"""Folders and files in which every test belongs to the release suite."""

DURATIONS = Path(__file__).with_name("durations.toml")
MEASURED = tomllib.loads(DURATIONS.read_text())
MEASURED_LONG = frozenset(MEASURED["long"])
"""Files and test functions that are long without a marker. `make durations` selects them."""
ALWAYS_QUICK = (
    "tests/e2e/serving/test_commands.py::test_cross_shard_send_prints_json_steps_and_credits_the_exact_amount",
    "tests/test_docs.py",
    "tests/test_tidy.py",
)
"""Tests that `make durations` never selects: a message between shards on four real nodes, and checks that any change can fail."""


def file_of(test: str) -> str:
    return test.partition("::")[0]


def function_of(test: str) -> str:
    """Return a test's id without its parameters."""
    return test.partition("[")[0]


def area_of(test: str) -> str | None:
    """Return the area that runs a test if the gate does not, or None if no area lists it."""
    matches = {prefix: name for name, area in AREAS.items() for prefix in area.tests if test.startswith(prefix)}
    return matches[max(matches, key=len)] if matches else None


def suite_of(test: str, markers: Collection[str]) -> str | None:
    """Return the suite of a test with the given id and markers, or None if it needs an area and has none."""
    if test.startswith(RELEASE_PATHS) or any(marker in markers for marker in RELEASE_MARKERS):
        return area_of(test)
    return LONG if "long" in markers or {file_of(test), function_of(test)} & MEASURED_LONG else QUICK
