"""Saves recent beacon states as checkpoints, so that a peer that is far behind can skip the earlier beacon blocks.

Syncing a shard requires the beacon blocks that the shard's blocks refer to. A checkpoint is *ripe* once a peer can sync every shard without
the skipped blocks. This node serves its newest ripe checkpoint. Only pruning saves checkpoints, so any other node serves its head.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Protocol

from consensus.beacon.staked import OutgoingReceipt, StakedState
from consensus.beacon.state import BeaconState
from consensus.beacon.transition import apply_block
from node.core import records
from node.core.history.bounds import Read, beacon_begins, crosslink_reference, lineage_begins, read_height
from p2p.messages import CHECKPOINT_BYTES_MAX, HANDOVERS_PER_RESPONSE_MAX, BeaconHandover, Checkpoint, CheckpointPage
from primitives.blocks import BeaconBlock
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt
from primitives.votes import Certificate

Change = tuple[bytes, bytes | None]
"""One write to the node's store: a key and its new value, or None to delete the key."""
STATES_DECODED_MAX = 4
"""Size of the cache of stored beacon states. Each request of a peer reads the head and both checkpoints, on the node's loop."""
BLOCKS_PER_STEP = 256
CHECKPOINT_AGE_BLOCKS_MAX = 1_024
"""A saved checkpoint is no longer offered once every shard refers to a beacon block that is this much newer. Pruning renews it sooner."""
WANTS_ANCHOR = 2**63
"""Added to a request's epoch by a node that will not verify the first change's finalization, because that block is its trusted root."""


class Store(Protocol):
    """Read access to the node's store."""

    def read(self, key: bytes) -> bytes | None: ...

    def scan(self, prefix: bytes) -> Mapping[bytes, bytes]: ...

    def entries(self, start: bytes, stop: bytes, count: int) -> list[tuple[bytes, bytes]]:
        """Return the first `count` (key, value) pairs with keys in [start, stop). Writes still in progress may be missing."""


def decode_state(data: bytes, parameters: Parameters) -> BeaconState:
    """Decode a beacon state, with staking fields if the network has staking. Raise `InvalidEncoding` if it is malformed."""
    return StakedState.decode(data) if parameters.rules.has_staking else BeaconState.decode(data)


@lru_cache(STATES_DECODED_MAX)
def _decode_stored(data: bytes, has_staking: bool) -> BeaconState:
    return StakedState.decode(data) if has_staking else BeaconState.decode(data)


def final_state(store: Store, parameters: Parameters) -> BeaconState | None:
    """Return the stored state after the newest final beacon block, or None if the node has never started."""
    stored = store.read(records.beacon_state_key(parameters.beacon))
    return None if stored is None else _decode_stored(stored, parameters.rules.has_staking)


def saved_checkpoints(store: Store, parameters: Parameters) -> list[tuple[Checkpoint, BeaconState]]:
    """Return the saved checkpoints with their decoded states, oldest first. Skip any whose beacon block has been pruned."""
    return _saved(store.read, parameters)


def _saved(read: Read, parameters: Parameters) -> list[tuple[Checkpoint, BeaconState]]:
    found = [Checkpoint.decode(stored) for key in records.CHECKPOINT_KEYS if (stored := read(key)) is not None]
    decoded = [(checkpoint, _decode_stored(checkpoint.state, parameters.rules.has_staking)) for checkpoint in found]
    return [(checkpoint, state) for checkpoint, state in decoded if state.height >= beacon_begins(read)]


def offered_checkpoints(read: Read, parameters: Parameters, state: BeaconState) -> list[tuple[Checkpoint, BeaconState]]:
    """Return the saved checkpoints that peers may get, oldest first, or [] if they get the head, whose state is `state`."""
    saved = _saved(read, parameters)
    if not saved:
        return []
    referenced = min(crosslink_reference(read, state, shard) or 0 for shard in range(state.beacon))
    return [] if referenced > saved[-1][1].height + CHECKPOINT_AGE_BLOCKS_MAX else saved


def advance_checkpoints(store: Store, parameters: Parameters) -> list[Change]:
    """Return the writes that save the final beacon head as a checkpoint, from which peers can sync. The store keeps the last two.

    Return [] while the previous checkpoint is still too recent for peers to use (see `is_ripe`), or if the head cannot be saved.
    """
    state = final_state(store, parameters)
    saved = saved_checkpoints(store, parameters)
    if state is None or (saved and not is_ripe(store, saved[-1][1], state)):
        return []
    head = checkpoint_of_head(store, state)
    if head is None:
        return []
    older, newer = records.CHECKPOINT_KEYS
    return [(older, saved[-1][0].encode() if saved else None), (newer, head.encode())]


def is_ripe(store: Store, saved: BeaconState, state: BeaconState) -> bool:
    """Return whether peers can sync every shard from the checkpoint state `saved`, given the current beacon state `state`."""
    return all(
        record.height >= saved.shards[shard].height + 2 and (crosslink_reference(store.read, state, shard) or 0) >= saved.height
        for shard, record in enumerate(state.shards)
    )


def checkpoint_of_head(store: Store, state: BeaconState) -> Checkpoint | None:
    """Return the latest finalized block as a checkpoint. Return None at genesis, or if the checkpoint is too large to send."""
    head = store.read(records.head_key(state.beacon))
    block = store.read(records.beacon_block_key(state.beacon, state.height))
    if head is None or block is None:
        return None
    certificate = records.HeadRecord.decode(head).certificate
    undelivered = [data for shard in range(state.beacon) for _, data in sorted(store.scan(records.sent_key(shard)).items())]
    encoded = state.encode()
    size = len(block) + len(encoded) + sum(map(len, undelivered))
    if size > CHECKPOINT_BYTES_MAX:
        return None
    return Checkpoint(block, certificate, encoded, tuple(OutgoingReceipt.decode(data).receipt for data in undelivered))


def checkpoint_page(store: Store, parameters: Parameters, epoch: int) -> CheckpointPage | None:
    """Return the next response for a peer that is downloading our beacon checkpoint.

    The peer needs the committee changes after `epoch` to verify the checkpoint. So those are sent first, and the checkpoint last.
    Return None if this node lacks some of them. It has not verified its anchor's finalization, so a peer must ask for that expressly.
    """
    wants_anchor, epoch = divmod(epoch, WANTS_ANCHOR)
    begins = lineage_begins(store.read)
    state = final_state(store, parameters)
    if state is None or epoch + wants_anchor < begins:
        return None
    if saved := offered_checkpoints(store.read, parameters, state):
        checkpoint: Checkpoint | None = saved[-1][0] if is_ripe(store, saved[-1][1], state) else saved[0][0]
    else:
        checkpoint = checkpoint_of_head(store, state)
    if checkpoint is None:
        return None
    last = checkpoint.finalization.instance.epoch
    if last <= epoch:
        return CheckpointPage((), (checkpoint,))
    if epoch + 1 == begins:
        return CheckpointPage((BeaconHandover.decode(_stored(store, records.ANCHOR_KEY)),), ())
    handovers = tuple(_handovers(store, parameters, epoch + 1, last))
    return CheckpointPage(handovers, ()) if handovers else None  # The only change may still be being written.


def _handovers(store: Store, parameters: Parameters, first: int, last: int) -> Iterator[BeaconHandover]:
    """Yield the beacon committee changes from epoch `first` to epoch `last`, as many as fit in one response."""
    beacon = parameters.beacon
    size = 0
    for key, proof in store.entries(
        records.set_proof_key(beacon, first), records.set_proof_key(beacon, last + 1), HANDOVERS_PER_RESPONSE_MAX
    ):
        height = int.from_bytes(key[-8:], "big") * parameters.epoch_length
        block = store.read(records.beacon_block_key(beacon, height))
        certificate = store.read(records.certificate_key(beacon, height))
        assert block is not None, "a committee's last block is never pruned"
        assert certificate is not None, "a boundary has a finalization of its own"
        size += len(block) + len(proof)
        if size > CHECKPOINT_BYTES_MAX:
            return
        yield BeaconHandover(block, Certificate.decode(certificate), proof)


def replay_checkpoint(store: Store, parameters: Parameters, genesis_state: BeaconState) -> Iterator[tuple[int, list[Change]]]:
    """Replay stored beacon blocks to build the newest checkpoint from which peers can sync every shard. Do nothing if that is impossible.

    Yield (height reached, database writes). The caller must apply the writes, which replace all saved checkpoints.
    If a shard has stalled, the checkpoint may be far below the head, because peers need the old beacon blocks that the shard references.
    """
    head = final_state(store, parameters)
    saved = saved_checkpoints(store, parameters)
    target = 0 if head is None else _newest_ripe_height(store, head)
    usable = [(checkpoint, state) for checkpoint, state in saved if state.height <= target]
    if not target or (not usable and beacon_begins(store.read)):
        return
    state = usable[-1][1] if usable else genesis_state
    receipts: list[CrossShardReceipt] = list(usable[-1][0].receipts) if usable else []
    for height in range(state.height + 1, target + 1):
        state = apply_block(state, BeaconBlock.decode(_stored(store, records.beacon_block_key(state.beacon, height))), parameters)
        receipts += [sent.receipt for sent in state.economy.sent] if isinstance(state, StakedState) else []
        receipts = [receipt for receipt in receipts if receipt.nonce >= state.recorded_in(state.beacon, receipt.destination).count]
        if height % BLOCKS_PER_STEP == 0:
            yield height, []
    block = _stored(store, records.beacon_block_key(state.beacon, target))
    encoded = state.encode()
    assert BeaconBlock.decode(block).state_root == state.hash_tree_root(), "final blocks replay to the state that they name"
    if len(block) + len(encoded) + sum(len(receipt.encode()) for receipt in receipts) <= CHECKPOINT_BYTES_MAX:
        certificate = Certificate.decode(_stored(store, records.certificate_key(state.beacon, target)))
        older, newer = records.CHECKPOINT_KEYS
        yield target, [(older, None), (newer, Checkpoint(block, certificate, encoded, tuple(receipts)).encode())]


def _stored(store: Store, key: bytes) -> bytes:
    data = store.read(key)
    assert data is not None, "the beacon history has no gap above a saved checkpoint"
    return data


def _newest_ripe_height(store: Store, head: BeaconState) -> int:
    """Return the newest beacon height that can serve as a checkpoint for syncing all shards, or 0 if there is none."""
    height = head.height
    for shard, record in enumerate(head.shards):
        parent_linked_at = read_height(store.read, records.crosslink_key(shard, record.height - 1)) if record.height >= 2 else 1
        height = min(height, crosslink_reference(store.read, head, shard) or 0, (parent_linked_at or head.height) - 1)
    while height > 0 and store.read(records.certificate_key(head.beacon, height)) is None:
        height -= 1
    return max(0, height)
