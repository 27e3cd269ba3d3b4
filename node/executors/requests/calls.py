"""Executor requests for slow JSON-RPC reads, such as `eth_call` and traces. They may take seconds, and change no state.

Raises:
    Interrupted: the request ran longer than `call_deadline_ms`.
    InvalidQuery: UNKNOWN_BLOCK, or OVER_LIMIT if the result is too large.
    InvalidTransaction: the sender of a simulated transaction cannot pay, or its fee is below the base fee.
"""

from __future__ import annotations

from node.executors.requests.base import ClientCall, Lane
from shard.simulations import BlockToSimulate, Overlay, SimulatedBlock, SimulatedStep
from shard.time_limits import CPU_LIMIT_MS
from shard.views import (
    AccessOutcome,
    AccountProof,
    AccountView,
    Big,
    BlockSelector,
    BlockView,
    CallOutcome,
    CallRequest,
    Estimate,
    FeeHistoryBlock,
    LogFilter,
    LogView,
    NextBlock,
    OutgoingPath,
    SearchPage,
    TraceConfig,
    TraceFilter,
    UsersPage,
)


class Proof(ClientCall[AccountProof | None], frozen=True):
    """Request for an account and storage slots with their Merkle proofs. The result is None if the block is unknown."""

    selector: BlockSelector
    address: bytes
    slots: tuple[Big, ...]


class StorageWords(ClientCall[tuple[bytes, ...] | None], frozen=True):
    """Request for storage words that a quick read has refused, because they are far back in the ring log. None if the block is unknown."""

    selector: BlockSelector
    address: bytes
    slots: tuple[Big, ...]


class RebuildState(ClientCall[None], frozen=True):
    """Request to rebuild an old state of a compact database, so that a peer can download it."""

    state_root: bytes


class Logs(ClientCall[tuple[LogView, ...]], frozen=True):
    """Request for the logs that match a filter, in chain order. May fail with InvalidQuery (BAD_RANGE, BEYOND_HEAD)."""

    wanted: LogFilter


class ReceiptPath(ClientCall[OutgoingPath | None], frozen=True):
    """Request for the data needed to prove that this shard sent a cross-shard receipt."""

    receipt_id: bytes
    count: int | None
    """The channel's receipt count in the crosslink being proven, up to which ids are listed. None stops after the receipt's block."""


class EncodedHeaders(ClientCall[tuple[bytes, ...]], frozen=True):
    """Request for the RLP of the canonical headers at the heights [first, end)."""

    first: int
    end: int


class Call(ClientCall[CallOutcome], frozen=True):
    """Request to simulate a message call, as `eth_call` does."""

    selector: BlockSelector
    request: CallRequest
    next_block: NextBlock | None = None
    """The predicted next block, if the client asked for `pending`. When it is set, the call runs in it and `selector` is ignored."""
    cpu_limit_ms: int = CPU_LIMIT_MS
    """CPU time up to which this node mines a transaction. The call's timeout is at least this long."""


class CreateAccessList(ClientCall[AccessOutcome], frozen=True):
    """Request for the access list of a simulated call, and the call's outcome with that list."""

    selector: BlockSelector
    request: CallRequest
    next_block: NextBlock | None = None
    """The predicted next block, if the client asked for `pending`. When it is set, the call runs in it and `selector` is ignored."""


class EstimateGas(ClientCall[Estimate], frozen=True):
    """Request for the lowest gas limit that lets a simulated call succeed. If the call always fails, the result describes the failure."""

    selector: BlockSelector
    request: CallRequest
    next_block: NextBlock | None = None
    """The predicted next block, if the client asked for `pending`. When it is set, the call runs in it and `selector` is ignored."""
    may_overtake: bool = False
    """If True and the call fails when run after other senders' pending transactions, estimate it as if it ran before them."""
    cpu_limit_ms: int = CPU_LIMIT_MS
    """CPU time above which this node would not mine the transaction. The estimate of a slower call fails."""


class PendingAccounts(ClientCall[tuple[AccountView, ...]], frozen=True):
    """Request for accounts in the `pending` state. Results are in request order."""

    next_block: NextBlock
    addresses: tuple[bytes, ...]


class PendingBlock(ClientCall[BlockView], frozen=True):
    """Request for the block that the pool's transactions would form now."""

    next_block: NextBlock


class PendingCode(ClientCall[bytes], frozen=True):
    """Request for an account's code in the `pending` state."""

    next_block: NextBlock
    address: bytes


class PendingStorage(ClientCall[tuple[bytes, ...]], frozen=True):
    """Request for the 32-byte values of (address, slot) pairs in the `pending` state. Results are in request order."""

    next_block: NextBlock
    slots: tuple[tuple[bytes, Big], ...]


class Simulate(ClientCall[tuple[SimulatedBlock, ...]], frozen=True):
    """Request to simulate a sequence of blocks, each holding calls and building on the previous block, as `eth_simulateV1` does."""

    selector: BlockSelector
    blocks: tuple[BlockToSimulate, ...]
    validation: bool
    """True to check the nonces and base fees of simulated calls, as for real transactions."""
    transfers: bool
    """True to emit a log for each value transfer."""
    next_block: NextBlock | None = None
    """The predicted next block, if the client asked for `pending`. Its transactions run first, and the simulation builds on them."""


class SimulateTransaction(ClientCall[SimulatedStep], frozen=True):
    """Request to simulate a transaction in the next block. This is the first step of shard_simulateTransaction."""

    next_block: NextBlock
    request: CallRequest


class SimulateDelivery(ClientCall[SimulatedStep], frozen=True):
    """Request to simulate the delivery of one cross-shard message, as part of shard_simulateTransaction."""

    next_block: NextBlock
    overlay: Overlay | None
    """The state after the simulation's earlier steps on this shard, or None if there were none."""
    receipt: bytes
    """The SSZ-encoded CrossShardReceipt."""
    is_funded: bool
    """True to raise a gas limit that is too low."""


class TraceCall(ClientCall[bytes], frozen=True):
    """Request for the JSON trace of a simulated call."""

    selector: BlockSelector
    request: CallRequest
    config: TraceConfig
    next_block: NextBlock | None = None
    """The predicted next block, if the client asked for `pending`. When it is set, the call runs in it and `selector` is ignored."""


class TraceTransaction(ClientCall[bytes | None], frozen=True):
    """Request for the JSON trace of a canonical transaction. The result is None if the transaction is unknown."""

    transaction_hash: bytes
    config: TraceConfig


class TraceBlock(ClientCall[bytes | None], frozen=True):
    """Request for the JSON traces of a block's transactions; None if the block is unknown. Block 0 fails with NOT_TRACEABLE."""

    selector: BlockSelector
    config: TraceConfig


class TransactionFrames(ClientCall[bytes | None], frozen=True):
    """Request for a transaction's call frames, as JSON in Parity's format. The result is None if the transaction is unknown."""

    transaction_hash: bytes


class BlockFrames(ClientCall[bytes | None], frozen=True):
    """Request for a block's call frames, as JSON in Parity's format. The result is None if the block is unknown."""

    selector: BlockSelector


class SearchFrames(ClientCall[bytes], frozen=True):
    """Request for the call frames that match a filter, as JSON in Parity's format. May fail with InvalidQuery (BAD_RANGE)."""

    wanted: TraceFilter


class ReplayBlock(ClientCall[bytes | None], frozen=True):
    """Request for the traces of a block's transactions, as JSON in Parity's format. The result is None if the block is unknown."""

    selector: BlockSelector
    config: TraceConfig


class DumpState(ClientCall[bytes], frozen=True):
    """Request for a dump of all accounts in a block's post-state, as compressed JSON. May fail with InvalidQuery (NO_PREIMAGE)."""

    selector: BlockSelector


class FindUsers(ClientCall[UsersPage], frozen=True):
    """Request to scan one page of accounts for contracts that delegate to an address in `group`, or have it in their code or storage."""

    group: tuple[bytes, ...]
    after: bytes | None


class FeeHistory(ClientCall[tuple[FeeHistoryBlock, ...]], frozen=True):
    """Request for the fees of up to `count` blocks ending at height `newest`, oldest first."""

    lane = Lane.FEES
    count: int
    newest: int
    percentiles: tuple[float, ...]


class Search(ClientCall[SearchPage], frozen=True):
    """Request for the transactions that involve an account, searching backwards or forwards from block `height`, nearest first."""

    address: bytes
    height: int
    count: int
    before: bool
    """True to search the blocks before `height`, False to search those after it."""


class SentBy(ClientCall[bytes | None], frozen=True):
    """Request for the hash of the transaction that an account sent with a given nonce."""

    address: bytes
    nonce: int


class Creator(ClientCall[tuple[bytes, bytes] | None], frozen=True):
    """Request for the hash of the transaction that created a contract, and the creator's address."""

    address: bytes
