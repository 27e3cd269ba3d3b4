"""The driver's downloads keep their progress on a slow link, and do not wait for a peer that drips bytes."""

from types import SimpleNamespace

import pytest
import trio

from node.driver.outgoing_sync import OutgoingSync
from node.driver.peer_client import PeerClient
from node.driver.state_sync import StateSync
from node.executors.requests import work
from p2p.messages import Ancestry, AncestryOf, StateNodes, TransactionBatch, decode_request
from p2p.transfers import TRANSFER_SECONDS_MAX as DRIP
from primitives.hashing import keccak256
from primitives.receipts import Bundle, Summary
from shard.sync.nodes import join
from tests.node.core.receipts.test_backlog import Destination, forge
from tests.node.support import first_head, make_genesis

NODES = StateNodes(join([b"code"]))


def ignore(*arguments):
    pass


class Hosts:
    """Peers, of which the first is asked first. Each maps a request to (seconds, response)."""

    def __init__(self, **peers):
        self.peers = peers
        self.asked = []
        self.running = 0
        self.client = PeerClient(lambda shard: [*list(peers)[-1:], *list(peers)[:-1]], self._request, ignore, ignore)

    async def _request(self, peer, payload, timeout_seconds):
        self.asked.append((peer, trio.current_time()))
        seconds, response = self.peers[peer](decode_request(payload))
        self.running += 1
        try:
            await trio.sleep(seconds)
        finally:
            self.running -= 1
        return b"" if response is None else response.encode()

    async def state(self):
        return (await self.client.state_of(0, ((2, keccak256(b"code")),)))[0]

    async def pool(self):
        admitted = []
        await StateSync(SimpleNamespace(shards={0: None}), self.client, ignore, ignore, admitted.append).fetch_pool(0)
        return [raw for batch in admitted for raw in batch.transactions]

    async def receipts(self, node):
        stored = []

        async def executor(request):
            if isinstance(request, work.KeepOutgoing):
                stored[:0] = Bundle.decode(request.page).receipts

        sent = node.sent[1][0]
        await OutgoingSync(node.core, self.client, ignore, ignore).fetch(1, SimpleNamespace(request=executor), [node.totals(len(sent))[1]])
        assert tuple(stored) == sent


def after(seconds, response=NODES):
    return lambda request: (seconds, response)


async def test_dripping_peer_is_overtaken_cancelled_and_then_avoided(autojump_clock):
    hosts = Hosts(drips=after(DRIP), honest=after(1))
    assert [await hosts.state() for _ in range(3)] == ["honest"] * 3
    assert hosts.asked == [("drips", 0), ("honest", 6.5), ("honest", 7.5), ("honest", 8.5)]
    assert hosts.running == 0


async def test_wait_doubles_and_the_first_transfer_goes_on(autojump_clock):
    hosts = Hosts(**dict.fromkeys("abcde", after(60)))
    assert await hosts.state() == "a"
    assert [seconds for _, seconds in hosts.asked] == [0, 6.5, 19, 43.5]


async def test_peer_that_connects_later_gets_one_duplicate_at_a_time(autojump_clock):
    hosts = Hosts(first=after(20))
    async with trio.open_nursery() as nursery:
        for _ in range(8):
            nursery.start_soon(hosts.state)
        await trio.sleep(1)
        hosts.peers["late"] = after(20)
    assert hosts.asked[8:9] == [("late", 6.5)]
    assert all(seconds == 20 for _, seconds in hosts.asked[9:])


async def test_peer_with_an_overdue_request_gets_no_duplicate(autojump_clock):
    hosts = Hosts(a=after(30))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(hosts.state)
        await trio.sleep(1)
        hosts.peers["b"] = after(0, None)
        await trio.sleep(9)
        hosts.peers["b"] = after(15)
        await hosts.state()
    assert hosts.asked == [("a", 0), ("b", 6.5), ("b", 10)]


@pytest.mark.parametrize("bad", [None, StateNodes(b""), StateNodes(b"\xff"), StateNodes(join([b"other"]))])
async def test_bad_trie_nodes_do_not_cancel_a_slow_transfer(bad, autojump_clock):
    assert await Hosts(slow=after(20), liar=after(0, bad)).state() == "slow"


@pytest.mark.parametrize(("copies", "winner"), [(0, "slow"), (1, "fast"), (2, "slow")])
async def test_only_a_chain_of_headers_cancels_a_slow_ancestry(copies, winner, autojump_clock):
    head = first_head(make_genesis(), 0).result
    summary = Summary.decode(head.summary)
    hosts = Hosts(slow=after(20, Ancestry((head.header,), summary)), fast=after(0, Ancestry((head.header,) * copies, summary)))
    assert (await hosts.client.request(AncestryOf(0, head.hash)))[0] == winner


def pool_of(transactions, seconds, drips_from=None):
    cursors = [bytes(32), *map(keccak256, transactions)]

    def respond(request):
        at = cursors.index(request.after)
        return DRIP if at == drips_from else seconds, TransactionBatch(tuple(transactions[at : at + 1]))

    return respond


@pytest.mark.parametrize(("size_bytes", "count"), [(120_000, 20), (100, 12)])
async def test_pool_download_goes_on_only_while_it_keeps_up_a_rate(size_bytes, count, autojump_clock):
    transactions = [bytes([i]) * size_bytes for i in range(20)]
    assert len(await Hosts(slow=pool_of(transactions, 5)).pool()) == count


async def test_pool_download_starts_again_at_another_peer_if_the_first_drips(autojump_clock):
    hosts = Hosts(drips=pool_of([b"a", b"b"], 0, drips_from=1), honest=pool_of([b"b", b"a"], 0))
    assert await hosts.pool() == [b"a", b"b", b"a"]
    assert trio.current_time() == 6.5


def pages_of(node, seconds, change=lambda page: page):
    return lambda request: (seconds(request.end_nonce), change(node.page(request.first_nonce, request.end_nonce)))


@pytest.mark.parametrize("dripped_end", [256, 128])
async def test_dripped_page_of_receipts_comes_from_another_peer(dripped_end, autojump_clock):
    node = Destination(256)
    await Hosts(drips=pages_of(node, lambda end: DRIP * (end == dripped_end)), honest=pages_of(node, lambda end: 0)).receipts(node)
    assert trio.current_time() == 6.5


async def test_wrong_receipts_do_not_cancel_a_slow_page(autojump_clock):
    node = Destination(128)
    await Hosts(slow=pages_of(node, lambda end: 20), liar=after(0, forge(node.page(64, 128)))).receipts(node)
    assert trio.current_time() == 40


async def test_lost_page_does_not_discard_the_slow_pages_before_it(autojump_clock):
    node = Destination(256)
    losses = {192: None}
    hosts = Hosts(slow=pages_of(node, lambda end: 20, lambda page: losses.pop(page.end_nonce, page)))
    await hosts.receipts(node)
    assert len(hosts.asked) == 5
