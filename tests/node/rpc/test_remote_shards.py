"""Responses of peers to this node's own requests."""

import msgspec
import pytest

from node.rpc.errors import RpcError
from node.rpc.remote_shards import fetch_leaving, fetch_pooled
from shard.results import Leaving, RequiredStorage

HONEST = Leaving(0, 5, RequiredStorage(b"\x11" * 20, b"\x22" * 32, b"\x33" * 32, 1))


class Peer:
    def __init__(self, told):
        self.told = told

    async def call(self, shard, name, calls, *, is_pruned_here=False):
        return [msgspec.Raw(msgspec.json.encode(msgspec.msgpack.encode(self.told)))]


async def test_list_of_contracts_moving_off_a_shard_is_fetched_from_a_peer():
    assert await fetch_leaving(Peer((HONEST,)), 1) == (HONEST,)


@pytest.mark.parametrize("field", ["contract", "code_hash", "storage_root"])
@pytest.mark.parametrize("size", [0, 5, 33])
async def test_remote_list_of_moving_contracts_is_discarded_if_a_hash_length_is_wrong(field, size):
    """No honest peer could serve such a trie node, and each would be penalized for it."""
    lie = msgspec.structs.replace(HONEST.storage, **{field: bytes(size)})
    assert await fetch_leaving(Peer((HONEST, msgspec.structs.replace(HONEST, storage=lie))), 1) == ()


class NestingPeer(Peer):
    async def call(self, shard, name, calls, *, is_pruned_here=False):
        return [msgspec.Raw(msgspec.json.encode(b"\x91\x81\xa1x" + self.told * 200_000 + b"\0"))]


@pytest.mark.parametrize("level", [b"\x91", b"\x81\x00"], ids=["arrays", "maps"])
async def test_response_with_a_deeply_nested_unknown_field_is_discarded(level):
    """The node sends these requests from its own tasks, where any other error would crash it."""
    assert await fetch_leaving(NestingPeer(level), 1) == ()
    with pytest.raises(RpcError, match="invalid response"):
        await fetch_pooled(NestingPeer(level), 1, 0)
