"""Lists the old records of a node's store that may be deleted, in small batches.

Each batch must be written before the next is requested. A crash between batches is harmless: the next run deletes the rest.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from consensus.beacon.state import BeaconState
from node.core import records
from node.core.history.bounds import crosslink_reference, read_height
from node.core.history.checkpoints import Change, Store, final_state, is_ripe, saved_checkpoints
from node.core.sync.ranges import WALK_BLOCKS_MAX
from primitives.blocks import BeaconBlock
from primitives.instructions import Instruction, instruction_id
from primitives.operations import Inbound, Ready, decode_operation
from primitives.parameters import Parameters
from primitives.settings.retention import Retention

BLOCKS_PER_BATCH_MAX = 16
"""Number of beacon blocks that one batch deletes. Decoding them takes a few ms."""
KEYS_PER_BATCH_MAX = 256


def choose_beginning(store: Store, parameters: Parameters, retention: Retention, references: Iterable[bytes]) -> int:
    """Return the height of the oldest beacon block that pruning must keep, or 0 if nothing can be pruned.

    `references` holds the roots of beacon blocks that the hosted shards still need.
    """
    state = final_state(store, parameters)
    saved = saved_checkpoints(store, parameters)
    if state is None or not saved or not is_ripe(store, saved[0][1], state):
        return 0  # a returning validator could join a stalled shard only by replaying the beacon chain
    # A peer refuses a checkpoint that is near its own head, so it must find the blocks just below.
    needed = [saved[0][1].height - WALK_BLOCKS_MAX, state.height - retention.blocks]
    needed += [read_height(store.read, records.beacon_root_key(state.beacon, root)) for root in references]
    needed += [crosslink_reference(store.read, state, shard) or 0 for shard in range(state.beacon)]
    low = 0
    high = max(0, min(needed))
    while low < high:
        middle = (low + high) // 2
        stored = store.read(records.beacon_block_key(state.beacon, middle))
        if stored is None or BeaconBlock.decode(stored).timestamp <= state.timestamp - retention.seconds:
            low = middle + 1
        else:
            high = middle
    return low if low > 1 else 0


def prune_records(store: Store, parameters: Parameters, begins: int) -> Iterator[list[Change]]:
    """Yield batches of database writes that prune old beacon blocks and their records.

    `begins` is the lowest height to keep. The writes also finish any earlier pruning that was interrupted.
    """
    state = final_state(store, parameters)
    begins = max(begins, read_height(store.read, records.BEGINS_KEY))
    if state is None or begins <= read_height(store.read, records.PRUNED_KEY):
        return
    yield [(records.BEGINS_KEY, begins.to_bytes(8, "big"))]
    for shard in range(state.beacon):
        yield from _prune_shard(store, shard, begins)
    yield from _prune_openings(store, state.beacon, begins)
    yield from _delete_range(store, records.accounts_key(0), records.accounts_key(begins // parameters.epoch_length))
    yield from _prune_blocks(store, parameters, state, begins)


def _delete_range(store: Store, start: bytes, stop: bytes) -> Iterator[list[Change]]:
    while found := store.entries(start, stop, KEYS_PER_BATCH_MAX):
        yield [(key, None) for key, _ in found]
        start = found[-1][0] + b"\0"


def _prune_shard(store: Store, shard: int, begins: int) -> Iterator[list[Change]]:
    """Yield batches of deletions for a shard's certificates and committee records that predate beacon height `begins`."""
    first = 0
    while True:
        links = store.entries(records.crosslink_key(shard, first), records.crosslink_key(shard + 1, 0), KEYS_PER_BATCH_MAX)
        old = [key for key, stamp in links if int.from_bytes(stamp[:8], "big") < begins]
        if not old:
            break
        last = int.from_bytes(old[-1][-8:], "big")
        yield from _delete_range(store, records.certificate_key(shard, first), records.certificate_key(shard, last + 1))
        # The shard may have an old database that the node does not host now. That one can no longer catch up.
        resume = max(last, read_height(store.read, records.resume_key(shard)))
        yield [*((key, None) for key in old), (records.resume_key(shard), resume.to_bytes(8, "big"))]
        first = last + 1
    yield from _prune_openings(store, shard, read_height(store.read, records.resume_key(shard)))


def _prune_openings(store: Store, chain: int, height: int) -> Iterator[list[Change]]:
    """Yield batches of writes that delete the records of committees whose term ended before block `height`."""
    start = records.instance_key(chain, 0)
    while True:
        found = store.entries(start, records.instance_key(chain + 1), BLOCKS_PER_BATCH_MAX)
        ended = len([key for key, data in found[1:] if records.Opening.decode(data).base_height < height])
        if not ended:
            return
        yield [(key, None) for key, _ in found[:ended]]
        start = found[ended][0]


def _prune_blocks(store: Store, parameters: Parameters, state: BeaconState, begins: int) -> Iterator[list[Change]]:
    beacon = state.beacon
    first = max(1, read_height(store.read, records.PRUNED_KEY))
    while found := store.entries(records.beacon_block_key(beacon, first), records.beacon_block_key(beacon, begins), BLOCKS_PER_BATCH_MAX):
        blocks = [BeaconBlock.decode(data) for _, data in found]
        # A child names its parent's root, which is much faster to read than to compute.
        roots: dict[int, bytes] = {block.height - 1: block.parent_root for block in blocks}
        batch: list[Change] = []
        for block in blocks:
            root = roots.get(block.height) or block.hash_tree_root()
            batch += [(key, None) for key in _keys_of(store, parameters, block, root)]
        first = blocks[-1].height + 1
        yield [*batch, (records.PRUNED_KEY, first.to_bytes(8, "big"))]
    yield [(records.PRUNED_KEY, begins.to_bytes(8, "big"))]


def _keys_of(store: Store, parameters: Parameters, block: BeaconBlock, root: bytes) -> list[bytes]:
    """Return the keys to delete when pruning a beacon block. Blocks that prove a change of committee are kept."""
    beacon = parameters.beacon
    keys = [records.beacon_root_key(beacon, root), *(records.reference_key(shard, root) for shard in range(beacon))]
    for operation in map(decode_operation, block.operations):
        match operation:
            case Inbound():
                keys += [records.answer_key(receipt.identity(parameters.receipt_form)) for receipt in operation.receipts]
            case Instruction():
                keys.append(records.answer_key(instruction_id(operation)))
            case Ready():
                pass
    if not is_handover(store, parameters, block.height):
        keys += [records.beacon_block_key(beacon, block.height), records.certificate_key(beacon, block.height)]
    return keys


def is_handover(store: Store, parameters: Parameters, height: int) -> bool:
    """Return whether the beacon block at `height` is the last one of its committee."""
    epoch, rest = divmod(height, parameters.epoch_length)
    return rest == 0 and store.read(records.set_proof_key(parameters.beacon, epoch)) is not None
