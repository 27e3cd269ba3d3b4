"""The order in which pytest-xdist workers get tests, for `--dist loadgroup`.

Tests of real nodes mostly wait, and the others mostly compute, so both kinds run side by side. Only two workers start networks:
with more, nodes on a two-core machine miss their timeouts.
Slow groups start first, so that no worker is left alone at the end.
"""

from pathlib import Path

from xdist.scheduler import LoadScopeScheduling
from xdist.workermanage import WorkerController

from tests.areas import MEASURED, file_of

NETWORK_WORKERS_MAX = 2
NETWORKS = ("tests/e2e/", "tests/network/", "tests/released/test_network.py")
"""Tests that start node processes."""
SHARED_NETWORKS = ("tests/e2e/controls", "tests/e2e/serving", "tests/e2e/explorer", "tests/network/faults")
"""Folders whose tests share one network."""
SLOWEST = MEASURED["slowest"]
"""Groups to start first, in this order. `make durations` selects them."""


def group_of(test: str) -> str:
    """Return the name of the group of tests that one worker runs in a row, because they may share fixtures."""
    file = file_of(test)
    folder = Path(file).parent.as_posix()
    return folder if folder in SHARED_NETWORKS else file


def next_group(groups: list[str], *, may_run_networks: bool) -> str | None:
    """Choose a worker's next group, or None if only groups for other workers are left."""
    allowed = [group for group in groups if may_run_networks or not group.startswith(NETWORKS)]

    def rank(group: str) -> tuple[bool, int]:
        return not group.startswith(NETWORKS), SLOWEST.index(group) if group in SLOWEST else len(SLOWEST)

    return min(allowed, key=rank, default=None)


class Scheduler(LoadScopeScheduling):
    """Hands out groups of tests as `next_group` chooses them."""

    def remove_node(self, node: WorkerController) -> str | None:
        """Remove a worker, and return the test in which it crashed, if any. Unlike xdist, do not run that test again."""
        pending = [(group, test) for group in self.assigned_work[node].values() for test, is_done in group.items() if not is_done]
        if not pending:
            return super().remove_node(node)
        group, crashed = pending[0]
        group[crashed] = True
        super().remove_node(node)
        return crashed

    def _split_scope(self, nodeid: str) -> str:
        return group_of(nodeid)

    def _assign_work_unit(self, node: WorkerController) -> None:
        # The replacement of a crashed worker has a new id, so the oldest running workers are the ones that run networks.
        running = [each for each in self.nodes if not each.shutting_down]
        group = next_group(list(self.workqueue), may_run_networks=node in running[:NETWORK_WORKERS_MAX])
        if group is None:
            node.shutdown()
            return
        self.workqueue.move_to_end(group, last=False)
        super()._assign_work_unit(node)

    def _reschedule(self, node: WorkerController) -> None:
        # A worker starts a test only when it knows the next one. Anything more would be withheld from idle workers.
        while not node.shutting_down and self._pending_of(self.assigned_work[node]) < 2:
            self._assign_work_unit(node)
