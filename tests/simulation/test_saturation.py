"""A leader that needs long to seal its blocks still proposes them in time, and never early."""

from dataclasses import replace
from functools import partial
from itertools import pairwise

import pytest

from node.core import effects as fx
from node.core.building import seal_time
from node.core.chains.shard.chain import ShardChain
from primitives.parameters import Parameters
from shardnet.simulator.node.jobs import Jobs
from shardnet.simulator.workload import sign
from tests.simulation.cluster import Cluster

TRANSACTIONS = 120
INTERVAL_MS = 100


def saturate(monkeypatch, seal_ms):
    """Mine a stream, of which a few transactions count as a large block. Return each proposal's time, and the number of lost views."""
    proposed = {}
    propose = ShardChain.built
    monkeypatch.setattr(seal_time, "BUSY_TRANSACTIONS", 1)
    monkeypatch.setattr(seal_time, "FIRST_MS_PER_TRANSACTION", 100)
    cluster = Cluster(4, 1, abusers=1, parameters=Parameters(shard_count=1)).run_until_finalized(1)
    world = cluster.world

    def built(chain, parent, view, entry):
        assert view not in proposed
        if view == chain.engine.view and entry is not None:
            proposed[view] = world.now_ms
        propose(chain, parent, view, entry)

    def send(nonce):
        world.nodes[0].submit(0, sign(world.abusers[0], world.genesis.parameters, 0, b"\7" * 20, 1, b"", nonce), is_local=True)

    for nonce in range(TRANSACTIONS):
        world.at(world.now_ms + nonce * INTERVAL_MS, partial(send, nonce))
    cluster.run(seconds=2)
    monkeypatch.setattr(ShardChain, "built", built)
    monkeypatch.setattr(Jobs, "_cost_ms", lambda _, job: seal_ms if isinstance(job, fx.Build) and job.is_sealed else 5)
    cluster.run(seconds=TRANSACTIONS * INTERVAL_MS / 1000 - 2)
    during = dict(proposed)
    head = world.nodes[0].core.shards[0].tree.head.info
    assert world.run_until(lambda: world.nodes[0].executors[0].account(world.abusers[0].address)[0] == TRANSACTIONS, 30_000)
    cluster.check()
    return during, head.view - head.height


@pytest.mark.parametrize("seal_ms", [5, 700])
def test_blocks_keep_their_pace_and_no_view_is_lost(monkeypatch, seal_ms):
    proposed, lost = saturate(monkeypatch, seal_ms)
    assert lost == 0
    assert len(proposed) >= 6
    assert min(later - earlier for earlier, later in pairwise(proposed.values())) >= 1000


def test_views_are_lost_if_sealing_starts_only_when_the_proposal_is_due(monkeypatch):
    monkeypatch.setattr(seal_time.SealTime, "lead_ms", lambda *_: 0)
    assert saturate(monkeypatch, 700)[1] >= 2


def test_block_is_built_again_if_its_early_seal_fails(monkeypatch):
    result_of = Jobs._result_of
    failed = set()

    def fail_once(jobs, job):
        event = result_of(jobs, job)
        if isinstance(event, fx.BlockBuilt) and event.view in (4, 5) and event.view not in failed:
            failed.add(event.view)
            return replace(event, built=None)
        return event

    monkeypatch.setattr(Jobs, "_result_of", fail_once)
    assert saturate(monkeypatch, 5)[1] == 0
    assert failed == {4, 5}
