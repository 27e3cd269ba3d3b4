"""The stored gaps of the beacon history, and the height from which that history counts as unbroken."""

from dataclasses import replace

from node.core.effects import Persist
from node.core.history.bounds import beacon_begins
from node.core.history.gaps import GAPS_MAX, Gaps
from primitives.types import ZERO_ROOT
from shardnet.simulator.storage import SimulatedStore
from tests.node.support import make_core


class Node:
    def __init__(self):
        core = make_core()
        self.store = SimulatedStore()
        self.context = replace(core.context, read=self.store.read, scan=self.store.scan, effects=[])
        self.state = core.beacon.final_state
        self.gaps = Gaps(self.context)

    def at(self, height):
        return replace(self.state, height=height), ZERO_ROOT

    def restart(self):
        """Reload the gaps from the store. Return the height at which the history begins, and each gap's bounds."""
        self.store.database.write_batch([(each.key, each.value) for each in self.context.effects if isinstance(each, Persist)], sync=True)
        self.gaps = Gaps(self.context)
        return beacon_begins(self.store.read), [(gap.state.height, end) for end, gap in self.gaps.by_end.items()]


def test_history_begins_after_the_newest_open_gap():
    node = Node()
    node.gaps.open(*node.at(5), 20)
    node.gaps.open(*node.at(30), 60)
    node.gaps.split(node.gaps.by_end[60], *node.at(40))
    node.gaps.shrink(node.gaps.by_end[20], *node.at(10))
    assert node.restart() == (60, [(10, 20), (30, 40), (40, 60)])
    node.gaps.shrink(node.gaps.by_end[40], *node.at(40))
    assert node.restart() == (60, [(10, 20), (40, 60)])
    node.gaps.shrink(node.gaps.by_end[60], *node.at(60))
    assert node.restart() == (20, [(10, 20)])
    node.gaps.shrink(node.gaps.by_end[20], *node.at(20))
    assert node.restart() == (0, [])


def test_oldest_gaps_are_merged_at_the_limit():
    node = Node()
    for start in range(0, 10 * (GAPS_MAX + 2), 10):
        node.gaps.open(*node.at(start), start + 5)
    _, gaps = node.restart()
    assert len(gaps) == GAPS_MAX
    assert gaps[0] == (0, 25)
