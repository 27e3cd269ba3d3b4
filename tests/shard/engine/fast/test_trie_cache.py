"""Blocks reuse the tries that earlier blocks have loaded, within a limit, and compute the same results as without them."""

import random

import pytest

from shard.engine.fast import FastEngine, trie_cache
from shard.engine.fast.inheritance import Inheritance
from shard.engine.state.accounts import Accounts
from tests.shard.engine.fast.test_block_shortcuts import COUNTER, COUNTER_CODE, CountedNodes, mine
from tests.shard.engine.support import Shard

OWNERS = [bytes([number]) * 20 for number in range(1, 5)]


def change(accounts, seed):
    """Change a few words. Contracts often get equal storage, and so share a root."""
    draw = random.Random(seed)
    for owner in draw.sample(OWNERS, 2):
        accounts.set_nonce(owner, 1)
        if draw.random() < 0.1:
            accounts.delete_storage(owner)
        for slot in draw.sample(range(draw.choice((2, 40))), 2):
            accounts.set_storage(owner, slot, draw.randrange(2))
    accounts.end_transaction()


def interrupt_after(count):
    calls = iter(range(count))
    return lambda: next(calls)


def test_a_block_reads_no_trie_node_that_an_earlier_or_abandoned_block_has_loaded():
    shard = Shard({COUNTER: COUNTER_CODE})
    shard.nodes = CountedNodes(shard.nodes)
    shard.engine = FastEngine(shard.parameters, 0, shard.nodes, shard.engine._replay)
    mine(shard)
    shard.finish(shard.begin())
    shard.begin()
    read = []
    shard.nodes.get = lambda key: read.append(shard.nodes[key]) or shard.nodes[key]
    mine(shard)
    assert COUNTER_CODE in read
    assert [entry for entry in read if entry[0] >= 0xC0] == [], "a trie node is an RLP list"


@pytest.mark.parametrize("includes_values", [False, True])
@pytest.mark.parametrize("nodes_max", [8, 4096])
def test_competing_interleaved_and_interrupted_blocks_write_the_same_nodes_as_without_a_cache(includes_values, nodes_max, monkeypatch):
    monkeypatch.setattr(trie_cache, "CACHED_NODES_MAX", nodes_max)
    draw = random.Random(1)
    shard = Shard()
    inheritance = Inheritance(includes_values=includes_values)
    roots = [shard.root]
    running = []
    for seed in range(300):
        parent = draw.choice(roots[-2:])
        pair = inheritance.for_block(shard.nodes, parent), Accounts(shard.nodes, parent)
        for accounts in pair:
            change(accounts, seed)
        running.append(pair)
        while running and draw.random() < 0.7:
            cached, plain = running.pop(draw.randrange(len(running)))
            if draw.random() < 0.2:
                with pytest.raises(StopIteration):
                    cached.commit({}, interrupt_after(min(2, len(cached.before) - 1)))
                continue
            written, expected = {}, {}
            roots.append(plain.commit(expected))
            assert (cached.commit(written), written) == (roots[-1], expected)
            shard.nodes.update(written)


def test_the_cache_grows_with_the_load_up_to_its_limits_and_shrinks_on_an_idle_shard(monkeypatch):
    monkeypatch.setattr(trie_cache, "CACHED_NODES_MIN", 50)
    monkeypatch.setattr(trie_cache, "CACHED_NODES_MAX", 500)
    monkeypatch.setattr(trie_cache, "CACHED_TRIES_MAX", 8)
    shard = Shard()
    inheritance = Inheritance()
    root = shard.root
    sizes = []
    for number, slots in enumerate([50] * 20 + [0] * 30):
        accounts = inheritance.for_block(shard.nodes, root)
        sizes.append(inheritance.tries.nodes)
        assert len(inheritance.tries._tries) <= 8
        for owner in (OWNERS[0], bytes([100 + number]) * 20):
            accounts.set_nonce(owner, 1)
            for slot in range(slots):
                accounts.set_storage(owner, 50 * number + slot, 1)
        writes = {}
        root = accounts.commit(writes)
        shard.nodes.update(writes)
    assert 300 < max(sizes) <= 500
    assert sizes[-1] <= 100
