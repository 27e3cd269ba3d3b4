"""A node with `checkpoint_start` meets peers that have all blocks, and honest, forged or no checkpoints."""

from dataclasses import replace

import pytest

from consensus.beacon.lineage import SetProof
from node.backend.finality import FinalityReads
from node.backend.health import HealthMonitor, stall_timeout_ms
from node.backend.receipt_proofs import ReceiptProofs
from node.config import load_config
from node.core import effects as fx
from node.core import records
from node.core.chains.beacon.lineage import provable_block
from node.core.chains.beacon.records import decode_block
from node.core.history import checkpoints
from node.core.history.checkpoint_start import NO_CHECKPOINT, WAIT_MS
from node.core.history.checkpoints import checkpoint_page
from node.core.sync.vote_recovery import CLAIM_TIMEOUT_MS
from node.driver.store import NodeStore
from node.rpc.errors import query_error
from p2p.messages import BlocksByRange, CheckpointAfter
from primitives.errors import InvalidConfig, InvalidQuery, QueryReason
from primitives.settings.trust import TrustedBlock
from primitives.votes import Certificate
from tests.node.core.history.support import EPOCH_LENGTH, LAST_EPOCH, SAVED_AT, make_store, run, write
from tests.node.core.test_checkpoint_sync import FORGERIES, Joiner, last_handover, pruning_peer

pytestmark = pytest.mark.long


def unpruned_store():
    store = make_store(())
    write(store, run().contents[-1].items())
    return store


def full_peer(alter=lambda page: page, store=None):
    respond = pruning_peer(alter, SAVED_AT[-1], store or unpruned_store())
    return lambda request: None if isinstance(request, BlocksByRange) else respond(request)


def starting(trusted=None, **peers):
    return Joiner(trusted=trusted or last_handover(), checkpoint_start=True, **peers)


def joined():
    node = starting(honest=full_peer())
    node.wait()
    return node


def test_setting_is_refused_without_a_trusted_root():
    paths = dict.fromkeys(("genesis", "data_dir", "node_key"), "unused")
    with pytest.raises(InvalidConfig, match="checkpoint_start needs trusted_root"):
        load_config(None, {"SHARDNET_CHECKPOINT_START": "true"}, paths)
    assert load_config(None, {"SHARDNET_CHECKPOINT_START": "true"}, paths | {"trusted_root": "0:0x" + "00" * 32}).checkpoint_start


def test_join_takes_no_range_and_no_committee_before_the_trusted_root():
    node = joined()
    assert node.height == SAVED_AT[-1]
    assert ("honest", BlocksByRange) not in node.asked
    assert list(node.store.scan(records.set_proof_key(run().beacon, 0)[:-8])) == [records.set_proof_key(run().beacon, LAST_EPOCH)]
    node.start()
    assert not node.core.beacon.halted


def test_peers_that_respond_at_the_same_time_are_not_penalized():
    node = starting(first=full_peer(lambda page: None), second=full_peer(lambda page: None))
    node.wait(2000)
    for peer in node.peers:
        node.core.checkpoints.on_page(peer, LAST_EPOCH - 1, checkpoint_page(unpruned_store(), run().parameters, LAST_EPOCH - 1))
    node.handle(fx.Tick())
    assert (node.core.beacon.lineage_height, node.blamed) == (last_handover().height, set())


def changing_anchor(change):
    return lambda page: replace(page, handovers=tuple(map(change, page.handovers)))


def with_other_members(handover):
    proof = SetProof.decode(handover.successor)
    return replace(handover, successor=replace(proof, members=replace(proof.members, members=proof.members.members[:1])).encode())


UNVOUCHED = {
    "other anchor": changing_anchor(lambda one: replace(one, block=replace(decode_block(one.block)[0], timestamp=1).encode())),
    "other members": changing_anchor(with_other_members),
    "no anchor": lambda page: checkpoint_page(unpruned_store(), run().parameters, LAST_EPOCH),
    "lineage from genesis": lambda page: checkpoint_page(unpruned_store(), run().parameters, 0),
} | {name: FORGERIES[name] for name in ("empty", "other block", "other state", "no signature", "receipt")}


@pytest.mark.parametrize("forgery", UNVOUCHED)
def test_node_takes_only_a_state_that_follows_from_its_trusted_root(forgery):
    node = starting(liar=full_peer(UNVOUCHED[forgery]))
    node.wait(2 * WAIT_MS)
    assert node.height == 0
    assert ("liar", BlocksByRange) not in node.asked
    node.peers["honest"] = full_peer()
    node.handle(fx.PeerConnected("honest"))
    node.wait()
    assert node.height == SAVED_AT[-1]
    assert "honest" not in node.blamed


@pytest.mark.parametrize("is_skipping", [False, True])
def test_genesis_committee_cannot_finalize_a_block_that_the_skip_would_leave_unproven(is_skipping):
    node = Joiner(trusted=last_handover(), checkpoint_start=is_skipping)
    beacon, store = node.core.beacon, unpruned_store()
    certificate = Certificate.decode(store.read(records.certificate_key(beacon.number, 1)))
    assert beacon.blocks.insert(certificate.root, store.read(records.beacon_block_key(beacon.number, 1)), "former")
    beacon.pending_finalization = certificate
    beacon.mark_dirty()
    node.handle(fx.Tick())
    assert node.height == (0 if is_skipping else 1)


def test_node_that_waits_in_vain_names_the_remedies():
    node = starting(old=full_peer(lambda page: None))
    monitor = HealthMonitor(node.core, node.now)
    node.wait(stall_timeout_ms(run().parameters) + 1000)
    assert any(NO_CHECKPOINT in problem for problem in monitor.problems(node.now))


def test_node_at_its_trusted_root_replays_if_no_peer_offers_a_checkpoint():
    node = starting(TrustedBlock(0, run().world.beacon_genesis[0].hash_tree_root()), old=full_peer(lambda page: None))
    node.wait(WAIT_MS - 1000)
    assert ("old", BlocksByRange) not in node.asked
    node.wait(WAIT_MS)
    assert ("old", BlocksByRange) in node.asked
    assert node.observed.count("checkpoints_missed") == 1


def test_joined_node_offers_nothing_to_a_peer_that_needs_earlier_committees():
    store = joined().store
    assert checkpoint_page(store, run().parameters, 0) is None
    second = starting(first=full_peer(store=store))
    second.wait()
    assert second.height == SAVED_AT[-1]


def test_old_saved_checkpoint_gives_way_to_the_head(monkeypatch):
    store = make_store((0,))
    write(store, run().contents[-1].items())

    def offered():
        return decode_block(checkpoint_page(store, run().parameters, LAST_EPOCH).checkpoint[0].block)[0].height

    assert offered() == SAVED_AT[0]
    monkeypatch.setattr(checkpoints, "CHECKPOINT_AGE_BLOCKS_MAX", 4)
    assert offered() == SAVED_AT[-1]


async def test_proofs_that_need_skipped_committees_say_so():
    node = joined()
    store = NodeStore(node.store.database, run().world.genesis.root, "")
    finality = FinalityReads(node.core, store)
    assert provable_block(node.core.beacon) == last_handover()
    assert (await finality.find(0, LAST_EPOCH)).header.height == SAVED_AT[-1]
    for proving in (lambda: finality.find(0, 1), lambda: ReceiptProofs(node.core, {}, store)._handovers(LAST_EPOCH)):
        with pytest.raises(InvalidQuery, match=f"committees before epoch {LAST_EPOCH}") as raised:
            await proving()
        assert raised.value.reason is QueryReason.HISTORY_BEGINS
        assert query_error(raised.value).message.endswith("ask a node that has all committees, or connect one")


@pytest.mark.parametrize("is_skipping", [False, True])
def test_validator_that_waits_for_its_trusted_root_does_not_take_the_network_for_a_new_one(is_skipping):
    node = Joiner(trusted=last_handover(), checkpoint_start=is_skipping, old=full_peer(lambda page: None))
    node.wait(2 * CLAIM_TIMEOUT_MS)
    assert not node.published
    assert not node.core.context.vote_recovery.has_bound


def test_peer_that_repeats_the_trusted_block_is_penalized_and_not_asked_without_end():
    anchor = checkpoint_page(unpruned_store(), run().parameters, LAST_EPOCH - 1)
    pages = iter([anchor] * 50)
    node = starting(liar=full_peer(lambda page: next(pages, None)))
    node.wait(2000)
    assert node.blamed == {"liar"}
    assert node.asked.count(("liar", CheckpointAfter)) < 10


def test_joined_node_is_not_blamed_for_a_finalization_that_it_could_not_verify():
    forged = changing_anchor(lambda one: replace(one, finalization=replace(one.finalization, signature=bytes(96))))
    first = starting(liar=full_peer(forged))
    first.wait()
    up_to_the_anchor = pruning_peer(lambda page: replace(page, handovers=page.handovers[:-1]) if page.handovers[1:] else None)
    verifying = Joiner(other=up_to_the_anchor, first=pruning_peer(store=first.store))
    verifying.wait()
    assert verifying.core.beacon.lineage_height
    assert not verifying.blamed


def test_node_without_the_setting_is_told_that_it_needs_it_to_follow_a_joined_node():
    node = Joiner(trusted=last_handover(), first=pruning_peer(store=joined().store))
    monitor = HealthMonitor(node.core, node.now)
    node.wait(stall_timeout_ms(run().parameters) + 1000)
    assert any("add checkpoint_start" in problem for problem in monitor.problems(node.now))


def test_trusted_root_above_every_peer_is_reported_once():
    node = starting(last_handover()._replace(height=1000 * EPOCH_LENGTH), honest=full_peer())
    node.wait(WAIT_MS + 2000)
    assert node.observed.count("checkpoints_missed") == 1
    node.wait(2 * WAIT_MS)
    assert node.observed.count("checkpoints_missed") == 1


def test_checkpoint_below_the_trusted_root_is_neither_requested_nor_worth_a_skip():
    trusted = last_handover()._replace(height=1000 * EPOCH_LENGTH)
    node = starting(trusted, behind=full_peer())
    node.wait(2000)
    assert ("behind", CheckpointAfter) not in node.asked
    start = node.core.beacon.checkpoint_start
    assert [start.is_worth(trusted.height + offset, 0) for offset in (-1, 0)] == [False, True]


def test_checkpoint_is_not_missed_while_committees_are_being_verified():
    released = []
    node = starting(slow=full_peer(lambda page: page if released and page.handovers else None))
    monitor = HealthMonitor(node.core, node.now)
    node.wait(WAIT_MS - 3000)
    released.append(True)
    node.wait(WAIT_MS // 2)
    assert node.core.beacon.lineage_height
    asked = len(node.asked)
    node.wait(WAIT_MS // 4)
    assert node.asked[asked:].count(("slow", CheckpointAfter)) > 1
    assert "checkpoints_missed" not in node.observed
    assert node.core.beacon.checkpoint_start.is_overdue, "dripped committees must not delay a replay"
    later = replace(node.now, monotonic_ms=node.now_ms + stall_timeout_ms(run().parameters))
    assert any("has verified the committees" in problem for problem in monitor.problems(later))
    node.wait(WAIT_MS)
    assert node.observed.count("checkpoints_missed") == 1


def test_joined_node_warns_of_a_trusted_root_before_its_history_and_runs_on():
    node = joined()
    root = decode_block(unpruned_store().read(records.beacon_block_key(run().beacon, EPOCH_LENGTH)))[1]
    node.trusted = TrustedBlock(EPOCH_LENGTH, root)
    node.start()
    assert not node.core.beacon.halted
    assert node.observed.count("trusted_root_skipped") == 1


@pytest.mark.parametrize("epoch", [LAST_EPOCH, LAST_EPOCH + 1])
def test_joined_node_halts_if_its_committees_do_not_pass_through_the_trusted_root(epoch):
    node = joined()
    node.trusted = TrustedBlock(epoch * EPOCH_LENGTH, b"\7" * 32)
    node.start()
    assert "is not the trusted_root" in node.core.beacon.halted
