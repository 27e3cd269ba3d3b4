"""Requests of the node itself: block work, control of the executor, and quick reads."""

from __future__ import annotations

from collections.abc import Mapping

from node.executors.requests.base import BlockWork, Control, OwnRead
from primitives.receipts import CrossShardReceipt
from shard.moving.records import RequiredStorage
from shard.results import BlockResult, BuildContext, BuiltBlock, CopyStep, FillProgress, FinalizedBlock, HeadInfo, JoinStep, MovingStorage

Receipts = dict[int, tuple[bytes, ...]]
"""Inbound receipts by source chain, each as SSZ of `primitives.receipts.CrossShardReceipt`."""


def encode_receipts(available: Mapping[int, tuple[CrossShardReceipt, ...]]) -> Receipts:
    """Inbound receipts as they travel in a request."""
    return {source: tuple(receipt.encode() for receipt in receipts) for source, receipts in available.items()}


class Fill(BlockWork[FillProgress], frozen=True):
    """Executes transactions in the block that is being put together. See `ShardExecutor.fill`. Calls go on beside it.

    Raises:
        InvalidBlock: WRONG_PARENT.
    """

    pauses_calls = False

    parent_hash: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """(signed bytes, sender) in the order to try."""
    budget_ms: float


class Build(BlockWork[BuiltBlock], frozen=True):
    """As `Fill`, then seals the block. See `ShardExecutor.build`."""

    parent_hash: bytes
    context: BuildContext
    candidates: tuple[tuple[bytes, bytes], ...]
    """(signed bytes, sender) in the order to try."""
    budget_ms: float


class Execute(BlockWork[BlockResult], frozen=True):
    """Checks and executes a block. See `ShardExecutor.execute`.

    Raises:
        InvalidBlock: the block is not valid.
        Interrupted: execution_withdrawn. The executor keeps nothing of the block.
    """

    block: bytes
    """SSZ of `primitives.blocks.ShardBlock`."""
    reference: bytes
    """SSZ of `primitives.blocks.ShardReference`."""
    coinbase: bytes
    available: Receipts | None
    """None skips the check of inbound receipts."""
    number: int | None
    """Names the execution for `WithdrawExecutions`, and is higher than any number before. None: it cannot be withdrawn."""


class Finalize(BlockWork[tuple[FinalizedBlock, ...]], frozen=True):
    """Makes a block and its ancestors canonical. See `ShardExecutor.finalize`."""

    block_hash: bytes


class Truncate(BlockWork[tuple[FinalizedBlock, ...]], frozen=True):
    """Undoes the canonical blocks above a block. See `ShardExecutor.truncate`."""

    block_hash: bytes


class SetFinalized(BlockWork[None], frozen=True):
    """Moves the `finalized` tag up to a height."""

    height: int


class PruneOutgoing(BlockWork[None], frozen=True):
    """Deletes the bodies of outgoing receipts that their destination has delivered."""

    destination: int
    below_nonce: int


class Settle(BlockWork[None], frozen=True):
    """Does nothing. Its answer means that all block work asked before is done."""


class WithdrawExecutions(Control[None], frozen=True):
    """Interrupts the execution with this number, and those with lower ones. A block that is already executed keeps its result."""

    number: int


class Hold(Control[None], frozen=True):
    """Closes the database. See `Executor.hold`."""


class Resume(Control[HeadInfo], frozen=True):
    """Reopens the database. See `Executor.resume`."""


class Head(OwnRead[HeadInfo], frozen=True):
    """The newest canonical block, and how far the chain is crosslinked."""


class LearnSenders(OwnRead[None], frozen=True):
    """Has the executor remember who sent transactions, so that it does not recover them when it executes a block."""

    senders: tuple[tuple[bytes, bytes], ...]
    """(transaction hash, address), from the node's own recovery."""


class ResultOf(OwnRead[BlockResult | None], frozen=True):
    """The result of a block executed here, canonical or not."""

    block_hash: bytes


class Body(OwnRead[bytes | None], frozen=True):
    """SSZ of a block executed here, canonical or not."""

    block_hash: bytes


class Blocks(OwnRead[tuple[bytes, ...]], frozen=True):
    """SSZ of canonical blocks in chain order, as many as fit one page. See `ShardExecutor.blocks`."""

    first_height: int
    count: int


class UserTransactions(OwnRead[tuple[tuple[bytes, bytes], ...]], frozen=True):
    """(signed bytes, sender) of each user transaction in a block executed here."""

    block_hash: bytes


class OutgoingBundle(OwnRead[bytes | None], frozen=True):
    """SSZ of `primitives.receipts.Bundle`: canonical receipts to one destination. None if the first is unknown."""

    destination: int
    first_nonce: int
    count: int


class Ancestry(OwnRead[tuple[tuple[bytes, ...], bytes]], frozen=True):
    """Headers of a final block and of those before it, the newest first, and the Summary after its parent. Empty if it is unknown."""

    block_hash: bytes
    count: int


class StateParts(OwnRead[bytes], frozen=True):
    """Trie nodes and code, each followed by what is below it. See `shard.sync.serving.read_parts`."""

    wanted: tuple[tuple[int, bytes], ...]
    bytes_max: int


class StorageUnderWay(OwnRead[MovingStorage], frozen=True):
    """Storage of contracts that move here or away. See `shard.sync.moving.StorageCopies`."""

    block_hash: bytes | None
    """None: the newest final block."""


class CopyStorage(BlockWork[CopyStep], frozen=True):
    """Takes in a part of a contract's storage, and says what to ask for next. Calls go on beside it.

    Raises:
        InvalidEncoding: the answer has something that nobody asked for.
    """

    pauses_calls = False

    wanted: RequiredStorage
    asked: tuple[tuple[int, bytes], ...]
    nodes: bytes
    requests: int
    begins: bool
    """Nothing is under way any more."""


class BeginJoining(BlockWork[None], frozen=True):
    """Chooses the block to begin a shard with. See `shard.sync.joining.ShardJoin`.

    Raises:
        InvalidBlock, InvalidEncoding: what was answered is not of that block.
    """

    above: bytes
    headers: tuple[bytes, ...]
    summary: bytes


class Join(BlockWork[JoinStep], frozen=True):
    """Takes in a part of the state, and says what to ask for next.

    Raises:
        InvalidEncoding: the answer has something that nobody asked for.
    """

    asked: tuple[tuple[int, bytes], ...]
    nodes: bytes
    requests: int


class EndJoining(BlockWork[HeadInfo | None], frozen=True):
    """Begins the chain with the block whose state is here now. None: ask again."""


class KeepOutgoing(BlockWork[None], frozen=True):
    """Keeps receipts that were sent before the chain began here."""

    page: bytes
    """SSZ of `primitives.receipts.Bundle`."""
