"""A transaction whose gossip was lost is sent again, less and less often."""

from node.admission import resending
from node.admission.resending import Resender
from node.core.effects import Publish
from primitives.hashing import keccak256
from shardnet.simulator.workload import sign
from tests.simulation.cluster import Cluster


def follow(nonces, blocks, *, is_delivered, mines_one_per_block=False):
    """Pool transactions on a node that never leads, without gossip. Return its pool, and the size of each resent batch by block."""
    cluster = Cluster(4, 1, abusers=1, observers=[(0,)]).run_until_finalized(1)
    world = cluster.world
    observer = world.nodes[-1]
    raws = [sign(world.abusers[0], world.genesis.parameters, 0, b"\7" * 20, 1, b"", nonce) for nonce in nonces]
    for raw in raws:
        observer.submit(0, raw, is_local=False)
    chain = observer.core.shards[0]
    assert world.run_until(lambda: len(chain.pool) == len(raws), 1000)
    resent = {}
    effects = []
    resender = Resender(observer.core, effects.extend)
    for block in range(blocks):
        for node in world.nodes[:-1] if mines_one_per_block else ():
            node.submit(0, raws[block], is_local=False)
        effects.clear()
        resender.check({keccak256(raw): (0, raw) for raw in raws})
        resender._gossip_some()
        for batch in [effect.message.transactions for effect in effects if isinstance(effect, Publish)]:
            resent[block] = len(batch)
            for raw in batch if is_delivered else ():
                for node in world.nodes[:-1]:
                    node.submit(0, raw, is_local=False)
        assert world.run_until(lambda old=chain.tree.head: chain.tree.head is not old, 60_000)
    return chain.pool, resent


def test_observers_transactions_are_mined_although_every_validator_dropped_them(monkeypatch):
    monkeypatch.setattr(resending, "WATCHED_TRANSACTIONS_MAX", 2)
    pool, resent = follow(range(5), 7, is_delivered=True)
    assert (len(pool), resent) == (0, {3: 5})


def test_resending_backs_off_and_keeps_to_its_rate(monkeypatch):
    monkeypatch.setattr(resending, "GOSSIP_BYTES_MAX", 1)
    assert follow(range(2), 13, is_delivered=False)[1] == {3: 1, 4: 1, 9: 1, 10: 1}


def test_transaction_that_cannot_be_mined_is_not_resent():
    assert follow([1], 5, is_delivered=True)[1] == {}


def test_backlog_of_a_sender_that_advances_is_not_resent():
    pool, resent = follow(range(10), 6, is_delivered=False, mines_one_per_block=True)
    assert (len(pool), resent) == (4, {})


def test_only_one_blocks_worth_is_resent_while_links_limit_the_blocks(monkeypatch):
    monkeypatch.setattr("node.core.production.network.limits.AdaptiveLimits.bytes_max", 200)
    assert follow(range(10), 5, is_delivered=False)[1] == {3: 2}
