"""A busy peer causes an error that says to retry, never "unknown" or "pruned". Waiting calls share requests safely."""

import json

import pytest
import trio
import trio.testing

from node.peers.forwarding import line
from node.peers.forwarding.forwarder import MAY_BE_ACCEPTED
from node.rpc.forwarding.shown import BUSY_WAIT_SECONDS_MAX
from node.rpc.limits import BRACKETS_UNCHECKED_MAX, NESTING_MAX
from p2p.messages import decode_request
from p2p.network import RequestFailed, RequestFailure
from primitives.hashing import keccak256
from shard.views import CallOutcome
from tests.node.peers.test_forwarding import ADDRESS, Guest, call, elsewhere, host, saying, silent, verbatim
from tests.node.rpc.fake import SIGNED, FakeNode, FakeShard
from tests.node.rpc.late import late_node
from tests.node.rpc.test_history import ASKED, DELIVERED, UNKNOWN, answer, guest
from tests.node.rpc.test_lagging_peers import lagging, with_crosslink

RAW = "0x" + SIGNED["legacy"].hex()
HASH = "0x" + keccak256(SIGNED["legacy"]).hex()
SEARCHES = [
    ("shard_getCrossShardTransaction", UNKNOWN),
    ("shard_getOutcome", UNKNOWN),
    ("shard_getReceiptProof", UNKNOWN),
    ("shard_getBalances", ADDRESS),
    ("shard_getMove", UNKNOWN),
    ("shard_locate", ADDRESS),
]


async def over_rate(payload):
    raise RequestFailed(RequestFailure.REFUSED)


BUSY_PEERS = {
    "over its rate": over_rate,
    "silent": silent,
    "full": verbatim(b'{"jsonrpc":"2.0","id":null,"error":{"code":-32005,"message":"busy: try again"}}'),
    "busy executor": saying(error={"code": -32005, "message": "busy: try again"}),
}


def announced(node: Guest) -> Guest:
    for peer in node.network.peers():
        node.fetcher.set_heights(peer, {0: 10, 1: 10})
    return node


@pytest.mark.parametrize("busy", BUSY_PEERS)
@pytest.mark.parametrize("path", ["/shard/0", "/shard/1"])
async def test_old_data_is_not_denied_while_its_only_peer_is_busy(busy, path, autojump_clock):
    for asked in ASKED:
        error = await answer(announced(guest(a=host(late_node()), b=BUSY_PEERS[busy])), *asked, path=path)
        assert error["code"] in (-32005, -32002), asked


@pytest.mark.parametrize("busy", BUSY_PEERS)
async def test_search_of_all_shards_is_not_cut_short_by_a_busy_peer(busy, autojump_clock):
    for asked in SEARCHES:
        node = announced(Guest(a=BUSY_PEERS[busy]))
        node.client.shard.outcome = CallOutcome(False, b"", 0, "execution reverted")
        error = await answer(node, *asked)
        assert error["code"] == -32002 or error["message"].endswith("try again"), asked


@pytest.mark.parametrize(("peers", "may_be_accepted"), [({"a": silent}, True), ({}, False)])
async def test_failed_send_warns_if_a_peer_may_have_accepted_it(peers, may_be_accepted, autojump_clock):
    node = announced(Guest(**peers))
    sent, read = await node.ask(call(1, "eth_sendRawTransaction", RAW), call(2, "eth_blockNumber"))
    assert sent["error"].get("advice") == (MAY_BE_ACCEPTED if may_be_accepted else None)
    assert "advice" not in read["error"]


async def test_peer_that_is_busy_for_a_moment_is_awaited(autojump_clock):
    async def recovering(payload):
        return await (over_rate if trio.current_time() < BUSY_WAIT_SECONDS_MAX - 1 else host())(payload)

    receipt = await answer(announced(guest(a=host(late_node()), b=recovering)), "eth_getTransactionReceipt", DELIVERED)
    assert receipt["transactionHash"] == DELIVERED


async def test_peer_that_has_not_announced_the_shard_is_not_awaited():
    assert await answer(guest(a=over_rate), "eth_getTransactionReceipt", UNKNOWN) is None


async def test_peer_that_is_far_behind_cannot_deny_a_transaction():
    node = with_crosslink(guest(a=lagging(), b=host()), 20)
    assert (await answer(node, "eth_getTransactionReceipt", DELIVERED))["transactionHash"] == DELIVERED
    assert await answer(with_crosslink(guest(a=lagging()), 20), "eth_getTransactionReceipt", UNKNOWN) is None


@pytest.mark.parametrize(("crosslinked", "later"), [(3, "0x3"), (4, None)])
async def test_chain_goes_back_only_after_a_wait_and_never_below_its_crosslink(crosslinked, later, autojump_clock):
    node = with_crosslink(Guest(a=host()), crosslinked)
    assert await answer(node, "eth_blockNumber", path="/shard/1") == "0xa"
    node.network.answers["a"] = lagging(3)
    assert (await answer(node, "eth_blockNumber", path="/shard/1"))["code"] == -32005
    assert (await node.ask(call(1, "eth_blockNumber")))[0].get("result") == later


@pytest.mark.parametrize("busy", ["over its rate", "full", "busy executor"])
async def test_false_height_holds_calls_up_only_once(busy, autojump_clock):
    node = announced(Guest(a=saying(hex(2**60), result="0x0"), b=host()))
    await answer(node, "eth_blockNumber", path="/shard/1")
    node.network.answers["a"] = BUSY_PEERS[busy]
    assert (await answer(node, "eth_blockNumber", path="/shard/1"))["code"] == -32005
    assert await answer(node, "eth_blockNumber", path="/shard/1") == "0xa"


async def test_peer_far_below_the_crosslink_does_not_answer_for_a_busy_one(autojump_clock):
    node = with_crosslink(announced(Guest(a=over_rate, b=lagging())), 1000)
    assert (await answer(node, "eth_getTransactionReceipt", DELIVERED, path="/shard/1"))["code"] == -32005


@pytest.mark.parametrize("busy", BUSY_PEERS)
async def test_transaction_goes_on_to_a_peer_that_has_room(busy):
    assert await answer(announced(Guest(a=BUSY_PEERS[busy], b=host())), "eth_sendRawTransaction", RAW, path="/shard/1") == HASH


async def test_batch_that_waits_for_old_history_keeps_its_time_limit(autojump_clock):
    responses = await announced(guest(a=over_rate)).ask(*(call(i, "eth_getBalance", ADDRESS, "0x1") for i in range(20)), path="/shard/0")
    assert [response["error"]["code"] for response in responses] == [-32005] * 2 + [-32002] * 18


async def test_peer_that_has_lost_the_shard_is_given_its_own_transactions_again():
    node = Guest(a=host())
    await answer(node, "eth_sendRawTransaction", RAW, path="/shard/1")
    seated_again = FakeNode()
    for peer in (elsewhere, host(seated_again)):
        node.network.answers["a"] = peer
        await answer(node, "eth_getTransactionCount", ADDRESS, "pending", path="/shard/1")
    assert seated_again.shards[1].submitted == [SIGNED["legacy"]]


async def test_node_that_gets_the_shard_takes_its_accepted_transactions_once():
    node = Guest(a=host())
    await answer(node, "eth_sendRawTransaction", RAW, path="/shard/1")
    own = node.client.node.shards[1] = FakeShard()
    own.gate = trio.Event()
    async with trio.open_nursery() as nursery:
        for _ in range(5):
            nursery.start_soon(node.ask, call(1, "eth_blockNumber"))
        await trio.testing.wait_all_tasks_blocked()
        own.gate.set()
    assert own.submitted == [SIGNED["legacy"]]


async def test_transaction_that_was_mined_after_a_lost_response_gets_its_hash():
    async def mined(payload):
        is_send = b"eth_sendRawTransaction" in decode_request(payload).body
        return await (saying(error={"code": -32000, "message": "nonce too low"}) if is_send else host())(payload)

    assert await answer(Guest(a=over_rate, b=mined), "eth_sendRawTransaction", RAW, path="/shard/1") == HASH


async def test_next_peer_is_given_the_accepted_transactions_once():
    second = FakeNode()
    node = Guest(a=host(), b=host(second))
    await answer(node, "eth_sendRawTransaction", RAW, path="/shard/1")
    del node.network.answers["a"]
    await answer(node, "eth_getBalance", ADDRESS, path="/shard/1")
    assert second.shards[1].submitted == []
    for _ in range(2):
        await answer(node, "eth_getTransactionCount", ADDRESS, "pending", path="/shard/1")
        assert second.shards[1].submitted == [SIGNED["legacy"]]


@pytest.fixture
def narrow(monkeypatch, autojump_clock):
    """A node whose only peer takes one request at a time, each for a second."""

    async def slow(payload):
        await trio.sleep(1)
        return await host()(payload)

    monkeypatch.setattr(line, "FORWARDED_PER_PEER_MAX", 1)
    return Guest(a=slow)


async def ask_together(node: Guest, *addresses, cancelled=None) -> dict:
    responses = {}

    async def ask(place: int, address: object) -> None:
        await trio.sleep(place / 1000)
        with trio.move_on_after(1.5 if place == cancelled else 1000):
            responses[place] = (await node.client.post(call(1, "eth_getCode", address), path="/shard/1")).json

    async with trio.open_nursery() as nursery:
        for place, address in enumerate(addresses):
            nursery.start_soon(ask, place, address)
    return {place: response.get("result") or response["error"]["code"] for place, response in responses.items()}


async def test_waiting_calls_share_a_request_and_get_their_own_results(narrow, autojump_clock):
    contract = "0x" + "c0" * 20
    assert await ask_together(narrow, ADDRESS, contract, ADDRESS, "0x12") == {0: "0x", 1: "0x6000", 2: "0x", 3: -32602}
    assert len(narrow.network.asked) == 2


async def test_call_that_spoils_a_shared_request_fails_alone(narrow, autojump_clock):
    deep = json.loads("[" * (NESTING_MAX - 4) + json.dumps([[]] * BRACKETS_UNCHECKED_MAX) + "]" * (NESTING_MAX - 4))
    assert await ask_together(narrow, ADDRESS, ADDRESS, deep, ADDRESS) == {0: "0x", 1: "0x", 2: -32700, 3: "0x"}


async def test_client_that_hangs_up_does_not_fail_the_calls_that_shared_its_request(narrow, autojump_clock):
    assert await ask_together(narrow, ADDRESS, ADDRESS, ADDRESS, cancelled=1) == {0: "0x", 2: "0x"}


async def test_awaited_transaction_holds_no_request_and_may_wait_longer_than_one(autojump_clock):
    peer = FakeNode()
    receipts = peer.shards[1].receipts
    peer.shards[1].receipts = {}
    node = Guest(a=host(peer))
    assert (await answer(node, "eth_sendRawTransactionSync", RAW, 1000, path="/shard/1"))["code"] == 4

    async def wait():
        receipt = await answer(node, "eth_sendRawTransactionSync", RAW, 20_000, path="/shard/1")
        assert receipt["transactionHash"] == HASH

    async with trio.open_nursery() as nursery:
        for _ in range(line.SLOW_PER_PEER_MAX + 1):
            nursery.start_soon(wait)
        await trio.sleep(12)
        peer.shards[1].receipts = receipts
