"""The cache of responses about a shard's head: what it holds, for how long, and how much memory it takes."""

import tracemalloc

import pytest
import trio
import trio.testing
from msgspec.structs import replace

from node.admission import head_cache
from node.admission.head_cache import CACHED_CALL_BYTES_MAX, HeadCache, deciding_block
from node.executors.requests.base import request_decoder, result_decoder
from node.executors.requests.calls import Call, EstimateGas, FeeHistory
from node.executors.requests.reads import Account, Header, Outline, Storage
from node.executors.wire import encode
from primitives.errors import Busy
from primitives.settings.retention import KEPT_BLOCKS_MIN
from shard.views import AccountOverride, AccountView, BlockOutline, BlockOverride, CallOutcome, CallRequest, FeeHistoryBlock, NextBlock

WORD = b"\xff" * 32
CALL = CallRequest(b"\1" * 20, b"\2" * 20, None, b"", b"", b"\3" * 36)
FEES = FeeHistory(20, 7, (60.0,))


class Shard:
    """An executor whose responses are numbered, and which responds only while `is_open` is set."""

    def __init__(self):
        self.head, self.sent, self.limits, self.errors = object(), 0, [], []
        self.is_open = trio.Event()
        self.cache = HeadCache(lambda name, labels, value: self.limits.append(labels["limit"]))

    async def send(self, request):
        self.sent += 1
        number = self.sent
        await self.is_open.wait()
        if self.errors:
            raise self.errors.pop()
        return (number,)

    async def read(self, request=FEES):
        try:
            return (await self.cache.read(lambda: self.head, request, self.send))[0]
        except Busy:
            return "busy"

    async def read_together(self, count, meanwhile=lambda scopes: None, request=FEES):
        """Start `count` equal reads in order, and call `meanwhile` before the executor responds. Return the results in that order."""
        results, scopes = {}, [trio.CancelScope() for _ in range(count)]

        async def read(place):
            with scopes[place]:
                results[place] = await self.read(request)

        async with trio.open_nursery() as nursery:
            for place in range(count):
                nursery.start_soon(read, place)
                await trio.testing.wait_all_tasks_blocked()
            meanwhile(scopes)
            self.is_open.set()
        return [results.get(place) for place in range(count)]


async def test_equal_requests_share_one_response_until_the_head_is_replaced():
    shard = Shard()
    assert await shard.read_together(3) == [1, 1, 1]
    assert (await shard.read(), await shard.read(replace(FEES, count=5))) == (1, 2)
    shard.head = object()
    assert (await shard.read(), await shard.read()) == (3, 3)


async def test_response_is_neither_cached_nor_shared_if_the_head_changed_during_the_read():
    shard = Shard()
    old = shard.head
    assert await shard.read_together(2, lambda _: setattr(shard, "head", object())) == [1, 2]
    shard.head = old
    assert await shard.read() == 3


async def test_response_is_not_cached_if_the_cache_was_cleared_during_the_read():
    shard = Shard()
    assert await shard.read_together(1, lambda _: shard.cache.clear()) == [1]
    assert await shard.read() == 2


async def test_waiting_request_is_sent_if_the_first_fails():
    shard = Shard()
    shard.errors.append(Busy("read_queue_max"))
    assert await shard.read_together(2) == ["busy", 2]


async def test_waiting_request_is_sent_if_the_first_is_cancelled():
    assert await Shard().read_together(2, lambda scopes: scopes[0].cancel()) == [None, 2]


async def test_call_does_not_wait_for_an_equal_one_that_may_time_out():
    assert await Shard().read_together(2, request=Call(7, CALL)) == [1, 2]


@pytest.mark.parametrize(
    "request_",
    [
        Call(7, CALL, NextBlock(WORD, 1, b"", b"", 1)),
        Call(7, replace(CALL, data=bytes(CACHED_CALL_BYTES_MAX + 1))),
        Call(7, replace(CALL, overrides=(AccountOverride(CALL.to),))),
        Call(7, replace(CALL, access_list=((CALL.to, ()),))),
        EstimateGas(7, CALL),
        FeeHistory(KEPT_BLOCKS_MIN + 1, 7, ()),
        FeeHistory(20, 7, (1.0,) * 20),
    ],
)
def test_pending_and_large_requests_are_not_cached(request_):
    assert (deciding_block(request_), deciding_block(Call(7, CALL)), deciding_block(FEES)) == (None, 7, 7)


def largest_entries(i):
    """Return the largest request of each kind that is cached, with its response. All differ for each `i`."""
    address, height = i.to_bytes(20, "big"), 10**6
    block = BlockOverride(10**6, 10**9, 10**8, address, WORD, WORD, WORD, WORD)
    call = CallRequest(address, address, 10**7, WORD, WORD, bytes(CACHED_CALL_BYTES_MAX), block=block)
    fees = FeeHistoryBlock(height, WORD, WORD, 10**7, 10**8, (), True)
    return {
        "account": (Account(height, address), AccountView(10**6, WORD, WORD, True, True, WORD)),
        "storage": (Storage(height, address, WORD), WORD),
        "header": (Header(height + i), bytes(700)),
        "outline": (Outline(height + i), BlockOutline(WORD, bytes(700), 10**6, (WORD,) * 100)),
        "call": (Call(height, call), CallOutcome(False, bytes(CACHED_CALL_BYTES_MAX), 10**6, "execution reverted", 10**6)),
        "blocks": (FeeHistory(64, height + i, ()), (fees,) * 64),
        "tips": (FeeHistory(2, height + i, (50.5,) * 100), (replace(fees, rewards=(WORD,) * 100),) * 2),
    }


@pytest.mark.parametrize("kind", largest_entries(0))
def test_full_cache_takes_no_more_memory_than_its_limit_and_is_then_emptied(monkeypatch, kind):
    monkeypatch.setattr(head_cache, "HEAD_CACHE_BYTES_MAX", 300_000)
    shard = Shard()
    encoded = [(type(request), encode(request), encode(response)) for request, response in (largest_entries(i)[kind] for i in range(500))]
    request_decoder(encoded[0][0]), result_decoder(encoded[0][0])
    tracemalloc.start()
    try:
        most = 0
        for kind_, request, response in encoded:
            shard.cache.put(shard.head, request_decoder(kind_).decode(request), result_decoder(kind_).decode(response))
            most = max(most, tracemalloc.get_traced_memory()[0])
    finally:
        tracemalloc.stop()
    assert 100_000 < most <= 300_000
    assert set(shard.limits) == {"head_cache_bytes_max"}
