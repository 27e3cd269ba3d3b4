"""Requests from peers, whose MessagePack may nest deeper than the stack allows."""

import msgspec
import pytest

from node.executors.requests.calls import Logs
from node.rpc.limits import LOGS_ADDRESSES_MAX, LOGS_TOPICS_MAX
from node.rpc.nesting import has_more_values, is_packed_deeper
from node.rpc.remote_shards import ASK, request_remote
from shard.views import LogFilter
from tests.node.rpc.fake import FakeNode
from tests.node.rpc.subscriptions.test_elsewhere import Peers

SIZES = (0, 1, 2, 3, 4, 8, 16, 31, 32, 256, 65_536)


@pytest.mark.parametrize("level", [b"\x91", b"\x81\x00", b"\xdc\x00\x01"])
async def test_deeply_nested_peer_request_is_refused(level):
    """The EVM library raises the recursion limit so far that decoding it would overflow the stack."""
    (answer,) = await Peers(FakeNode()).call(0, ASK, [("Header", b"\x91" + level * 150_000 + b"\0")])
    assert "the request has over" in answer.message


async def test_largest_log_filter_fits_in_a_peer_request():
    wanted = LogFilter(addresses=(b"\x91" * 20,) * LOGS_ADDRESSES_MAX, topics=((b"\x91" * 32,) * LOGS_TOPICS_MAX,) * 4)
    await request_remote(Peers(FakeNode()), 0, Logs(wanted))


def test_msgpack_values_of_every_type_are_counted_exactly():
    values = [None, True, 0.5, *(sign * 2**bits for sign in (1, -1) for bits in range(64))]
    values += [each for size in SIZES for each in ("x" * size, b"\x91" * size, msgspec.msgpack.Ext(1, b"\x91" * size))]
    counted = [(value, 1) for value in values]
    counted += [each for size in SIZES for each in (([0] * size, 1 + size), (dict.fromkeys(range(size)), 1 + 2 * size))]
    for value, count in counted:
        packed = msgspec.msgpack.encode([value, 0])
        assert has_more_values(packed, count + 1)
        assert not has_more_values(packed, count + 2)


@pytest.mark.parametrize("size", [1, 15, 16, 65_536])
async def test_nesting_depth_check_works_for_every_msgpack_container_size(size):
    for value in ([[b"\x91"]] * size, dict.fromkeys(range(size), (0x91,))):
        for whole, levels in (([value, [], value], 3), ([value, {0: value}], 4)):
            packed = msgspec.msgpack.encode(whole)
            assert await is_packed_deeper(packed, levels - 1)
            assert not await is_packed_deeper(packed, levels)
