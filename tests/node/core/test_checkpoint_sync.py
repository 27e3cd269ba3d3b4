"""A validator with an empty store joins peers that have pruned, or claim to have."""

import random
from dataclasses import replace
from types import SimpleNamespace

import pytest

from node.core import effects as fx
from node.core import records
from node.core.chains.beacon.lineage import provable_block
from node.core.chains.beacon.records import decode_block
from node.core.core import Core
from node.core.history.checkpoints import checkpoint_page, decode_state
from node.core.sync.planner import CLAIM_MS_MAX
from node.core.sync.search import SEARCH_MS_MAX, SEARCH_MS_MIN
from p2p.messages import Blocks, BlocksByRange, ChainStatus, Checkpoint, CheckpointAfter, CheckpointPage, Status
from primitives.errors import InvalidBlock, InvalidEncoding
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt
from primitives.settings.trust import TrustedBlock
from shard.pool import Pool, PoolLimits
from shardnet.simulator.storage import SimulatedStore
from tests.node.core.history.support import EPOCH_LENGTH, LAST_EPOCH, SAVED_AT, add_shard_committee, make_store, prune, run, write

PRUNED = Blocks((), ())
RECEIPT = CrossShardReceipt(1, 0, 0, 0, b"\1" * 20, b"\2" * 20, 5, 0, 0, b"\0" * 20, b"")


def pruning_peer(alter=lambda page: page, height=50, store=None):
    """Return a peer as a function from request to response. `alter` changes its checkpoint pages."""
    store = store or make_store()

    def respond(request):
        match request:
            case Status(root):
                return Status(root, (ChainStatus(run().beacon, LAST_EPOCH, 1, height, bytes(32)),))
            case BlocksByRange():
                return PRUNED
            case CheckpointAfter(epoch):
                return alter(checkpoint_page(store, run().parameters, epoch))
        return None

    return respond


def forging(**fields):
    """Return a change to the pages with a checkpoint. Each value is a function of the honest field."""

    def alter(page):
        changed = [replace(one, **{name: change(getattr(one, name)) for name, change in fields.items()}) for one in page.checkpoint]
        return replace(page, checkpoint=tuple(changed))

    return alter


class Joiner:
    def __init__(self, store=None, trusted=None, checkpoint_start=False, **peers):
        self.trusted, self.checkpoint_start, self.observed = trusted, checkpoint_start, []
        self.store, self.peers, self.now_ms = store or SimulatedStore(), peers, 0
        self.blamed, self.asked, self.published = set(), [], []
        self.start()

    def start(self):
        world = run().world
        block, state = world.beacon_genesis
        self.core = Core(
            genesis=world.genesis,
            genesis_block=block,
            genesis_state=state,
            heads={0: world.new_disk(0).open().head()},
            pools={0: Pool(PoolLimits())},
            scheme=world.keys.scheme(3),
            local=(3,),
            read=self.store.read,
            scan=self.store.scan,
            now=self.now,
            trusted=self.trusted,
            checkpoint_start=self.checkpoint_start,
        )
        self.perform(self.core.start())
        for peer in self.peers:
            self.handle(fx.PeerConnected(peer))

    @property
    def now(self):
        return fx.Now(self.now_ms, run().world.genesis.timestamp * 1000 + 10**6 + self.now_ms)

    @property
    def height(self):
        return self.core.beacon.tree.head.info.height

    def handle(self, event):
        self.perform(self.core.handle(event, self.now))

    def perform(self, effects):
        write(self.store, [(effect.key, effect.value) for effect in effects if isinstance(effect, fx.Persist)])
        for effect in effects:
            match effect:
                case fx.Penalize(peer):
                    self.blamed.add(peer)
                case fx.Observe(name):
                    self.observed.append(name)
                case fx.Publish():
                    self.published += getattr(effect.message, "votes", ())
                case fx.SendRequest(request_id, peer, request):
                    self.asked.append((peer, type(request)))
                    self.handle(fx.ResponseReceived(request_id, self.peers[peer](request)))

    def wait(self, duration_ms=30_000):
        """Let time pass, until the node has adopted a checkpoint."""
        end_ms, height = self.now_ms + duration_ms, self.height
        while self.now_ms < end_ms and self.height == height:
            self.now_ms += 1000
            self.handle(fx.Tick())


def test_empty_node_adopts_a_peers_checkpoint_and_keeps_it_after_a_restart():
    node = Joiner(honest=pruning_peer())
    node.wait()
    (checkpoint,) = checkpoint_page(make_store(), run().parameters, LAST_EPOCH).checkpoint
    for _ in range(2):
        assert node.core.beacon.final_state == decode_state(checkpoint.state, run().parameters)
        assert node.core.beacon.instance.epoch == LAST_EPOCH
        node.start()
        assert node.core.shards[0].forks.is_outdated, "a shard at genesis cannot replay without the old beacon blocks"
    assert not node.blamed
    assert checkpoint_page(node.store, run().parameters, 0) == checkpoint_page(make_store(), run().parameters, 0)


def test_validator_that_adopted_a_checkpoint_still_abstains_after_a_restart():
    node = Joiner(honest=pruning_peer(height=500))
    node.wait()
    assert node.height
    node.start()
    node.wait(20_000)
    assert node.core.context.vote_recovery.is_silent(node.core.beacon.instance)
    assert not node.published


def other_state(data):
    state = decode_state(data, run().parameters)
    return replace(state, timestamp=state.timestamp + 1).encode()


FORGERIES = {
    "empty": lambda page: CheckpointPage((), ()),
    "skipped committee": lambda page: replace(page, handovers=page.handovers[1:]),
    "repeated committee": lambda page: replace(page, handovers=page.handovers[:1] * 2, checkpoint=()),
    "other successor": lambda page: replace(
        page, handovers=tuple(replace(one, successor=page.handovers[-1].successor) for one in page.handovers)
    ),
    "other block": forging(block=lambda data: replace(decode_block(data)[0], height=99).encode()),
    "no block": forging(block=lambda data: b""),
    "other state": forging(state=other_state),
    "no state": forging(state=lambda data: b"\xff" * 100_000),
    "no signature": forging(finalization=lambda certificate: replace(certificate, signature=bytes(96))),
    "no signers": forging(finalization=lambda certificate: replace(certificate, participation=())),
    "receipt": forging(receipts=lambda receipts: (*receipts, RECEIPT)),
    "receipt to nowhere": forging(receipts=lambda receipts: (replace(RECEIPT, destination=2**32 - 1),)),
}


@pytest.mark.parametrize("forgery", FORGERIES)
def test_forged_checkpoint_page_is_penalized_and_an_honest_peer_is_used(forgery):
    node = Joiner(liar=pruning_peer(FORGERIES[forgery]))
    node.wait(12_000)
    assert (node.height, node.blamed) == (0, {"liar"})
    assert not node.core.shards[0].forks.is_outdated
    node.peers["honest"] = pruning_peer()
    node.handle(fx.PeerConnected("honest"))
    node.wait()
    assert node.height
    assert node.blamed == {"liar"}


def test_corrupted_checkpoint_page_raises_nothing_and_changes_no_state():
    rng, store = random.Random(0), make_store()
    pages = [checkpoint_page(store, run().parameters, epoch) for epoch in (0, LAST_EPOCH)]
    for place, page in enumerate(pages):
        node, data = Joiner(liar=pruning_peer(lambda page: None)), page.encode()
        node.wait(SEARCH_MS_MIN + 2000)
        assert node.core.beacon.sync.must_skip
        for earlier in pages[:place]:
            node.core.checkpoints.on_page("liar", 0, earlier)
            node.handle(fx.Tick())
        for _ in range(150):
            at = rng.randrange(len(data))
            try:
                changed = CheckpointPage.decode(data[:at] + bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1 :])
            except InvalidEncoding:
                continue
            node.core.checkpoints.on_page("liar", place * LAST_EPOCH, changed)
            node.core.checkpoints.advance()
            assert node.height == 0


def test_checkpoint_must_contain_exactly_the_undelivered_receipts():
    sync, receipts = Joiner().core.checkpoints, (RECEIPT, replace(RECEIPT, nonce=1))
    sent = EMPTY_CHANNEL.add(receipts, run().parameters.receipt_form)
    state = SimpleNamespace(beacon=1, recorded_in=lambda *_: EMPTY_CHANNEL, recorded_out=lambda *_: sent)
    assert tuple(one.receipt for one in sync._undelivered(SimpleNamespace(receipts=receipts), state)) == receipts
    for wrong in (receipts[:1], receipts[::-1], (RECEIPT, replace(receipts[1], data=b"x"))):
        with pytest.raises(InvalidBlock):
            sync._undelivered(SimpleNamespace(receipts=wrong), state)


def just_behind():
    """Return a node that is a few blocks behind the checkpoint of its only peer, which serves no ranges."""
    store, newer = SimulatedStore(), make_store((1,))
    write(store, run().contents[0].items())
    write(store, [(key, None) for key in store.database.copy() if key[:5] in (records.head_key(0), records.branch_key(0))])
    return Joiner(store, peer=pruning_peer(lambda page: checkpoint_page(newer, run().parameters, LAST_EPOCH)))


def test_node_with_a_recent_head_requests_no_checkpoint(monkeypatch):
    node = just_behind()
    monkeypatch.setattr(node.core.context, "is_recent", lambda timestamp: True)
    node.wait(2 * SEARCH_MS_MAX)
    assert ("peer", BlocksByRange) in node.asked
    assert ("peer", CheckpointAfter) not in node.asked


def test_stuck_node_adopts_a_checkpoint_just_above_its_head():
    node = just_behind()
    node.wait()
    assert node.height == SAVED_AT[1]


def offering(moment):
    """Return a pruning peer whose only checkpoint is that of `SAVED_AT[moment]`."""
    store = make_store((moment,))
    return pruning_peer(height=60, store=store)


def test_stuck_node_tries_the_oldest_checkpoint_first_and_then_the_newest():
    node = Joiner(newest=offering(2), oldest=offering(0), middle=offering(1))
    node.wait()
    assert node.height == SAVED_AT[0]
    node.wait()
    assert node.height == SAVED_AT[2]
    assert not node.blamed


def last_handover():
    height = LAST_EPOCH * EPOCH_LENGTH
    return TrustedBlock(height, decode_block(make_store().read(records.beacon_block_key(run().beacon, height)))[1])


def test_node_adopts_a_checkpoint_whose_history_contains_its_trusted_root():
    node = Joiner(trusted=last_handover(), honest=pruning_peer())
    node.wait()
    assert node.height in SAVED_AT
    node.start()
    assert not node.core.beacon.halted


def test_node_stores_nothing_from_a_chain_that_lacks_its_trusted_root():
    """For this node, the peer's real chain is a forgery by a former committee."""
    node = Joiner(trusted=last_handover()._replace(root=b"\7" * 32), forger=pruning_peer())
    node.wait(CLAIM_MS_MAX + 10_000)
    assert ("forger", CheckpointAfter) in node.asked
    assert node.height == 0
    assert not node.store.scan(records.set_proof_key(run().beacon, 0)[:-8])
    assert not node.core.has_caught_up(())


def test_node_refuses_a_checkpoint_from_an_epoch_before_its_trusted_root():
    node = Joiner(trusted=TrustedBlock((LAST_EPOCH + 9) * EPOCH_LENGTH, b"\7" * 32), former=pruning_peer())
    node.wait()
    assert node.height == 0


def test_node_whose_stored_chain_contradicts_the_trusted_root_halts_and_says_why():
    node = Joiner(make_store(), trusted=last_handover()._replace(root=b"\7" * 32))
    assert "is not the trusted_root" in node.core.beacon.halted


@pytest.mark.parametrize("is_trusting", [False, True])
def test_node_is_not_ready_until_it_has_synced_up_to_its_trusted_root(is_trusting):
    """A forged chain could otherwise stop short of the trusted block, and never be compared with it."""
    node = Joiner(trusted=TrustedBlock(EPOCH_LENGTH, b"\7" * 32) if is_trusting else None, forger=pruning_peer(height=0))
    node.wait(CLAIM_MS_MAX + 10_000)
    assert node.core.has_caught_up(()) != is_trusting


def test_node_waits_for_more_peers_before_adopting_a_checkpoint():
    node = Joiner(first=pruning_peer())
    node.wait(SEARCH_MS_MIN - 1000)
    assert ("first", BlocksByRange) in node.asked
    assert node.height == 0


def test_silent_peers_with_false_heights_delay_joining_for_a_limited_time():
    node, claiming = Joiner(honest=pruning_peer()), pruning_peer(height=10**6)
    node.peers |= {f"silent {number}": lambda request: claiming(request) if isinstance(request, Status) else None for number in range(200)}
    for number in range(200):
        node.handle(fx.PeerDisconnected(f"silent {number - 1}"))
        node.handle(fx.PeerConnected(f"silent {number}"))
        node.wait(1000)
        if node.height:
            break
    assert node.height
    assert SEARCH_MS_MAX <= node.now_ms <= SEARCH_MS_MAX + 5000
    assert {peer for peer, kind in node.asked if kind is CheckpointAfter} == {"honest"}


def test_false_height_claim_from_a_peer_expires():
    node = Joiner(liar=pruning_peer(lambda page: None, height=2**60), honest=pruning_peer(lambda page: None, height=0))
    node.wait(2000)
    assert node.core.beacon.is_behind
    node.wait(CLAIM_MS_MAX)
    assert not node.core.beacon.is_behind


def test_node_considers_itself_behind_while_every_peer_claims_to_be_far_ahead():
    node = Joiner(first=pruning_peer(lambda page: None), second=pruning_peer(lambda page: None))
    node.wait(2 * CLAIM_MS_MAX)
    assert node.core.beacon.is_behind


def test_pruned_node_suggests_a_trusted_root_that_its_checkpoint_can_prove():
    store = make_store()
    write(store, [(records.CHECKPOINT_KEYS[0], None), (records.JUMP_KEY, (1).to_bytes(8, "big"))])
    beacon, saved = Joiner(store).core.beacon, Checkpoint.decode(store.read(records.CHECKPOINT_KEYS[1]))
    assert provable_block(beacon) == last_handover()
    older = replace(saved.finalization, instance=replace(saved.finalization.instance, epoch=1))
    write(store, [(records.CHECKPOINT_KEYS[1], replace(saved, finalization=older).encode())])
    assert provable_block(beacon) == (EPOCH_LENGTH, beacon.root_at(EPOCH_LENGTH))


def test_shard_needs_state_sync_if_the_record_of_its_committee_was_pruned():
    store = add_shard_committee(make_store())
    prune(store)
    assert store.read(records.instance_key(0, 1)) is None
    write(store, [(records.running_key(0), (1).to_bytes(8, "big"))])
    assert Joiner(store).core.shards[0].forks.is_outdated
