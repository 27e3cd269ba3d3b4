"""The node's feed publishes each new final head once, and each pooled transaction."""

from dataclasses import replace
from types import SimpleNamespace

from node.backend.feed import Feed
from node.backend.values import HeadMoved, PooledTransaction, TransactionPooled
from tests.node.rpc.fake import header
from tests.node.support import make_core


def test_feed_publishes_each_new_head_once():
    core = make_core()
    feed, told = Feed(core), []
    feed.listen(told.append)
    feed.after_turn()
    assert told == []
    shard = core.shards[1].tree.head
    shard.info = replace(shard.info, height=1, root=b"\1" * 32)
    beacon = core.beacon.tree.head
    beacon.info = replace(beacon.info, height=2, root=b"\2" * 32)
    feed.after_turn()
    feed.after_turn()
    assert shard.outcome is not None
    header = shard.outcome.result.header
    assert header
    assert told == [HeadMoved(1, 1, b"\1" * 32, header), HeadMoved(core.beacon.number, 2, b"\2" * 32, b"")]


def test_feed_publishes_the_highest_known_head_of_a_temporarily_hosted_shard(monkeypatch):
    core = make_core(hosted=(0, 1))
    feed, told = Feed(core, kept=(0,)), []
    feed.listen(told.append)

    def heights() -> list[int]:
        told.clear()
        feed.after_turn()
        assert all((event.chain, event.header) == (1, b"") for event in told)
        return [event.number for event in told]

    assert heights() == []
    state = core.beacon.final_state
    core.beacon.tree.head.outcome = replace(state, shards=(state.shards[0], replace(state.shards[1], height=2, hash=b"\2" * 32)))
    assert heights() == [2]
    gossiped = SimpleNamespace(header=header(4).encode(), finalization=SimpleNamespace(root=b"\4" * 32))
    monkeypatch.setattr(core.contents.heads, "newest", lambda shard: gossiped)
    assert heights() == [4]
    own = core.shards[1].tree.head
    own.info = replace(own.info, height=3, root=b"\3" * 32)
    assert heights() == []
    own.info = replace(own.info, height=5, root=b"\5" * 32)
    assert heights() == [5]
    del core.shards[1]
    gossiped.header = header(6).encode()
    assert heights() == [6]
    assert heights() == []


def test_feed_publishes_heads_of_a_permanently_hosted_shard_during_its_state_sync():
    core = make_core()
    feed, told = Feed(core), []
    feed.listen(told.append)
    chain = core.shards.pop(1)
    core._index_chains()
    state = core.beacon.final_state
    core.beacon.tree.head.outcome = replace(state, shards=(state.shards[0], replace(state.shards[1], height=2, hash=b"\2" * 32)))
    feed.after_turn()
    assert told == [HeadMoved(1, 2, b"\2" * 32, b"")]
    core.shards[1] = chain
    core._index_chains()
    chain.tree.head.info = replace(chain.tree.head.info, height=3, root=b"\3" * 32)
    feed.after_turn()
    assert [event.number for event in told] == [2, 3]


def test_every_listener_receives_a_pooled_transaction():
    feed, first, second = Feed(make_core()), [], []
    feed.listen(first.append)
    feed.listen(second.append)
    feed.pooled(1, SimpleNamespace(hash=b"\6" * 32, raw=b"raw"), b"\5" * 20)
    assert first == second == [TransactionPooled(1, b"\6" * 32, PooledTransaction(b"raw", b"\5" * 20))]
