"""A pending transaction is reported once, although the polls of peers overlap and the local pool may get it too."""

import pytest
import trio

from node.rpc.limits import POOLED_PAUSE_SECONDS
from node.rpc.subscriptions import pooled
from tests.node.rpc.fake import DYNAMIC, sign
from tests.node.rpc.subscriptions.support import make_node, running
from tests.node.rpc.subscriptions.test_elsewhere import Mover, Peers, client_of

FIRST = sign(nonce=10, **DYNAMIC)
SECOND = sign(nonce=11, **DYNAMIC)


@pytest.fixture(params=[{1}, {0, 1}], ids=["unhosted", "kept"])
def node(request):
    """A node that serves shard 0 through its peers."""
    node = Mover()
    node.kept = frozenset(request.param)
    node.shards = [None, make_node().shards[1]]
    return node


async def pending_filter(node, peer):
    """Create a pending transaction filter. Return a function that polls it once the node may poll its peer again."""
    client = client_of(node, Peers(peer))
    filter_id = await client.result("eth_newPendingTransactionFilter")

    async def poll():
        await trio.sleep(POOLED_PAUSE_SECONDS)
        return [bytes.fromhex(found[2:]) for found in await client.result("eth_getFilterChanges", filter_id)]

    return poll


def start_serving(node):
    node.shards[0] = make_node().shards[0]
    node.seats = frozenset({0})


@pytest.mark.network
@pytest.mark.parametrize("is_whole", [False, True])
async def test_subscription_reports_a_transaction_of_a_peer_once(node, is_whole):
    peer = make_node()
    async with running(node, Peers(peer)) as it:
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newPendingTransactions", is_whole)
        for raw in (FIRST, SECOND):
            expected = peer.pool(raw)
            _, result = await socket.notification()
            assert (result["hash"] if is_whole else result) == "0x" + expected.hex()


async def test_filter_reports_a_transaction_of_a_peer_once(node, autojump_clock):
    peer = make_node()
    poll = await pending_filter(node, peer)
    first = peer.pool(FIRST)
    assert await poll() == [first]
    assert await poll() == []


async def test_transaction_of_a_peer_is_not_reported_again_when_it_enters_the_local_pool(node, autojump_clock):
    peer = make_node()
    poll = await pending_filter(node, peer)
    first = peer.pool(FIRST)
    assert await poll() == [first]
    start_serving(node)
    node.pool(FIRST)
    assert await poll() == []


@pytest.mark.parametrize("node", [{0, 1}], indirect=True, ids=["kept"])
async def test_transaction_that_enters_the_pool_of_a_kept_shard_twice_is_reported_twice(node, autojump_clock):
    start_serving(node)
    poll = await pending_filter(node, make_node())
    hashes = [node.pool(FIRST), node.pool(FIRST)]
    assert await poll() == hashes


@pytest.mark.parametrize("node", [{0, 1}], indirect=True, ids=["kept"])
async def test_transaction_stays_known_until_its_last_entry_is_evicted(node, autojump_clock, monkeypatch):
    monkeypatch.setattr(pooled, "POOLED_QUEUED_MAX", 2)
    peer = make_node()
    start_serving(node)
    poll = await pending_filter(node, peer)
    for raw in (FIRST, FIRST, SECOND):
        hash = node.pool(raw)
        assert await poll() == [hash]
    node.shards[0] = None
    peer.pool(FIRST)
    assert await poll() == []


@pytest.fixture
def two_per_response(monkeypatch):
    """Cut a peer's responses after two transactions."""
    monkeypatch.setattr(pooled, "POOLED_ANSWER_BYTES_MAX", len(FIRST) * 5 // 2)
    monkeypatch.setattr(pooled, "TRANSACTION_BYTES_MAX", len(FIRST))


def fill(peer, nonces):
    return [peer.pool(sign(nonce=nonce, **DYNAMIC)) for nonce in nonces]


async def test_filter_fails_once_if_a_cut_response_leaves_a_gap(node, autojump_clock, two_per_response):
    peer = make_node()
    client = client_of(node, Peers(peer))
    filter_id = await client.result("eth_newPendingTransactionFilter")
    fill(peer, range(10, 13))
    await trio.sleep(POOLED_PAUSE_SECONDS)
    assert "skips transactions" in (await client.error("eth_getFilterChanges", filter_id))[1]
    (newest,) = fill(peer, [13])
    await trio.sleep(POOLED_PAUSE_SECONDS)
    assert await client.result("eth_getFilterChanges", filter_id) == ["0x" + newest.hex()]


@pytest.mark.network
async def test_subscriber_is_disconnected_only_for_a_gap_after_its_subscription(node, two_per_response):
    peer = make_node()
    async with running(node, Peers(peer)) as it:
        fill(peer, range(10, 13))
        socket = await it.socket()
        await socket.subscribe("eth_subscribe", "newPendingTransactions")
        (newest,) = fill(peer, [13])
        assert (await socket.notification())[1] == "0x" + newest.hex()
        fill(peer, range(14, 17))
        await socket.more()
        assert (socket.code, socket.messages) == (1013, [])
