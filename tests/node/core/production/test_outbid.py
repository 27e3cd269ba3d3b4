"""Transactions that wait for a lower base fee keep a shard at its block time, within bounds. All times are simulated."""

from functools import partial

import coincurve
import pytest

from consensus.simplex.pacing import Rhythm
from node.core.building.outbid import reachable_fee
from node.core.production.developer.events import AwaitWork, SetMining
from node.core.production.developer.settings import MiningSettings
from primitives.parameters import Parameters
from shard.executor.blocks.terms import adjusted_base_fee
from shard.transactions.encoding import encode_signed
from shard.views import small
from shardnet.dev.production.production import DevProduction
from shardnet.simulator.world import World
from tests.node.support import make_core, solo_genesis

WATCH_MS = 20_000


class IdleShard:
    """A network of one idle shard. With one node, it has the developer's policy."""

    def __init__(self, nodes, base_fee=10**9):
        parameters = Parameters(shard_count=1, idle_block_time_ms=3 * WATCH_MS, base_fee_initial=base_fee, developer_controls=nodes == 1)
        self.world = World(1, nodes, 1, "none", executors="stand-in", parameters=parameters)
        assert self.world.run_until_finalized(1)
        self.node = self.world.nodes[0]
        self.chain = self.node.core.shards[0]
        self.base_fee = small(self.chain.tree.head.executed.result.next_base_fee)

    def offer(self, fee, nonce=0, value=0):
        """Send a transfer. Return the numbers of new blocks, of new views, and of transactions that are still pooled."""
        height = self.chain.tree.head.info.height
        view = self.chain.engine.view
        user = self.world.users[0]
        chain_id = self.world.genesis.parameters.chain_id(0)
        key = coincurve.PrivateKey(user.secret)
        raw = encode_signed(key, chain_id=chain_id, nonce=nonce, fee=fee, tip=1, gas=21_000, to=user.address, value=value, data=b"")
        self.node.submit(0, raw, is_local=True)
        self.world.run_until(lambda: False, WATCH_MS)
        assert not self.world.checks.violations
        return self.chain.tree.head.info.height - height, self.chain.engine.view - view, len(self.chain.pool)


@pytest.mark.parametrize("nodes", [1, 4])
def test_outbid_transfer_is_mined_at_the_block_time_and_the_shard_then_idles(nodes):
    shard = IdleShard(nodes)
    assert shard.offer(shard.base_fee * 7 // 10) == (4, 4, 0)


@pytest.mark.parametrize("older", [1, 2, 3])
def test_no_view_fails_if_some_validators_see_no_work_as_in_0_6_0(older):
    shard = IdleShard(4)
    for node in shard.world.nodes[:older]:
        node.core.shards[0].policy.builds_for_outbid = lambda height: False
    assert shard.offer(shard.base_fee // 3) == (10, 10, 0)


@pytest.mark.parametrize(("base_fee", "fee"), [(10**9, 10**6), (7, 6), (100, 6)])
def test_transfer_that_offers_almost_nothing_is_no_work(base_fee, fee):
    assert IdleShard(1, base_fee).offer(fee) == (0, 0, 1)


@pytest.mark.parametrize("flaw", [{"nonce": 1}, {"value": 10**30}])
def test_outbid_transfer_that_cannot_run_is_no_work(flaw):
    shard = IdleShard(1)
    assert shard.offer(shard.base_fee // 2, **flaw)[0] == 0


def test_empty_blocks_soon_reach_every_fee_that_counts_as_work():
    for first in [*range(2000), 10**9, 2**200]:
        fee = first
        for _ in range(40):
            fee = adjusted_base_fee(fee, 0, 30_000_000)
        assert fee <= reachable_fee(first) <= first


@pytest.mark.parametrize("control", [SetMining(automine=True), SetMining(automine=False, pace=Rhythm.ON_REQUEST), AwaitWork(0)])
def test_outbid_transfer_mines_nothing_under_a_developers_control(control):
    shard = IdleShard(1)
    shard.node.receive(control)
    assert shard.offer(shard.base_fee // 2) == (0, 0, 1)


def test_dev_builds_no_blocks_for_outbid_transfers():
    core = make_core(genesis=solo_genesis(), production=partial(DevProduction, MiningSettings()))
    assert not core.shards[0].policy.builds_for_outbid(1)
