"""Subscriptions and filters continue unchanged while a node starts and stops hosting a shard."""

import msgspec
import pytest
import trio.testing

from node.backend.values import BlockRef, HeadMoved
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Block, Header, Outline
from node.peers.forwarding.encoding import decode_responses
from node.rpc.errors import BUSY, PeerBusy, RpcError, Unhosted
from node.rpc.limits import REMOTE_STATUSES_MAX
from node.rpc.remote_shards import ASK, POOLED, request_remote
from node.rpc.subscriptions import pooled, stream
from node.rpc.transport.app import RpcRouter
from primitives.errors import ExecutorLost, InvalidQuery, QueryReason
from primitives.hashing import keccak256
from tests.node.rpc.fake import ALICE, DYNAMIC, Client, Observer, sign
from tests.node.rpc.fake import POOLED as TRANSACTION
from tests.node.rpc.subscriptions.support import Node, make_node, replace_view, running
from tests.node.rpc.subscriptions.test_subscriptions import delivery, log, outgoing

NOBODY = "shard 0 is not hosted by this node or its peers"


class Mover(Node):
    """A node that permanently hosts only shard 1."""

    kept = frozenset({1})
    seats = frozenset()
    """Other shards that it serves because it has a seat on them."""

    def serves(self, shard) -> bool:
        return self.shards[shard] is not None and shard in self.kept | self.seats

    def always_hosts(self, shard) -> bool:
        return shard in self.kept

    def hear(self, event: HeadMoved) -> None:
        """Announce a gossiped head of shard 0."""
        self.feed.tell(HeadMoved(event.chain, event.number, event.hash, b""))


class Peers:
    """Other nodes. The first that hosts a shard responds for it."""

    def __init__(self, *nodes: Node) -> None:
        self.apps = [RpcRouter(node, version="peer", allowed_hosts=[], observe=Observer()) for node in nodes]

    async def call(self, shard, name, calls, *, is_pruned_here=False):
        body = msgspec.json.encode([{"jsonrpc": "2.0", "id": i, "method": name, "params": call} for i, call in enumerate(calls)])
        for app in self.apps:
            answer = await app.handle_peer_request(shard, body)
            if answer is not None:
                return await decode_responses(answer, len(calls))
        raise Unhosted(NOBODY)


@pytest.fixture
def peer() -> Node:
    return make_node()


@pytest.fixture
def mover() -> Mover:
    node = Mover()
    node.shards = [None, make_node().shards[1]]
    node.links[0] = BlockRef(10, b"\x0d" * 32)
    return node


@pytest.fixture(autouse=True)
def _quick(monkeypatch):
    monkeypatch.setattr(stream, "LIVE_READ_PAUSE_SECONDS", 0.01)
    monkeypatch.setattr(stream, "POOLED_PAUSE_SECONDS", 0.01)
    monkeypatch.setattr(pooled, "POOLED_PAUSE_SECONDS", 0)


async def numbers(socket, count: int) -> list[int]:
    """Return the block numbers of the next `count` head or log notifications."""
    found = [(await socket.notification())[1] for _ in range(count)]
    return [int(result.get("number", result.get("blockNumber")), 16) for result in found]


async def test_subscribers_get_each_block_and_log_exactly_once_across_shard_hosting_changes(peer, mover):
    peers = Peers(peer)
    async with running(mover, peers) as it:
        heads, logs = await it.socket(), await it.socket()
        await heads.subscribe("eth_subscribe", "newHeads")
        await logs.subscribe("eth_subscribe", "logs", {})
        for _ in range(2):
            mover.hear(peer.block(logs=(log(),)))
        assert await numbers(heads, 2) == await numbers(logs, 2) == [11, 12]
        # The node starts hosting the shard at genesis, and is later briefly ahead of the peer.
        mover.shards[0] = make_node().shards[0]
        mover.hear(HeadMoved(0, 3, b"\3" * 32, b""))
        event = peer.block(logs=(log(),), told=False)
        mover.hear(event)
        mover.hear(event)
        assert await numbers(heads, 1) == await numbers(logs, 1) == [13]
        # The peer stops hosting the shard and no other hosts it, so the node serves it itself.
        mover.shards[0], peers.apps = peer.shards[0], []
        for _ in range(2):
            mover.hear(peer.block(logs=(log(),), told=False))
        assert await numbers(heads, 2) == await numbers(logs, 2) == [14, 15]
        # The node stops hosting the shard, and another peer has started.
        other = make_node()
        other.shards[0], mover.shards[0] = peer.shards[0], None
        peers.apps = Peers(other).apps
        mover.hear(peer.block(logs=(log(),), told=False))
        assert await numbers(heads, 1) == await numbers(logs, 1) == [16]
        assert not heads.messages
        assert not logs.messages


async def test_block_and_log_notifications_are_delayed_until_a_peer_can_serve_the_block(peer, mover, monkeypatch):
    monkeypatch.setattr(stream, "LIVE_READ_ATTEMPTS_MAX", 2)
    async with running(mover, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newHeads")
        await socket.subscribe("eth_subscribe", "logs", {})
        ahead = make_node()
        mover.hear(ahead.block())
        await trio.testing.wait_all_tasks_blocked(0.1)
        assert it.observer.limits == ["live_read_attempts_max"]
        peer.block(logs=(log(),))
        mover.hear(peer.block())
        assert await numbers(socket, 3) == [11, 11, 12]


@pytest.mark.parametrize("topic", [("eth_subscribe", "newHeads"), ("eth_subscribe", "logs"), ("shard_subscribe", "receipts")])
async def test_subscriber_is_disconnected_at_a_block_that_every_node_has_pruned(peer, mover, monkeypatch, topic):
    answer = peer.shards[0]._answer

    def without_block_11(request):
        if getattr(request, "selector", None) == 11:
            raise InvalidQuery(QueryReason.HISTORY_BEGINS, "the history of shard 0 begins at block 12 here")
        return answer(request)

    monkeypatch.setattr(peer.shards[0], "_answer", without_block_11)
    async with running(mover, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe(*topic)
        peer.block()
        mover.hear(peer.block())
        await socket.more()
        assert (socket.code, socket.messages) == (1013, [])
        assert set(it.observer.limits) == {"heads_behind_max"}


async def test_log_request_fails_on_a_peer_that_lacks_the_block(peer, mover):
    late = make_node()
    peers = Peers(peer)
    event = peer.block(logs=(log(),))
    with pytest.raises(RpcError, match="does not have the block yet"):
        await request_remote(Peers(late), 0, stream.BlockLogs(event.hash))
    (found,) = await request_remote(peers, 0, stream.BlockLogs(event.hash))
    assert found.block_number == 11


async def test_committee_member_notifies_subscribers_of_a_block_only_after_importing_it(peer, mover):
    own = make_node()
    mover.shards[0] = own.shards[0]
    async with running(mover, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newHeads")
        mover.seats = frozenset({0})
        mover.hear(peer.block())
        await trio.testing.wait_all_tasks_blocked(0.005)
        assert not socket.messages, "the block is not here yet"
        assert await client_of(mover, Peers(peer)).result("eth_blockNumber") == "0xa"
        own.block(told=False)
        assert await numbers(socket, 1) == [11]
        mover.seats = frozenset()
        mover.hear(peer.block())
        assert await numbers(socket, 1) == [12]
        assert await client_of(mover, Peers(peer)).result("eth_blockNumber") == "0xc"


async def test_hosting_change_does_not_repeat_or_skip_pending_transaction_notifications(peer, mover):
    first, second, third, fourth = (sign(nonce=n, **DYNAMIC) for n in range(10, 14))
    peer.pool(first)
    peers = Peers(peer)
    async with running(mover, peers) as it:
        socket, whole = await it.socket(), await it.socket()
        await socket.subscribe("eth_subscribe", "newPendingTransactions")
        await whole.subscribe("eth_subscribe", "newPendingTransactions", True)
        told = peer.pool(second)
        assert (await socket.notification())[1] == "0x" + told.hex()
        result = (await whole.notification())[1]
        assert (result["hash"], result["nonce"], result["from"]) == ("0x" + told.hex(), "0xb", "0x" + ALICE.hex())
        # The node starts hosting the shard. Its pool and the peer's get the same transaction.
        mover.shards[0] = make_node().shards[0]
        told = mover.pool(third)
        peer.pool(third)
        assert (await socket.notification())[1] == "0x" + told.hex()
        # another peer, which has all of them
        other = make_node()
        peers.apps = Peers(other).apps
        for raw in (second, third, fourth):
            told = other.pool(raw)
        assert (await socket.notification())[1] == "0x" + told.hex()
        assert not socket.messages


async def test_receipt_subscription_covers_shards_hosted_by_peers(peer, mover):
    async with running(mover, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe("shard_subscribe", "receipts", {})
        mover.hear(peer.block(sent=(outgoing(),), transactions=(delivery(),)))
        told = [(await socket.notification())[1] for _ in range(2)]
        assert [(result["event"], result["block"]["number"]) for result in told] == [("sent", "0xb"), ("delivered", "0xb")]
        assert told[1]["status"] == "0x1"
        mover.crosslink(0, 11)
        assert (await socket.notification())[1]["event"] == "crosslinked"


async def test_deliveries_wait_for_a_busy_peer_without_a_gap_and_without_delaying_heads(peer, mover):
    class Limited(Peers):
        is_busy = True
        requests = 0

        async def call(self, shard, name, calls, *, is_pruned_here=False):
            if calls[0][0] == "Receipt":
                if self.is_busy:
                    raise PeerBusy(RpcError(BUSY, "busy: try again"))
                self.requests += 1
            return await super().call(shard, name, calls)

    peers = Limited(peer)
    deliveries = [replace_view(delivery(), hash=number.to_bytes(32)) for number in range(REMOTE_STATUSES_MAX + 1)]
    async with running(mover, peers) as it:
        receipts, heads = await it.socket(), await it.socket()
        await receipts.subscribe("shard_subscribe", "receipts", {})
        await heads.subscribe("eth_subscribe", "newHeads")
        mover.hear(peer.block(transactions=deliveries))
        mover.hear(peer.block())
        assert await numbers(heads, 2) == [11, 12]
        peers.is_busy = False
        mover.hear(peer.block())
        assert [(await receipts.notification())[1]["id"] for _ in deliveries] == ["0x" + each.hash.hex() for each in deliveries]
        assert peers.requests == 2


async def test_node_serves_its_own_shard_through_peers_while_state_sync_runs(peer, mover):
    mover.kept = frozenset({0, 1})
    async with running(mover, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newHeads")
        await socket.subscribe("eth_subscribe", "newPendingTransactions")
        mover.hear(peer.block())
        assert await numbers(socket, 1) == [11]
        told = peer.pool(TRANSACTION)
        assert (await socket.notification())[1] == "0x" + told.hex()
        assert (await socket.call("eth_blockNumber"))["result"] == "0xb"
        mover.shards[0] = peer.shards[0]
        event = peer.block(told=False)
        mover.feed.tell(event)
        assert await numbers(socket, 1) == [12]
        assert not socket.messages


@pytest.mark.parametrize("count", [1, 3])
async def test_transaction_sent_while_the_node_stops_hosting_the_shard_is_forwarded_to_a_peer(peer, mover, count):
    mover.kept, mover.shards[0] = frozenset({0, 1}), make_node().shards[0]

    async def given_up(raw) -> bytes:
        mover.shards[0] = None
        raise ExecutorLost("this node has given shard 0 up")

    mover.shards[0].submit = given_up
    client = client_of(mover, Peers(peer))
    raws = [sign(nonce=n, **DYNAMIC) for n in range(count)]
    calls = [{"jsonrpc": "2.0", "id": i, "method": "eth_sendRawTransaction", "params": ["0x" + raw.hex()]} for i, raw in enumerate(raws)]
    told = (await client.post(calls)).json
    assert [answer["result"] for answer in told] == ["0x" + keccak256(raw).hex() for raw in raws]
    assert peer.shards[0].submitted == raws


async def test_forwarded_call_fails_if_the_peer_stops_hosting_the_shard_during_the_call(peer):
    async def given_up(request):
        peer.shards[0] = None
        return None

    peer.shards[0].answers[Outline] = given_up
    with pytest.raises(Unhosted):
        await Peers(peer).call(0, "eth_getBlockByNumber", [["latest"]])


async def test_syncing_subscription_works_for_an_unhosted_shard(peer, mover):
    async with running(mover, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "syncing")
        mover.ready = False
        mover.crosslink(0, 12)
        assert (await socket.notification())[1] == {"syncing": True, "status": {"currentBlock": "0xc", "highestBlock": "0xc"}}


def client_of(node: Node, peers: Peers) -> Client:
    client = Client(node=node)
    client.app = RpcRouter(node, version="t", allowed_hosts=[], observe=client.observer, remote=peers)
    return client


async def test_filters_keep_working_when_the_node_starts_or_stops_hosting_the_shard(peer, mover):
    async def of_range(request):
        return tuple(msgspec.structs.replace(log(), block_number=n) for n in range(request.wanted.first, request.wanted.last + 1))

    async def heights(method: str) -> list[int]:
        return [int(found["blockNumber"], 16) for found in await client.result(method, logs)]

    peers = Peers(peer)
    client = client_of(mover, peers)
    peer.shards[0].answers[Logs] = of_range
    peer.block()
    blocks, logs = await client.result("eth_newBlockFilter"), await client.result("eth_newFilter", {"fromBlock": "0xa", "toBlock": "0xd"})
    waiting = await client.result("eth_newPendingTransactionFilter")
    assert await client.result("eth_getFilterChanges", blocks) == []
    hashes = ["0x" + peer.block().hash.hex() for _ in range(2)]
    assert await client.result("eth_getFilterChanges", blocks) == hashes
    assert await heights("eth_getFilterChanges") == [12, 13]
    assert await heights("eth_getFilterChanges") == []
    assert await heights("eth_getFilterLogs") == [10, 11, 12, 13]
    told = peer.pool(TRANSACTION)
    assert await client.result("eth_getFilterChanges", waiting) == ["0x" + told.hex()]
    mover.shards[0], peers.apps = peer.shards[0], []
    hashes = ["0x" + peer.block().hash.hex()]
    assert await client.result("eth_getFilterChanges", blocks) == hashes
    mover.shards[0] = None
    assert (await client.error("eth_getFilterChanges", blocks)) == (-32000, NOBODY)
    peers.apps = Peers(peer).apps
    assert await client.result("eth_getFilterChanges", blocks) == []
    assert await client.result("eth_uninstallFilter", blocks) is True


async def test_filters_and_subscriptions_fail_when_no_node_hosts_the_shard(mover):
    client = client_of(mover, Peers())
    for method in ("eth_newBlockFilter", "eth_newPendingTransactionFilter"):
        assert await client.error(method) == (-32000, NOBODY)
    async with running(mover, Peers()) as it:
        socket = await it.socket()
        for topic in ("newHeads", "logs", "newPendingTransactions", "syncing"):
            assert (await socket.call("eth_subscribe", topic))["error"] == {"code": -32000, "message": NOBODY}


@pytest.mark.parametrize(
    ("name", "arguments"),
    [
        (ASK, ["Execute", ""]),
        (ASK, [1, ""]),
        (ASK, ["Header", "?"]),
        (ASK, ["Header", msgspec.msgpack.encode([])]),
        (ASK, ["Header", msgspec.msgpack.encode(["nowhere"])]),
        (ASK, ["Header", msgspec.msgpack.encode([-1])]),
        (ASK, ["Header", msgspec.msgpack.encode([[1]])]),
        (ASK, ["Block", msgspec.msgpack.encode([b"short"])]),
        (ASK, ["Logs", msgspec.msgpack.encode([{"first": {}}])]),
        (POOLED, [-1]),
        (POOLED, ["1"]),
    ],
)
async def test_internal_methods_for_peers_reject_invalid_arguments(peer, name, arguments):
    (error,) = await Peers(peer).call(0, name, [arguments])
    assert error.code == -32602
    assert error.message.startswith("invalid argument")
    assert not peer.shards[0].asked


async def test_internal_methods_for_peers_are_not_available_to_clients(peer):
    client = Client(node=peer)
    assert (await client.error(ASK, "Header", ""))[0] == -32601
    (answer,) = await Peers(peer).call(0, POOLED, [[5]])
    assert bytes(answer) == b'"kA=="'


async def test_malformed_peer_response_raises_an_rpc_error():
    class Liar:
        async def call(self, shard, name, calls, *, is_pruned_here=False):
            return [msgspec.Raw(b'"kQ=="')] * len(calls)

    for question in (Header(3), Block(3)):
        with pytest.raises(RpcError, match="sent an invalid response"):
            await request_remote(Liar(), 0, question)


async def test_block_filter_repeats_no_block_after_polling_a_peer_that_is_behind(mover, peer):
    peers = Peers(peer)
    client = client_of(mover, peers)
    blocks = await client.result("eth_newBlockFilter")
    hashes = ["0x" + peer.block().hash.hex() for _ in range(2)]
    assert await client.result("eth_getFilterChanges", blocks) == hashes
    for node in (make_node(), peer):
        peers.apps = Peers(node).apps
        assert await client.result("eth_getFilterChanges", blocks) == []
