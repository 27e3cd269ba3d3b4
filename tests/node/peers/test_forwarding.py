"""Calls for a shard that this node does not host are forwarded to peers. Only the format of their responses is checked."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from dataclasses import replace

import pytest
import trio

from node.core.sync.ranges import WALK_BLOCKS_MAX
from node.executors.rebuild_time import count_rebuild_since
from node.executors.requests.calls import Call
from node.peers.forwarding import encoding, forwarder, line, server
from node.peers.forwarding.encoding import decode_responses
from node.peers.forwarding.exchange import PROBE, RESPONSE_TIMEOUT_SECONDS
from node.peers.forwarding.forwarder import Forwarder
from node.peers.forwarding.server import PeerRpc
from node.rpc.errors import PeerBusy, RpcError
from node.rpc.forwarding.routing import LOCAL_ONLY, PEER_METHODS, with_forwarding
from node.rpc.limits import BRACKETS_UNCHECKED_MAX, NESTING_MAX
from node.rpc.methods.registry import EVERYWHERE, SHARD
from node.rpc.transport.app import RpcRouter
from p2p.messages import RPC_BODY_BYTES_MAX, RpcAnswer, RpcCall, decode_request
from p2p.network import PeerId, RequestFailed, RequestFailure
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.hashing import keccak256
from tests.node.rpc.fake import ALICE, SIGNED, Client, FakeNode, Observer
from tests.node.support import make_core

Answer = Callable[[bytes], Awaitable[bytes]]
ADDRESS = "0x" + ALICE.hex()


class Network:
    """Peers by name. Each is a function from a request to its response."""

    def __init__(self, **peers: Answer) -> None:
        self.answers = {PeerId(name): answer for name, answer in peers.items()}
        self.asked: list[str] = []
        self.probed: list[str] = []
        self.paused: dict[str, trio.Event] = {}
        """These peers respond to nothing until their event is set. All others respond to a probe immediately."""

    def peers(self) -> list[PeerId]:
        return sorted(self.answers)

    async def request(self, peer: PeerId, payload: bytes, timeout_s: float) -> bytes:
        (self.probed if payload == PROBE else self.asked).append(peer)
        if peer in self.paused:
            with trio.move_on_after(timeout_s) as waiting:
                await self.paused[peer].wait()
            if waiting.cancelled_caught:
                raise RequestFailed(RequestFailure.TIMEOUT)
        return b"" if payload == PROBE else await self.answers[peer](payload)


def host(node: FakeNode | None = None, observer: Observer | None = None) -> Answer:
    """A node that hosts everything."""
    app = RpcRouter(node or FakeNode(), version="peer", allowed_hosts=[], observe=observer or Observer())
    serving = PeerRpc(app, lambda name, labels, value: None)

    async def answer(payload: bytes) -> bytes:
        call = decode_request(payload)
        assert isinstance(call, RpcCall)
        return await serving.answer("asker", call.chain, call.body)

    return answer


def verbatim(body: bytes) -> Answer:
    async def answer(payload: bytes) -> bytes:
        return RpcAnswer(body).encode()

    return answer


def saying(head: object = "0xa", **outcome: object) -> Answer:
    """A peer at the height `head`, which responds to every call with `outcome`: a `result` or an `error`."""

    async def answer(payload: bytes) -> bytes:
        count = len(json.loads(decode_request(payload).body))  # type: ignore[union-attr]
        outcomes = [{"result": head}, *[outcome] * (count - 2), {"result": head}]
        return RpcAnswer(json.dumps([{"jsonrpc": "2.0", "id": i} | each for i, each in enumerate(outcomes)]).encode()).encode()

    return answer


async def silent(payload: bytes) -> bytes:
    raise RequestFailed(RequestFailure.TIMEOUT)


async def elsewhere(payload: bytes) -> bytes:
    return b""


class Guest:
    """A node that hosts shard 0 only."""

    def __init__(self, **peers: Answer) -> None:
        self.network = Network(**peers)
        self.blamed: list[tuple[str, object]] = []
        self.seen: list[tuple[str, dict[str, str]]] = []
        core = self.core = make_core(hosted=(0,))
        for name in peers:
            core.context.fetcher.connect(name)
        self.fetcher = core.context.fetcher
        self.forwarder = Forwarder(
            self.network, core, lambda name, labels, value: self.seen.append((name, dict(labels))), lambda p, r: self.blamed.append((p, r))
        )
        self.client = Client()
        self.client.node.shards[1] = None
        self.client.app = RpcRouter(
            self.client.node,
            version="guest",
            allowed_hosts=["node.example"],
            observe=self.client.observer,
            remote=self.forwarder,
            shown=self.forwarder.shown,
        )

    async def ask(self, *calls: dict[str, object], path: str = "/shard/1") -> list[dict[str, object]]:
        return (await self.client.post(list(calls), path=path)).json


def call(identity: object, method: str, *params: object) -> dict[str, object]:
    return {"jsonrpc": "2.0", "id": identity, "method": method, "params": list(params)}


async def test_forwarded_calls_return_the_peers_results_with_the_callers_request_ids() -> None:
    here, there = Guest(), Guest(host=host())
    calls = [
        call("a", "eth_getBalance", ADDRESS, "latest"),
        call(10**30, "eth_getBalance", ADDRESS),
        call(3, "eth_blockNumber"),
        call(4, "eth_getBlockByNumber", "0x5", True),
        call(5, "eth_getBalance", "0x12"),
        call(6, "no_method"),
        call(7, "eth_chainId"),
        call(8, "net_version"),
        call(9, "eth_getTransactionReceipt", "0x" + "77" * 32),
    ]
    told, hosted = await there.ask(*calls), await Guest().ask(*calls, path="/shard/0")
    assert [answer["id"] for answer in told] == [c["id"] for c in calls]
    same = [i for i, c in enumerate(calls) if c["method"] not in ("eth_chainId", "net_version")]
    assert [told[i] for i in same] == [hosted[i] for i in same]
    assert (told[6]["result"], told[7]["result"]) == (hex(735_701), "735701")
    refusal = (await here.ask(call(1, "eth_blockNumber")))[0]["error"]
    assert refusal == {
        "code": -32000,
        "message": "shard 1 is not hosted by this node or its peers: use a node that hosts it, or retry once one connects",
    }


async def test_calls_of_one_method_are_forwarded_in_bounded_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    guest = Guest(host=host())
    await guest.ask(*(call(i, "eth_getBalance", ADDRESS) for i in range(100)))
    together = len(guest.network.asked)
    monkeypatch.setattr(encoding, "CALLS_PER_REQUEST_MAX", 10)
    guest.network.asked.clear()
    answers = await guest.ask(*(call(i, "eth_getBalance", ADDRESS) for i in range(100)))
    assert [answer["id"] for answer in answers] == list(range(100))
    assert all("result" in answer for answer in answers)
    assert len(guest.network.asked) == 10
    assert together < 10


async def test_forwarding_fails_over_to_the_next_peer_and_then_prefers_it() -> None:
    guest = Guest(a=silent, b=elsewhere, c=host())
    assert "result" in (await guest.ask(call(1, "eth_blockNumber")))[0]
    assert guest.network.asked == ["a", "b", "c"]
    assert "result" in (await guest.ask(call(1, "eth_blockNumber")))[0]
    assert guest.network.asked == ["a", "b", "c", "c"]
    assert [labels["result"] for name, labels in guest.seen if name == "rpc_forwarded"] == ["timeout", "refused", "ok", "ok"]
    assert guest.blamed == []


async def test_already_known_error_counts_as_success_when_forwarding_is_retried_after_a_timeout() -> None:
    known = saying(error={"code": -32000, "message": "already known"})
    raw = SIGNED["dynamic fee"]
    sent = (await Guest(a=silent, b=known).ask(call(1, "eth_sendRawTransaction", "0x" + raw.hex())))[0]
    assert sent["result"] == "0x" + keccak256(raw).hex()
    again = (await Guest(b=known).ask(call(1, "eth_sendRawTransaction", "0x" + raw.hex())))[0]
    assert again["error"]["message"] == "already known"  # type: ignore[index]
    other = saying(error={"code": -32000, "message": "nonce too low"})
    assert "error" in (await Guest(a=silent, b=other).ask(call(1, "eth_sendRawTransaction", "0x" + raw.hex())))[0]


async def test_forwarding_prefers_peers_that_announce_the_shard_and_skips_those_without_it() -> None:
    guest = Guest(a=host(), b=host(), c=host())
    guest.fetcher.set_heights("a", {0: 5, 2: 5})
    guest.fetcher.set_heights("c", {0: 5, 1: 5, 2: 5})
    await guest.ask(call(1, "eth_blockNumber"))
    assert guest.network.asked == ["c"]
    guest.network.answers[PeerId("c")] = silent
    await guest.ask(call(1, "eth_blockNumber"))
    assert guest.network.asked == ["c", "c", "b"]


async def test_forwarding_tries_a_lagging_peer_last() -> None:
    guest = Guest(a=host(), b=host(), c=host())
    state = guest.core.beacon.final_state
    record = replace(state.shards[1], height=WALK_BLOCKS_MAX + 1)
    guest.core.beacon.tree.head.outcome = replace(state, shards=(state.shards[0], record))
    guest.fetcher.set_heights("a", {1: 0})
    guest.fetcher.set_heights("c", {1: 1})
    await guest.ask(call(1, "eth_blockNumber"))
    guest.network.answers = {PeerId("a"): host()}
    await guest.ask(call(1, "eth_blockNumber"))
    assert guest.network.asked == ["c", "a"]


@pytest.mark.parametrize(
    "body",
    [
        b"",
        b"null",
        b"{}",
        b"[]",
        b"[1]",
        b'{"jsonrpc":"2.0","id":0,"result":1}',
        b'[{"jsonrpc":"2.0","id":1,"result":1}]',
        b'[{"jsonrpc":"2.0","id":"0","result":1}]',
        b'[{"jsonrpc":"2.0","result":1}]',
        b'[{"jsonrpc":"2.0","id":0}]',
        b'[{"jsonrpc":"2.0","id":0,"result":1,"error":{"code":1,"message":"m"}}]',
        b'[{"jsonrpc":"1.0","id":0,"result":1}]',
        b'[{"jsonrpc":"2.0","id":0,"error":{"code":"x","message":"m"}}]',
        b'[{"jsonrpc":"2.0","id":0,"error":{"code":1}}]',
        b'[{"jsonrpc":"2.0","id":0,"error":{"code":1,"message":"m","data":{}}}]',
        b'[{"jsonrpc":"2.0","id":0,"result":}]',
        b'[{"jsonrpc":"2.0","id":0,"result":1},{"jsonrpc":"2.0","id":1,"result":1}]',
        b'[{"jsonrpc":"2.0","id":0,"result":1,"x":1}]',
        b'[{"jsonrpc":"2.0","id":0,"result":1}] x',
        b"\xff\xfe",
        b'[{"jsonrpc":"2.0","id":0,"result":' + b"[" * 5000 + b"]" * 5000 + b"}]",
        b'[{"jsonrpc":"2.0","id":0,"result":' + b"[" * 200_000,
        b'[{"jsonrpc":"2.0","id":0,"result":"\xff"}]',
        b'[{"jsonrpc":"2.0","id":0,"result":{"\xc3":1}}]',
        b'[{"jsonrpc":"2.0","id":0,"error":{"code":2147483648,"message":"m"}}]',
    ],
    ids=lambda body: body[:60].decode("latin1"),
)
async def test_malformed_forwarded_response_penalizes_the_peer_and_is_retried_elsewhere(body: bytes) -> None:
    """Each body would be the response to one call. The forwarded request has three, because it also reads the peer's height."""
    with pytest.raises(InvalidEncoding):
        await decode_responses(body, 1)
    guest = Guest(a=verbatim(body), b=host())
    assert (await guest.ask(call(1, "eth_blockNumber")))[0]["result"] == "0xa"
    assert guest.blamed in ([("a", EncodingReason.MALFORMED)], [("a", EncodingReason.TOO_LARGE)])


async def test_undecodable_forwarded_response_penalizes_the_peer() -> None:
    async def garbage(payload: bytes) -> bytes:
        return b"\xff" * 9

    guest = Guest(a=garbage)
    message = (await guest.ask(call(1, "eth_blockNumber")))[0]["error"]["message"]  # type: ignore[index]
    assert message == "shard 1 is not hosted by this node, and no peer that hosts it has responded: try again"
    assert [peer for peer, _ in guest.blamed] == ["a"]


async def test_forwarded_response_may_be_nested_as_deeply_as_a_call_trace() -> None:
    deep = b'[{"jsonrpc":"2.0","id":0,"result":' + b"[" * 1500 + b'"]]]"' + b"]" * 1500 + b"}]"
    assert len(await decode_responses(deep, 1)) == 1
    wide = b'[{"jsonrpc":"2.0","id":0,"result":[' + b",".join([b"[]"] * 10_000) + b"]}]"
    assert len(await decode_responses(wide, 1)) == 1
    with pytest.raises(InvalidEncoding):
        await decode_responses(b'[{"jsonrpc":"2.0","id":0,"result":' + b"[" * 3000 + b"]" * 3000 + b"}]", 1)


async def test_peer_is_not_penalized_for_returning_an_error_to_a_forwarded_request() -> None:
    guest = Guest(a=host(), b=host(), c=host())
    deepest: object = [[]] * BRACKETS_UNCHECKED_MAX
    for _ in range(NESTING_MAX - 4):
        deepest = [deepest]
    answer = (await guest.client.post(call(7, "eth_call", deepest), path="/shard/1")).json
    assert answer == {
        "jsonrpc": "2.0",
        "id": 7,
        "error": {"code": -32700, "message": "parse error: arrays and objects nest deeper than 16 levels"},
    }
    assert guest.blamed == []
    refused = await decode_responses(b'{"jsonrpc":"2.0","id":null,"error":{"code":-32700,"message":"no"}}', 2)
    assert [(error.code, error.message) for error in refused if isinstance(error, RpcError)] == [(-32700, "no")] * 2


@pytest.mark.parametrize("extra", [{}, {"innerOutOfGas": True}, {"advice": "send less"}])
async def test_forwarded_error_is_returned_unchanged(extra: dict[str, object]) -> None:
    error = {"code": 3, "message": "execution reverted: no", "data": "0x08", **extra}
    guest = Guest(a=saying(error=error))
    assert (await guest.ask(call("x", "eth_call", {}, "latest")))[0] == {"jsonrpc": "2.0", "id": "x", "error": error}


async def test_unknown_error_codes_from_peers_are_returned_but_share_one_metric_label() -> None:
    error = {"code": 0, "message": "m" * 5000}

    async def inventive(payload: bytes) -> bytes:
        error["code"] += 1  # type: ignore[operator]
        return await saying(error=error)(payload)

    guest = Guest(a=inventive)
    told = [(await guest.ask(call(1, "eth_blockNumber")))[0]["error"] for _ in range(5)]
    assert told == [{"code": code, "message": "m" * encoding.MESSAGE_CHARACTERS_MAX} for code in range(1, 6)]
    assert {outcome for _, outcome in guest.client.observer.requests} == {"peer_error", "3", "4"}


@pytest.mark.parametrize("method", ["eth_call", "eth_getLogs"])
async def test_timed_out_expensive_call_is_not_retried_on_another_peer(method: str) -> None:
    guest = Guest(a=silent, b=host())
    answer = (await guest.ask(call(1, method, {"to": ADDRESS})))[0]
    assert answer["error"] == {"code": -32002, "message": "the peer for shard 1 did not respond within 10 s"}
    assert guest.network.asked == ["a"]


async def test_peer_cuts_a_slow_forwarded_batch_short_to_respond_before_the_timeout(autojump_clock: trio.testing.MockClock) -> None:
    node = FakeNode()
    outcome = node.shards[1].outcome

    async def slow(request: object) -> object:
        await trio.sleep(3)
        return outcome

    node.shards[1].answers[Call] = slow
    guest = Guest(a=host(node))
    began = trio.current_time()
    answers = await guest.ask(*(call(i, "eth_call", {"to": ADDRESS}) for i in range(5)))
    assert [answer.get("error", {}).get("code") for answer in answers] == [None, None, -32002, -32002, -32002]  # type: ignore[attr-defined]
    assert trio.current_time() - began < RESPONSE_TIMEOUT_SECONDS


@pytest.mark.parametrize("path", ["/shard/0", "/shard/1"], ids=["local", "forwarded"])
@pytest.mark.parametrize("others", [(), (call("between", "eth_blockNumber"),)], ids=["one request", "a request for each call"])
async def test_batch_is_not_cut_short_by_rebuilds_of_old_states(autojump_clock: trio.testing.MockClock, path: str, others: tuple) -> None:
    node = FakeNode()
    started = []

    async def rebuilding(request: object) -> object:
        started.append(trio.current_time())
        await trio.sleep(1)
        count_rebuild_since(started[-1])
        return node.shards[1].outcome

    guest = Guest(a=in_own_task(host(node)), b=in_own_task(host(node)))
    node.shards[1].answers[Call] = rebuilding
    guest.client.node.shards[0].answers[Call] = rebuilding
    calls = [each for i in range(30) for each in (call(i, "eth_call", {"to": ADDRESS}), *others)]
    assert [answer.get("error") for answer in await guest.ask(*calls, path=path)] == [None] * len(calls)
    assert len(started) == 30


def in_own_task(answer: Answer) -> Answer:
    """Keep a peer's context variables from the node that asks it."""

    async def separately(payload: bytes) -> bytes:
        responses = []

        async def respond() -> None:
            responses.append(await answer(payload))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(respond)
        return responses[0]

    return separately


async def test_batch_forwarding_stops_at_the_batch_deadline(
    monkeypatch: pytest.MonkeyPatch, autojump_clock: trio.testing.MockClock
) -> None:
    async def slow(payload: bytes) -> bytes:
        await trio.sleep(6)
        return await answer(payload)

    answer = host()
    guest = Guest(a=slow)
    monkeypatch.setattr(encoding, "CALLS_PER_REQUEST_MAX", 2)
    answers = await guest.ask(*(call(i, "eth_blockNumber") for i in range(6)))
    assert [answer.get("error", {}).get("code") for answer in answers] == [None] * 4 + [-32002] * 2  # type: ignore[attr-defined]
    assert len(guest.network.asked) == 2
    assert ("limit_hits", {"limit": "batch_seconds_max"}) in guest.seen


async def test_call_too_large_to_forward_is_refused() -> None:
    guest = Guest(host=host())
    answer = (await guest.ask(call(1, "eth_sendRawTransaction", "0x" + "00" * (RPC_BODY_BYTES_MAX // 2))))[0]
    assert "too large to forward" in answer["error"]["message"]  # type: ignore[index]
    assert guest.network.asked == []


async def test_concurrent_forwarded_calls_are_limited_and_limit_hits_counted(
    monkeypatch: pytest.MonkeyPatch, autojump_clock: trio.testing.MockClock
) -> None:
    async def slow(payload: bytes) -> bytes:
        await trio.sleep(4)
        return await answer(payload)

    answer = host()
    guest = Guest(a=slow)
    monkeypatch.setattr(line, "FORWARDED_PER_PEER_MAX", 2)
    codes: list[object] = []

    async def ask() -> None:
        told = (await guest.ask(call(1, "eth_call", {"to": ADDRESS})))[0]
        codes.append(told.get("error", {}).get("code"))  # type: ignore[attr-defined]

    async with trio.open_nursery() as nursery:
        for _ in range(7):
            nursery.start_soon(ask)
    assert sorted(codes, key=str) == [-32005, *[None] * 6], "requests wait for room, but only for ten seconds"
    assert ("limit_hits", {"limit": "rpc_forwarded_per_peer_max"}) in guest.seen
    monkeypatch.setattr(forwarder, "FORWARDED_MAX", 0)
    with pytest.raises(PeerBusy, match="busy"):
        await guest.forwarder.call(1, "eth_blockNumber", [[]])


async def test_peer_refuses_forwarded_calls_for_unhosted_shards_and_over_its_concurrency_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    seen: list[dict[str, str]] = []
    node = FakeNode()
    node.shards[1] = None
    serving = PeerRpc(RpcRouter(node, version="t", allowed_hosts=[], observe=Observer()), lambda n, labels, v: seen.append(dict(labels)))
    body = b'[{"jsonrpc":"2.0","id":0,"method":"eth_blockNumber"}]'
    assert await serving.answer("peer", 1, body) == b""
    assert await serving.answer("peer", 3, body) == b""
    assert await serving.answer("peer", 77, body) == b""
    assert RpcAnswer.decode(await serving.answer("peer", 0, body)).body == b'[{"jsonrpc":"2.0","id":0,"result":"0xa"}]'
    monkeypatch.setattr(server, "SERVED_PER_PEER_MAX", 0)
    assert b'"code":-32005' in await serving.answer("peer", 0, body)
    monkeypatch.setattr(server, "SERVED_PER_PEER_MAX", 1)
    monkeypatch.setattr(server, "SERVED_MAX", 0)
    assert b'"code":-32005' in await serving.answer("peer", 0, body + encoding.WAITS_SUFFIX)
    assert seen == [{"limit": "rpc_served_per_peer_max"}, {"limit": "rpc_served_max"}]


async def test_peers_cannot_call_methods_outside_the_peer_allowlist() -> None:
    node = FakeNode()
    serving = PeerRpc(RpcRouter(node, version="t", allowed_hosts=[], observe=Observer()), lambda name, labels, value: None)
    for name in ("dev_faucet", "eth_subscribe", "eth_newFilter", "shard_getBalances", "shard_subscribe", "net_version"):
        body = json.dumps([call(0, name)]).encode()
        (answer,) = json.loads(RpcAnswer.decode(await serving.answer("peer", 0, body)).body)
        assert answer["error"]["code"] == -32601, name
    assert {"eth_getBalance", "eth_sendRawTransaction", "shard_getAccountsPage", "shard_getCrossShardTransaction"} <= set(PEER_METHODS)
    assert [name for name in PEER_METHODS if name.startswith(("dev_", "web3_", "net_", "beacon_"))] == ["beacon_getDelegations"]


def test_every_shard_method_can_be_forwarded_unless_it_is_marked_local_only() -> None:
    passed = {name for name, method in with_forwarding(SHARD).items() if method is not SHARD[name]}
    assert passed == set(SHARD) - LOCAL_ONLY
    assert passed <= set(PEER_METHODS)
    assert {"eth_subscribe", "eth_getFilterChanges", "eth_chainId"} <= LOCAL_ONLY
    assert "shard_getAccountsPage" in passed
    assert set(EVERYWHERE) - passed == set(EVERYWHERE) - {"shard_getAccountsPage"}


async def test_balance_query_includes_shards_hosted_by_peers() -> None:
    guest = Guest(host=host())
    told = (await guest.ask(call(1, "shard_getBalances", ADDRESS), path="/shard/0"))[0]["result"]
    whole = (await Client().post(call(1, "shard_getBalances", ADDRESS), path="/shard/0")).json["result"]
    assert told == whole
    alone = (await Guest().ask(call(1, "shard_getBalances", ADDRESS), path="/beacon"))[0]["result"]
    assert alone["shards"][1]["balance"] is None  # type: ignore[index]


async def test_filter_on_a_remote_shard_is_kept_on_the_local_node() -> None:
    guest = Guest(a=silent, b=host())
    (made,) = await guest.ask(call(1, "eth_newBlockFilter"))
    assert (await guest.ask(call(1, "eth_getFilterChanges", made["result"])))[0]["result"] == []
    assert guest.network.asked == ["a", "b", "b"]
    (refusal,) = await Guest().ask(call(1, "eth_newBlockFilter"))
    assert refusal["error"]["message"].startswith("shard 1 is not hosted by this node or its peers")  # type: ignore[index]


async def test_fee_queries_do_not_wait_for_forwarded_slow_calls(autojump_clock: trio.testing.MockClock) -> None:
    async def slow_for_calls(payload: bytes) -> bytes:
        await trio.sleep(5 if b"eth_call" in decode_request(payload).body else 0)  # type: ignore[union-attr]
        return await saying(result="0x1")(payload)

    guest = Guest(a=slow_for_calls)
    async with trio.open_nursery() as nursery:
        for _ in range(10):
            nursery.start_soon(guest.forwarder.call, 1, "eth_call", [[{}]])
        await trio.sleep(1)
        with trio.fail_after(1):
            for name in ("eth_gasPrice", "eth_feeHistory", "eth_sendRawTransaction"):
                await guest.forwarder.call(1, name, [["0x"]])
