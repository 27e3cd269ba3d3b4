"""A backlog costs a node bounded memory, a bounded request per block, and few round trips."""

import functools
import itertools
from dataclasses import replace

import pytest

from node.core.effects import GossipReceived, Now, OutgoingRead, PeerConnected, Penalize, Publish, ResponseReceived, SendRequest
from node.core.receipts import channels
from node.core.receipts.held import counted_bytes
from node.core.sync.fetch import IN_FLIGHT_MAX
from p2p.messages import GOSSIP_BYTES_MAX, BundleByNonce
from p2p.topics import Topic, TopicKind
from primitives.forks import GENESIS_VERSION
from primitives.receipts import EMPTY_CHANNEL, Bundle, CrossShardReceipt
from shard.inbound import choose_inbound, choose_more
from tests.node.support import make_core, make_genesis

SOURCES = (1, 2, 3)
GENESIS = make_genesis(4)
FORM = GENESIS.parameters.receipt_form


@functools.cache
def sent(source, count, data_bytes):
    """Return a channel's receipts, and its totals after each count."""
    data = bytes(data_bytes)
    receipts = tuple(CrossShardReceipt(source, 0, nonce, 0, bytes(20), bytes(20), 1, 0, 0, bytes(20), data) for nonce in range(count))
    return receipts, running_totals(receipts)


def running_totals(receipts):
    return list(itertools.accumulate(receipts, lambda totals, each: totals.add([each], FORM), initial=EMPTY_CHANNEL))


class Destination:
    """A node that hosts only shard 0, and whose peers respond once per round trip."""

    def __init__(self, count, data_bytes=0, sources=(1,), **peers):
        self.sent = {source: sent(source, count, data_bytes) for source in sources}
        self.core = make_core(hosted=(0,), genesis=GENESIS)
        self.core.start()
        self.chain = self.core.shards[0]
        self.inbound = self.chain.inbound
        self.now = self.core.context.now
        self.peers = peers or {"honest": lambda page: page}
        self.requests, self.effects, self.served = [], [], 0
        self.handle(*map(PeerConnected, self.peers))

    def totals(self, count):
        return tuple(self.sent[source][1][count] if source in self.sent else EMPTY_CHANNEL for source in range(5))

    def page(self, first, end, source=1):
        receipts, totals = self.sent[source]
        return Bundle(source, 0, first, totals[first].accumulator, receipts[first:end])

    def handle(self, *events):
        effects = self.core.handle_all(events, self.now)
        self.effects += effects
        self.requests += [each for each in effects if isinstance(each, SendRequest) and isinstance(each.request, BundleByNonce)]

    def gossip(self, page):
        self.handle(GossipReceived("author", Topic(TopicKind.RECEIPTS, 0), page))

    def crosslink(self, count):
        self.inbound.follow(self.totals(count))
        self.handle()

    def deliver(self, count):
        self.inbound.taken(replace(self.chain.tree.head.executed.summary, incoming=self.totals(count)))
        self.handle()

    def round_trip(self):
        """Respond in the worst order: the page that proves the others comes last."""
        requests, self.requests = self.requests, []
        self.now = Now(self.now.monotonic_ms + 500, self.now.wall_ms + 500)
        self.served += len(requests)
        for each in reversed(requests):
            page = self.page(each.request.first_nonce, each.request.end_nonce, each.request.source)
            self.handle(ResponseReceived(each.request_id, self.peers[each.peer](page)))
        self.inbound.fetch()
        self.handle()

    def download(self):
        """Return the number of round trips until nothing is missing."""
        for trips in range(200):
            if not self.inbound.is_waiting:
                return trips
            self.round_trip()
        pytest.fail("the download does not end")


def test_restarted_node_downloads_sixteen_pages_per_round_trip():
    node = Destination(4096)
    node.crosslink(4096)
    assert (node.download(), node.served) == (4, 64)
    assert node.inbound.channels[1].available(0, 4096) == node.sent[1][0]


def test_oldest_receipts_are_downloaded_first():
    node = Destination(4096)
    node.core.context.fetcher.disconnect("honest")
    for count in range(512, 4097, 512):
        node.crosslink(count)
    node.handle(PeerConnected("honest"))
    node.round_trip()
    node.round_trip()
    assert len(node.inbound.channels[1].available(0, 4096)) == 1024


def test_gossiped_pages_of_several_blocks_need_no_request():
    node = Destination(4096)
    for first in range(0, 2048, 64):
        node.gossip(node.page(first, first + 64))
    node.crosslink(2048)
    assert node.requests == []
    assert len(node.inbound.channels[1].available(0, 2048)) == 2048


def forge(page):
    return replace(page, accumulator_before=b"\7" * 32)


def test_forged_gossip_does_not_slow_a_download():
    node = Destination(4096)
    for first in range(0, 4096, 64):
        node.gossip(forge(node.page(first, first + 64)))
    node.crosslink(4096)
    assert node.download() == 4


@pytest.mark.parametrize(
    "respond", [lambda page: None, lambda page: replace(page, receipts=page.receipts[:1]), forge], ids=["nothing", "too few", "forged"]
)
def test_useless_peer_costs_few_round_trips(respond):
    node = Destination(4096, honest=lambda page: page, useless=respond)
    node.crosslink(4096)
    assert node.download() <= 7
    assert node.inbound.channels[1].available(0, 4096) == node.sent[1][0]
    assert {each.peer for each in node.effects if isinstance(each, Penalize)} == ({"useless"} if respond is forge else set())


def test_channel_that_nobody_serves_gets_one_request_at_a_time():
    node = Destination(4096, useless=lambda page: None)
    node.crosslink(4096)
    node.round_trip()
    assert len(node.requests) == 1


def test_parallel_pages_leave_room_for_other_requests():
    node = Destination(4096)
    for number in range(IN_FLIGHT_MAX // 2):
        node.chain.blocks.fetch_block(bytes([number]) * 32)
    node.crosslink(4096)
    assert len(node.requests) == 1


def test_backlog_of_the_largest_messages_drains_within_the_memory_limit():
    count = 2048
    node = Destination(count, 4096, SOURCES)
    assert sum(counted_bytes(receipts) for receipts, _ in node.sent.values()) > 1.5 * channels.HELD_BYTES_MAX
    node.crosslink(count)
    for taken in range(0, count, 128):
        node.deliver(taken)
        node.download()
        held = [channel.available(taken, count) for channel in node.inbound.channels.values()]
        assert sum(map(counted_bytes, held)) <= channels.HELD_BYTES_MAX
        assert [each[:128] for each in held[:3]] == [receipts[taken : taken + 128] for receipts, _ in node.sent.values()]
        assert list(node.inbound.missing(10**9)) == [], "evicted receipts are not reported as missing"
    assert node.served < 1.5 * len(SOURCES) * count // 64, "an evicted page is downloaded once more"


def test_small_share_of_memory_still_fetches_a_full_block_and_its_parent(monkeypatch):
    """The receipts that follow are large, so their mean size says little about the next ones."""
    monkeypatch.setattr("node.core.receipts.inbound.HELD_BYTES_MAX", channels.HELD_BYTES_MAX // 32)
    node = Destination(4096)
    needed = 2 * (GENESIS.parameters.inbound_bytes_max // 384) + 1
    receipts = tuple(replace(each, data=bytes(4096)) if each.nonce > needed else each for each in node.sent[1][0])
    node.sent[1] = receipts, running_totals(receipts)
    for count in range(256, 4097, 256):
        node.crosslink(count)
    for end in range(4096, 3000, -64):
        node.gossip(node.page(end - 64, end))
    node.download()
    assert node.inbound.channels[1].available(0, needed) == receipts[:needed]


def test_unverified_gossip_is_bounded_in_bytes():
    node = Destination(2048, 4096)
    for first in range(0, 1024, 32):
        node.gossip(node.page(first, first + 32))
    assert 0 < sum(counted_bytes(page.receipts) for page in node.inbound.channels[1]._pending) <= channels.PENDING_BYTES_MAX


@pytest.mark.parametrize("data_bytes", [0, 4096])
def test_builder_gets_one_block_of_receipts_and_chooses_as_from_the_whole_backlog(data_bytes):
    node = Destination(2048, data_bytes, SOURCES)
    node.crosslink(2048)
    node.download()
    reference = replace(node.chain.newest_reference(), inbound=node.totals(2048))
    node.chain.newest_reference = lambda: reference
    given = node.chain.proposer._build_context(node.chain.tree.head, 1, 0, 1_000_000).receipts()

    def block_of(available):
        required, missing = choose_inbound(1, node.totals(0), reference.inbound, available, GENESIS.parameters)
        assert not missing
        return (*required, *choose_more(1, node.totals(0), reference.inbound, available, required, GENESIS.parameters, GENESIS_VERSION))

    block = block_of(given)
    assert block == block_of({source: receipts for source, (receipts, _) in node.sent.items()})
    compared = node.inbound.for_checking(node.chain.tree.head.executed.summary, reference, block)
    assert sum(map(len, given.values())) == sum(map(len, compared.values())) == len(block) + len(SOURCES)


def published(page, is_missing):
    source = make_core(hosted=(1,), genesis=GENESIS)
    source.start()
    effects = source.handle(OutgoingRead(1, 0, page, is_missing), source.context.now)
    return [each.message for each in effects if isinstance(each, Publish) and isinstance(each.message, Bundle)]


def test_largest_page_is_split_for_gossip():
    node = Destination(2048, 4096)
    for part in published(node.page(0, 64), is_missing=False):
        assert len(part.encode()) <= GOSSIP_BYTES_MAX
        node.gossip(part)
    node.crosslink(64)
    assert node.inbound.channels[1].available(0, 64) == node.page(0, 64).receipts


def test_page_that_is_read_again_is_not_gossiped_again():
    assert published(Destination(4096).page(0, 64), is_missing=True) == []
