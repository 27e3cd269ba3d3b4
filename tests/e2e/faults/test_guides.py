"""Runs the first examples of the guides to congestion and to fault injection on a real network."""

import pytest

from tests.e2e.harness import ROOT, NodeCluster, lines_of, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.timeout(480)


def first_example(page: str) -> list[list[str]]:
    """Return the arguments of each command in a page's first shell block."""
    block = (ROOT / page).read_text().partition("```sh\n")[2].partition("```")[0]
    return [line.removeprefix("shardnet ").split() for line in block.splitlines()]


def test_first_example_of_congestion_shows_the_status_and_the_mempool(cluster: NodeCluster) -> None:
    status, mempool = first_example("docs/guide/congestion.md")
    wait_for("a healthy status", lambda: cluster.command(*status).returncode == 0)
    listed = cluster.command(*mempool)
    assert listed.returncode == 0, listed.stdout + listed.stderr


def test_first_example_of_fault_injection_ends_with_the_recovery_of_every_chain(cluster: NodeCluster) -> None:
    (partition,) = first_example("docs/guide/fault-injection.md")
    done = cluster.command(*partition, "--json", seconds=2 * HANG_TIMEOUT_SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr
    assert [event["event"] for event in lines_of(done)] == ["began", "ended"] + ["went_on"] * (cluster.options.shards + 1)
