"""State sync from peers that lie, stall, send the wrong response or have nothing."""

from types import SimpleNamespace

import pytest
import trio

from node.driver import outgoing_sync
from node.driver.peer_client import PeerClient
from node.driver.state_sync import StateSync
from node.executors.inline import InlineExecutor
from node.executors.requests import work
from p2p.messages import Ancestry, AncestryOf, BundleByNonce, Pooled, StateNodes, StateOf, TransactionBatch, decode_request
from p2p.network import RequestFailed, RequestFailure
from primitives.errors import BlockReason, EncodingReason, ExecutorLost
from primitives.headers import ShardHeader
from primitives.receipts import EMPTY_CHANNEL, Summary
from shard.database import MemoryDatabase
from shard.sync.nodes import join, split
from shard.sync.serving import read_parts
from tests.shard.sync.test_joining import BLOCKS, Source


@pytest.fixture(scope="module")
def source():
    return Source()


class Peers:
    """Scripted peers, keyed by name. A peer without a script is honest."""

    def __init__(self, source, names, **kinds):
        self.source, self.names, self.kinds = source, names, kinds
        self.asked, self.blamed, self.admitted, self.counted = [], [], [], []
        self.target = source.hash(BLOCKS)
        self.openings, self.delivered = {}, {}

    def honest(self, request):
        executor = self.source.executor
        match request:
            case AncestryOf(_, root):
                headers, summary = executor.ancestry(root, 258)
                return Ancestry(headers, Summary.decode(summary)).encode()
            case StateOf(_, parts):
                return StateNodes(join(read_parts(self.source.read, [(part.kind, part.hash) for part in parts], 4000))).encode()
            case BundleByNonce(_, destination, first, end):
                return executor.outgoing(destination, first, end - first).encode()
            case Pooled():
                return TransactionBatch((b"one", b"two")).encode() if request.after == bytes(32) else b""

    async def request(self, peer, payload, timeout_seconds):
        request = decode_request(payload)
        self.asked.append((peer, type(request)))
        await trio.lowlevel.checkpoint()
        kind = self.kinds.get(peer)
        return self.honest(request) if kind is None else await kind(self, request, timeout_seconds)

    def joiner(self):
        self.record = SimpleNamespace(height=BLOCKS, hash=self.target, summary=None)
        state = SimpleNamespace(
            shards=[self.record], recorded_in=lambda source, destination: self.delivered.get(destination, EMPTY_CHANNEL)
        )
        context = SimpleNamespace(parameters=self.source.genesis.parameters, scan=lambda *_: self.openings, read={}.get)
        core = SimpleNamespace(beacon=SimpleNamespace(final_state=state), context=context, shards={0: None})
        observe = lambda name, labels, value: self.counted.append((name, value))  # noqa: E731
        penalize = lambda peer, reason: self.blamed.append((peer, reason))  # noqa: E731
        return StateSync(
            core, PeerClient(lambda shard: self.names, self.request, observe, penalize), observe, penalize, self.admitted.append
        )

    async def bring(self, make_link=InlineExecutor, has_receipts=True):
        async with trio.open_nursery() as nursery:
            link = make_link(self.source.genesis, 0, MemoryDatabase())
            await link.start(nursery)
            joiner = self.joiner()
            head = await joiner.bring(0, link)
            assert joiner.progress == {}
            bundle = await link.request(work.OutgoingBundle(1, 0, 64))
            await link.stop()
        before = self.source.executor.store.block(self.source.hash(BLOCKS - 1)).result
        assert (head.result.hash, head.result.supply) == (before.hash, before.supply)
        if has_receipts:
            assert bundle == self.source.executor.outgoing(1, 0, BLOCKS - 1).encode(), "receipts that nobody has taken in came too"


async def lies(peers, request, timeout_seconds):
    match request:
        case AncestryOf():
            return Ancestry((b"\xc0", b"\xc0"), Summary(0, 0, (EMPTY_CHANNEL,) * 3, (EMPTY_CHANNEL,) * 3)).encode()
        case StateOf():
            return StateNodes(join([b"\xc2\x80\x80"])).encode()
        case _:
            return b"\xff"


async def stalls(peers, request, timeout_seconds):
    await trio.sleep(timeout_seconds)
    raise RequestFailed(RequestFailure.TIMEOUT)


async def repeats(peers, request, timeout_seconds):
    """Respond to every state request with the response to the first."""
    answer = peers.honest(request)
    return peers.__dict__.setdefault("first", answer) if isinstance(request, StateOf) else answer


async def has_nothing(peers, request, timeout_seconds):
    return b""


async def test_state_sync_metric_counts_every_trie_node(source):
    steps = []

    class Executor(InlineExecutor):
        async def request(self, request):
            answer = await super().request(request)
            if isinstance(request, work.Join):
                steps.append(answer)
            return answer

    peers = Peers(source, ["honest"])
    await peers.bring(Executor)
    assert sum(value for name, value in peers.counted if name == "state_nodes") == steps[-1].nodes > steps[-2].nodes


async def test_state_sync_penalizes_a_lying_peer_and_uses_another(source):
    peers = Peers(source, ["liar", "honest"], liar=lies)
    await peers.bring()
    assert {peer for peer, _ in peers.blamed} == {"liar"}


async def test_state_sync_penalizes_a_peer_that_repeats_a_response(source):
    peers = Peers(source, ["parrot", "honest"], parrot=repeats)
    await peers.bring()
    assert set(peers.blamed) == {("parrot", EncodingReason.MALFORMED)}


async def test_state_sync_does_not_penalize_a_peer_without_the_state(source):
    peers = Peers(source, ["new", "honest"], new=has_nothing)
    await peers.bring()
    assert peers.blamed == []


async def test_state_sync_penalizes_a_response_with_no_trie_nodes(source):
    async def is_empty(peers, request, timeout_seconds):
        return StateNodes(b"").encode() if isinstance(request, StateOf) else peers.honest(request)

    peers = Peers(source, ["liar", "honest"], liar=is_empty)
    await peers.bring()
    assert set(peers.blamed) == {("liar", EncodingReason.MALFORMED)}


@pytest.mark.parametrize("kind", [work.BeginJoining, work.Join, work.KeepOutgoing, work.EndJoining])
@pytest.mark.parametrize("is_done", [False, True])
async def test_state_sync_restarts_after_an_executor_crash(source, autojump_clock, kind, is_done):
    class Executor(InlineExecutor):
        lost = 0

        async def request(self, request):
            if isinstance(request, kind) and not self.lost:
                self.lost = 1
                if is_done:
                    await super().request(request)
                raise ExecutorLost("it ended before it answered")
            return await super().request(request)

    await Peers(source, ["honest"]).bring(Executor)


async def test_state_sync_finishes_although_a_peer_sends_useless_receipts(source, autojump_clock):
    async def tells_the_first(peers, request, timeout_seconds):
        assert len(peers.asked) < 100, "it goes on for ever"
        return source.executor.outgoing(1, 0, 1).encode() if isinstance(request, BundleByNonce) else peers.honest(request)

    await Peers(source, ["liar"], liar=tells_the_first).bring(has_receipts=False)


async def test_receipts_that_are_delivered_during_the_sync_are_not_requested_again(source, autojump_clock):
    async def has_deleted_the_first(peers, request, timeout_seconds):
        if isinstance(request, BundleByNonce) and request.first_nonce == 0:
            first = source.executor.outgoing(1, 0, 1).receipts
            peers.delivered[1] = EMPTY_CHANNEL.add(first, source.genesis.parameters.receipt_form)
            return b""
        return peers.honest(request)

    peers = Peers(source, ["peer"], peer=has_deleted_the_first)
    await peers.bring(has_receipts=False)
    assert peers.asked.count(("peer", BundleByNonce)) == 2
    assert "limit_hits" not in dict(peers.counted)


async def test_state_sync_avoids_a_stalling_peer(source, autojump_clock):
    peers = Peers(source, ["slow", "honest"], slow=stalls)
    await peers.bring()
    assert peers.blamed == []
    assert sum(peer == "slow" for peer, _ in peers.asked) <= 5, "one for each part that was under way"


async def test_state_sync_picks_a_new_target_when_no_peer_has_the_state(source, autojump_clock):
    async def forgets(peers, request, timeout_seconds):
        if isinstance(request, StateOf) and peers.asked.count(("only", AncestryOf)) == 1:
            peers.record.hash = source.hash(BLOCKS)
            return b""
        return peers.honest(request)

    peers = Peers(source, ["only"], only=forgets)
    peers.target = source.hash(BLOCKS - 1)
    await peers.bring()
    assert sum(kind is AncestryOf for _, kind in peers.asked) == 2


async def test_pending_transactions_are_fetched_from_one_peer(source):
    peers = Peers(source, ["new", "honest"], new=has_nothing)
    await peers.joiner().fetch_pool(0)
    assert [(admit.peer, admit.transactions) for admit in peers.admitted] == [("honest", (b"one", b"two"))]


async def test_state_sync_penalizes_a_peer_that_serves_an_older_state(source, autojump_clock):
    older = ShardHeader.decode(source.executor.store.block(source.hash(2)).result.header)

    async def is_behind(peers, request, timeout_seconds):
        if isinstance(request, StateOf):
            return StateNodes(source.answer([(0, older.state_root)])).encode()
        return peers.honest(AncestryOf(0, older.hash()) if isinstance(request, AncestryOf) else request)

    peers = Peers(source, ["honest", "old"], old=is_behind)
    await peers.bring()
    assert set(peers.blamed) == {("old", BlockReason.WRONG_PARENT), ("old", EncodingReason.MALFORMED)}


async def test_state_sync_accepts_responses_in_any_order(source, autojump_clock):
    async def takes_its_time(peers, request, timeout_seconds):
        await trio.sleep(5 - len(peers.asked) % 5)
        return peers.honest(request)

    peers = Peers(source, ["slow"], slow=takes_its_time)
    await peers.bring()
    assert peers.blamed == []


async def test_state_sync_penalizes_trie_nodes_sent_before_their_parents(source):
    async def turns(peers, request, timeout_seconds):
        answer = peers.honest(request)
        if not isinstance(request, StateOf):
            return answer
        first, *rest = split(StateNodes.decode(answer).nodes)
        return StateNodes(join([first, *reversed(rest)])).encode()

    peers = Peers(source, ["liar", "honest"], liar=turns)
    await peers.bring()
    assert set(peers.blamed) == {("liar", EncodingReason.MALFORMED)}


@pytest.mark.parametrize("names", [["liar", "honest"], ["honest", "liar"]])
async def test_receipts_arrive_page_by_page_although_a_peer_sends_useless_ones(source, autojump_clock, monkeypatch, names):
    async def tells_the_first(peers, request, timeout_seconds):
        return source.executor.outgoing(1, 0, 1).encode() if isinstance(request, BundleByNonce) else peers.honest(request)

    monkeypatch.setattr(outgoing_sync, "BUNDLE_RECEIPTS_MAX", 2)
    peers = Peers(source, names, liar=tells_the_first)
    await peers.bring()
    assert peers.asked.count(("honest", BundleByNonce)) > 1
