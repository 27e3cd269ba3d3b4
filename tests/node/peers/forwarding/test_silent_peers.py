"""A read leaves a silent peer within 3 s. A peer that is only slow gets probes, and its calls are not duplicated."""

import pytest
import trio

from node.peers.forwarding.exchange import PROBE, RESPONSE_TIMEOUT_SECONDS
from node.peers.forwarding.line import FORWARDED_PER_PEER_MAX
from node.peers.forwarding.server import SERVED_PER_PEER_MAX
from node.rpc.errors import TIMEOUT
from p2p.messages import RpcCall, encode_request
from tests.node.peers.forwarding.test_busy_peers import BUSY_PEERS, announced
from tests.node.peers.test_forwarding import Guest, elsewhere, host, saying
from tests.node.peers.test_slow_forwarding import after, callers_of, result_of
from tests.node.rpc.fake import ALICE, FakeNode

SILENCE = ("limit_hits", {"limit": "rpc_probe_timeout_seconds"})
SEND = "eth_sendRawTransaction"


def with_silent_a(**others) -> Guest:
    guest = announced(Guest(a=after(0, result="a"), **others or {"b": after(0.05, result="b")}))
    guest.network.paused["a"] = trio.Event()
    return guest


async def results_of(guest: Guest, method: str, count: int) -> list[str]:
    results = []

    async def read() -> None:
        results.append(await result_of(guest, method))

    async with trio.open_nursery() as nursery:
        for _ in range(count):
            nursery.start_soon(read)
    return results


@pytest.mark.parametrize("count", [1, 40])
@pytest.mark.parametrize("method", ["eth_getBalance", "eth_call", "eth_getTransactionByHash"])
async def test_reads_leave_a_silent_peer_within_three_seconds(method, count, autojump_clock):
    guest = with_silent_a()
    assert await results_of(guest, method, count) == ["b"] * count
    assert trio.current_time() < 3
    assert (set(guest.network.probed), guest.seen.count(SILENCE), guest.blamed, callers_of(guest)) == ({"a"}, 1, [], 0)


async def test_later_calls_avoid_a_silent_peer_even_if_the_other_has_no_room(autojump_clock):
    guest = with_silent_a()
    await result_of(guest)
    await results_of(guest, "eth_call", 3 * FORWARDED_PER_PEER_MAX)
    assert await result_of(guest, SEND) == "b"
    assert guest.network.asked.count("a") == 1


async def test_recovered_peer_gets_its_share_of_the_load_again(autojump_clock):
    guest = with_silent_a()
    await result_of(guest)
    guest.network.paused["a"].set()
    await trio.sleep(RESPONSE_TIMEOUT_SECONDS)
    assert "a" in await results_of(guest, "eth_call", 3 * FORWARDED_PER_PEER_MAX)


async def test_slow_calls_at_a_live_peer_are_not_duplicated_and_share_one_probe_a_second(autojump_clock):
    guest = announced(Guest(a=after(9, result="a"), b=after(0, result="b")))
    assert await results_of(guest, "eth_call", 5) == ["a"] * 5
    assert 7 <= len(guest.network.probed) <= 9
    assert (guest.network.asked, SILENCE in guest.seen) == (["a"] * 5, False)


async def test_peer_that_responds_to_other_calls_is_not_probed(autojump_clock):
    guest = announced(Guest(a=after(5, result="slow"), b=after(0, result="b")))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(result_of, guest, "eth_call")
        await trio.sleep(0.1)
        guest.network.answers["a"] = after(0.5, result="a")
        assert [await result_of(guest) for _ in range(10)] == ["a"] * 10
    assert not guest.network.probed


async def test_peer_that_goes_silent_during_a_slow_call_is_left(autojump_clock):
    guest = announced(Guest(a=after(60, result="a"), b=after(0, result="b")))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(result_of, guest, "eth_call")
        await trio.sleep(3.1)
        guest.network.paused["a"] = trio.Event()
    assert trio.current_time() <= 3.1 + 3


@pytest.mark.parametrize("other", [{}, {"b": elsewhere}], ids=["alone", "beside a peer without the shard"])
async def test_paused_peer_still_serves_a_call_that_nobody_else_can(other, autojump_clock):
    guest = announced(Guest(a=after(0, result="a"), **other))
    guest.network.paused["a"] = trio.Event()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(result_of, guest, "eth_call")
        await trio.sleep(8)
        guest.network.paused["a"].set()
    assert guest.network.asked == ["a", *other]


async def test_substitute_that_is_busy_for_a_moment_is_asked_again(autojump_clock):
    async def recovering(payload):
        return await (BUSY_PEERS["full"] if trio.current_time() < 3 else saying(result="b"))(payload)

    assert await result_of(with_silent_a(b=recovering), "eth_call") == "b"
    assert trio.current_time() == 3


async def test_call_that_is_too_slow_for_the_substitute_is_not_repeated(autojump_clock):
    guest = with_silent_a(b=saying(error={"code": TIMEOUT, "message": "execution aborted"}))
    (response,) = await guest.ask({"jsonrpc": "2.0", "id": 1, "method": "eth_call", "params": [{}]})
    assert (response["error"]["message"], guest.network.asked) == ("execution aborted", ["a", "b"])


async def test_transaction_waits_for_the_timeout_of_a_silent_peer(autojump_clock):
    guest = with_silent_a(b=after(0, result="b"))
    assert await result_of(guest, SEND) == "b"
    assert trio.current_time() == RESPONSE_TIMEOUT_SECONDS


async def test_stall_of_this_node_does_not_make_a_peer_silent(autojump_clock):
    guest = with_silent_a()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(result_of, guest)
        await trio.sleep(1.1)
        autojump_clock.jump(5)
        await trio.sleep(0.1)
        guest.network.paused["a"].set()
    assert (guest.network.asked, SILENCE in guest.seen) == (["a"], False)


@pytest.mark.parametrize("calls", [1, SERVED_PER_PEER_MAX], ids=["with room", "full"])
async def test_real_server_responds_to_a_probe_while_its_executor_is_blocked(calls, autojump_clock):
    node = FakeNode()
    node.shards[0].gate = trio.Event()
    peer = host(node)
    body = b'[{"jsonrpc":"2.0","id":0,"method":"eth_getCode","params":["0x%b"]}]' % ALICE.hex().encode()
    async with trio.open_nursery() as nursery:
        for _ in range(calls):
            nursery.start_soon(peer, encode_request(RpcCall(0, body)))
        await trio.sleep(1)
        assert await peer(PROBE)
        assert trio.current_time() == 1
        nursery.cancel_scope.cancel()
