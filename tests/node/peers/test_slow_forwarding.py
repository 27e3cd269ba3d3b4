"""Forwarded calls keep their progress on a slow link, and do not wait for a peer that drips bytes."""

import json

import pytest
import trio

from node.peers.forwarding import exchange
from node.peers.forwarding.line import FORWARDED_PER_PEER_MAX
from node.rpc.errors import BUSY, PRUNED, Unhosted
from p2p.transfers import TRANSFER_SECONDS_MAX as DRIP
from tests.node.peers.test_forwarding import Guest, elsewhere, saying, silent, verbatim


def after(seconds, **outcome):
    async def respond(payload):
        await trio.sleep(seconds)
        return await saying(**outcome)(payload)

    return respond


def callers_of(guest):
    return sum(guest.forwarder._hosts.line_to(peer).callers for peer in guest.network.peers())


async def result_of(guest, method="eth_blockNumber"):
    (result,) = await guest.forwarder.call(1, method, [["0x"]])
    return json.loads(bytes(result))


@pytest.mark.parametrize("method", ["eth_blockNumber", "eth_call"])
async def test_read_overtakes_dripping_peers_and_frees_their_slots(method, autojump_clock):
    guest = Guest(a=after(DRIP, result="a"), b=after(DRIP, result="b"), c=after(0, result="c"))
    assert [await result_of(guest, method) for _ in range(2)] == ["c", "c"]
    assert trio.current_time() == 31
    assert not callers_of(guest)
    assert guest.seen.count(("limit_hits", {"limit": "rpc_response_timeout_seconds"})) == 2


@pytest.mark.parametrize(("seconds", "asked"), [(10, "a"), (200, "abc")])
async def test_slow_response_is_awaited_with_few_duplicates(seconds, asked, autojump_clock):
    guest = Guest(**{name: after(seconds, result=name) for name in "abcde"})
    assert await result_of(guest) == "a"
    assert guest.network.asked == list(asked)


@pytest.mark.parametrize("bad", [silent, elsewhere, verbatim(b"?"), *(after(0, error={"code": c, "message": ""}) for c in (BUSY, PRUNED))])
async def test_failed_duplicate_does_not_cancel_a_slow_response(bad, autojump_clock):
    guest = Guest(a=after(60, result="a"), b=bad)
    assert await result_of(guest, "eth_call") == "a"
    assert guest.network.asked == ["a", "b"]


async def test_transaction_is_not_duplicated(autojump_clock):
    guest = Guest(a=after(60, result="a"), b=after(0, result="b"))
    assert await result_of(guest, "eth_sendRawTransaction") == "a"
    assert guest.network.asked == ["a"]


async def test_new_calls_pass_peers_whose_slots_are_held_by_dripped_requests(autojump_clock):
    guest = Guest(**dict.fromkeys("abc", after(DRIP, result="late")), d=after(0, result="d"))
    async with trio.open_nursery() as nursery:
        for _ in range(3 * FORWARDED_PER_PEER_MAX):
            nursery.start_soon(result_of, guest, "eth_getBalance")
        await trio.sleep(11)
        assert await result_of(guest) == "d"
        assert trio.current_time() == 11
        nursery.cancel_scope.cancel()
    assert not callers_of(guest)


async def test_only_some_requests_may_outlast_the_timeout(monkeypatch, autojump_clock):
    monkeypatch.setattr(exchange, "EXTENDED_MAX", 1)
    guest = Guest(a=after(60, result="a"))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(result_of, guest)
        await trio.sleep(1)
        with pytest.raises(Unhosted):
            await result_of(guest)
        assert trio.current_time() == 11
    assert ("limit_hits", {"limit": "rpc_extended_max"}) in guest.seen
