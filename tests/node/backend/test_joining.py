"""A shard that has come with a committee seat answers only once it has caught up."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from node.backend.backend import NodeBackend
from node.backend.feed import Feed
from node.core.sync.ranges import WALK_BLOCKS_MAX
from node.rpc.transport.app import RpcRouter
from tests.node.rpc.fake import Observer
from tests.node.support import make_core

HEIGHT_CALL = b'[{"jsonrpc":"2.0","id":0,"method":"eth_blockNumber"}]'


def replace_crosslink(core, shard, height):
    state = core.beacon.final_state
    shards = tuple(replace(record, height=height) if number == shard else record for number, record in enumerate(state.shards))
    core.beacon.tree.head.outcome = replace(state, shards=shards)


def backend_of(core, kept=()):
    store = SimpleNamespace(read=lambda key: None)
    links = dict.fromkeys(core.shards)
    return NodeBackend(core=core, links=links, store=store, submit=None, peers=lambda: 1, feed=Feed(core), kept=frozenset(kept))


@pytest.mark.parametrize("kept", [(), (0,)])
async def test_shard_below_its_crosslink_answers_neither_clients_nor_peers_unless_it_is_permanent(kept):
    core = make_core()
    replace_crosslink(core, 0, 1)
    backend = backend_of(core, kept)
    response = await RpcRouter(backend, version="t", allowed_hosts=[], observe=Observer()).handle_peer_request(0, HEIGHT_CALL)
    assert (backend.shard(0) is not None, backend.serves(0), response is not None) == (bool(kept),) * 3
    assert backend.serves(1)


@pytest.mark.parametrize(("crosslinked", "answers"), [(WALK_BLOCKS_MAX, True), (WALK_BLOCKS_MAX + 1, False)])
def test_joined_shard_answers_until_it_is_far_behind(crosslinked, answers):
    core = make_core()
    backend = backend_of(core)
    replace_crosslink(core, 0, crosslinked)
    backend.after_turn()
    assert (backend.shard(0) is not None) == answers
