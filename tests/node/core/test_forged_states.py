"""A state synced from peers may come from a corrupted committee. It can make a node lose that shard, but nothing else."""

from dataclasses import replace

import msgspec
import pytest

from node.core.effects import BlockBuilt, Now, Persist, ShardTruncated
from primitives.parameters import Parameters
from primitives.rules import DRAFT, NEWEST
from shard.pool import Pool, PoolLimits
from shard.results import BuildContext
from shard.views import big, small
from tests.node.core.chains.test_soundness import core_with, executors
from tests.node.support import make_genesis

NOW = Now(2_000, 1_000_000)


class Joined:
    """A node that joins shard 0 at block 1."""

    def __init__(self, wei=0, version=NEWEST, **reference):
        parameters = Parameters(shard_count=2, rules_version=version, rules_draft=DRAFT) if version > 1 else Parameters(shard_count=2)
        genesis, self.store = make_genesis().model_copy(update={"parameters": parameters}), {}
        made = executors(genesis)
        self.executor = made[0]
        self.core = core_with(genesis, {shard: executor.head() for shard, executor in made.items()}, {}, self.store)
        self.keep(self.core.start())
        self.keep(self.core.release(0, NOW))
        self.executor.finalize(self.build(1, **reference).result.hash)
        head = self.executor.head()
        self.head = msgspec.structs.replace(head, result=msgspec.structs.replace(head.result, supply=big(small(head.result.supply) + wei)))
        self.keep(self.core.host(0, self.head, Pool(PoolLimits()), NOW))

    def keep(self, effects):
        for effect in effects:
            if isinstance(effect, Persist):
                self.store.pop(effect.key, None) if effect.value is None else self.store.update({effect.key: effect.value})

    def build(self, view, **changes):
        reference = replace(self.core.beacon.reference(0, self.core.beacon.tree.head.info.root), **changes)
        return self.executor.build(self.executor.latest.result.hash, BuildContext.of(reference, bytes(20), 0, view, 0, 5, {}), (), 100)


def test_synced_state_with_any_amount_of_invented_coins_does_not_stop_voting():
    assert Joined(2**330).core.context.imbalance == ""


@pytest.mark.parametrize("surplus", [0, 5])
def test_supply_imbalance_after_state_sync_marks_only_the_affected_shard_for_resync(surplus):
    """The Summary that came with the state need not be the one in its Outbox, and that contract may have any code."""
    node = Joined(surplus)
    built = node.build(2)
    built = msgspec.structs.replace(built, result=msgspec.structs.replace(built.result, supply=big(small(built.result.supply) + 1)))
    node.core.handle(BlockBuilt(0, node.head.result.hash, 2, built), NOW)
    assert node.core.context.imbalance == ""
    assert [chain.is_lost for _, chain in sorted(node.core.shards.items())] == [True, False]


def test_under_rules_version_1_a_supply_imbalance_only_stops_voting():
    node = Joined(5, version=1)
    node.core.handle(BlockBuilt(0, node.head.result.hash, 2, node.build(2)), NOW)
    assert node.core.context.imbalance
    assert not node.core.shards[0].is_lost


def test_unknown_beacon_reference_does_not_prevent_truncating_a_shard():
    node = Joined(root=b"\x77" * 32)
    node.core.handle(ShardTruncated(0, node.head.result.hash, node.head.result, {}, ()), NOW)
    assert node.core.shards[0].tree.head.info.height == 1
