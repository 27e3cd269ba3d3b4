"""A backlog that some validators lack stops only its channel, and a censoring leader delays it only by its own views."""

from dataclasses import replace

import pytest

from node.core.receipts.inbound import Inbound
from p2p.messages import ConsensusBatch
from primitives.parameters import Committees
from primitives.votes import VoteKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.simulator.workload import sign
from shardnet.simulator.world import newest_parameters
from tests.simulation.cluster import Cluster

RECEIVER = b"r" * 20
BACKLOG = 100
"""A block delivers 11 of these."""
LIMITS = {
    "inbound_bytes_max": 4480,
    "gas_limit": 12_000_000,
    "inbound_gas_share_percent": 1,
    "inbound_call_gas_max": 100_000,
    "receipt_gas_max": 100_000,
}


class Network(Cluster):
    """Shard 0 sends a backlog to shard 1. The nodes in `lacking` get none of its pages."""

    def __init__(self, monkeypatch, lacking=(), nodes=4, committees=Committees.EVERYONE, epoch_length=60, seed=1):
        self.lacking = set(lacking)
        offer = Inbound.offer

        def filtered(inbound, peer, page):
            return not (page.source == 0 and self.lacking & set(inbound._context.local)) and offer(inbound, peer, page)

        monkeypatch.setattr(Inbound, "offer", filtered)
        parameters = newest_parameters(2, epoch_length, committees).model_copy(update=LIMITS)
        super().__init__(nodes, parameters=parameters, seed=seed)
        self.run_until_finalized(1)
        call = OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER)
        for nonce in reversed(range(BACKLOG)):
            self.node(0).submit(0, sign(self.world.users[0], parameters, 0, OUTBOX, 1, call, nonce), is_local=True)
        assert self.world.run_until(lambda: self.state().recorded_out(0, 1).count == BACKLOG, 60_000)

    @property
    def shard(self):
        return self.node(0).core.shards[1]

    @property
    def delivered(self):
        return self.shard.tree.head.executed.summary.incoming[0].count

    def mine_locally(self):
        """Return the ms until a transfer on shard 1 is final."""
        world, user = self.world, self.world.users[1]
        nonce, start_ms = self.node(0).executors[1].account(user.address)[0], world.now_ms
        self.node(0).submit(1, sign(user, world.genesis.parameters, 1, RECEIVER, 1, b"", nonce), is_local=True)
        assert world.run_until(lambda: self.node(0).executors[1].account(user.address)[0] > nonce, 60_000), world.checks.violations
        return world.now_ms - start_ms

    def lose_finalize_votes(self, is_losing):
        """Drop shard 1's votes to finalize the views that run while `is_losing()`, also when they are sent again later."""
        gossip = self.world.gossip
        lost_views = set()

        def without_finalization(source, event, *rest):
            if isinstance(event.message, ConsensusBatch) and event.topic.chain == 1:
                if is_losing():
                    lost_views.update(vote.view for vote in event.message.votes)
                votes = tuple(vote for vote in event.message.votes if vote.kind != VoteKind.FINALIZE or vote.view not in lost_views)
                event = replace(event, message=replace(event.message, votes=votes))
            gossip(source, event, *rest)

        self.world.gossip = without_finalization

    def drain(self):
        self.lacking.clear()
        assert self.world.run_until(lambda: self.delivered == BACKLOG, 30_000), self.world.checks.violations


def test_local_transactions_keep_their_pace_also_after_restarts(monkeypatch):
    network = Network(monkeypatch, {2, 3})
    waits_ms = [network.mine_locally() for _ in range(15)]
    network.crash(1).crash(3).run(seconds=3)
    waits_ms += [network.mine_locally() for _ in range(15)]
    assert network.delivered == 0
    assert sum(waits_ms) / len(waits_ms) < 2000
    network.drain()


def test_local_transactions_are_mined_while_committees_rotate(monkeypatch):
    network = Network(monkeypatch, range(2, 8), 8, Committees.SAMPLED, epoch_length=6)
    epochs = set()
    while len(epochs) < 3:
        assert network.mine_locally() < 15_000
        epochs.add(network.shard.instance.epoch)
        assert network.world.now_ms < 300_000
    assert network.delivered == 0
    network.drain()


def test_shard_continues_from_a_notarized_block_whose_receipts_were_lost_in_a_restart(monkeypatch):
    network = Network(monkeypatch)
    world = network.world
    gossip = world.gossip
    network.lose_finalize_votes(lambda: not network.lacking)
    network.run(seconds=3)
    notarized = network.shard.tree.get(network.shard.engine.newest_notarization.root)
    assert network.delivered < notarized.executed.summary.incoming[0].count < BACKLOG
    network.lacking.update(range(4))
    for index in range(4):
        network.crash(index)
    network.run(seconds=5).mine_locally()
    world.gossip = gossip
    network.drain()


@pytest.mark.long
@pytest.mark.parametrize("restarts", [False, pytest.param(True, marks=pytest.mark.release)])
def test_shard_finalizes_again_after_unfinalized_blocks_have_used_up_the_held_receipts(monkeypatch, restarts):
    """A quorum needs all three validators. One has no room for the next receipts. The others hold them, and refuse a censoring block."""
    monkeypatch.setattr("node.core.receipts.inbound.HELD_BYTES_MAX", 0)
    monkeypatch.setattr("node.core.receipts.inbound.delivered_bytes_max", lambda *arguments: LIMITS["inbound_bytes_max"])
    network = Network(monkeypatch, range(3), nodes=3, epoch_length=1000)
    world = network.world
    is_healed = False
    network.lose_finalize_votes(lambda: not is_healed)
    network.run(seconds=4).lacking.clear()
    for index in (0, 1):
        network.node(index).core.shards[1].inbound._channel_bytes_max = lambda: 1024 * 1024
    network.run(seconds=40)
    for index in range(3):
        shard = network.node(index).core.shards[1]
        tip = shard.tree.get(shard.engine.newest_notarization.root).executed.summary.incoming[0].count
        assert (shard.inbound.channels[0].next(tip, BACKLOG) is None) == (index == 2)
        assert not shard.inbound.is_waiting
    assert network.delivered == 0
    if restarts:
        network.crash(2)
    is_healed = True
    assert world.run_until(lambda: network.delivered == BACKLOG, 300_000), world.checks.violations


def test_every_honest_leader_delivers_although_two_of_seven_censor(monkeypatch):
    censors = {5, 6}
    network = Network(monkeypatch, nodes=7, seed=2)
    for index in censors:
        network.node(index).core.shards[1].inbound.for_building = lambda *_, **__: {}
    assert network.world.run_until(lambda: network.delivered > 0, 30_000)
    first_view, left = network.shard.tree.head.info.view, BACKLOG - network.delivered
    network.drain()
    shard = network.shard
    leaders = [shard.committee.leader(shard.instances.seed, 1, view).index for view in range(first_view + 1, shard.tree.head.info.view + 1)]
    assert censors & set(leaders)
    assert len([leader for leader in leaders if leader not in censors]) == -(-left // 11)
