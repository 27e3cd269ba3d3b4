"""What block work of a shard takes and gives."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

import msgspec

from primitives.blocks import ShardReference
from primitives.receipts import CrossShardReceipt
from shard.moving.records import RequiredStorage
from shard.views import Big


class BuildContext(msgspec.Struct, frozen=True):
    """All a new block takes from outside its shard; `of` makes it."""

    reference: bytes
    """SSZ of ShardReference: what the newest final beacon block says to the shard."""
    coinbase: bytes
    """The proposer's registered address."""
    epoch: int
    """c of the instance."""
    view: int
    proposer: int
    """Validator index."""
    timestamp: int
    """Seconds since 1970 when it is due; a parent's later one wins."""
    available: dict[int, tuple[bytes, ...]]
    """SSZ of the inbound receipts held here, by source, from the parent's cursor on."""
    work_ms_max: int | None = None
    """Processor time after which the block is full, so that others can execute it in time; None: no limit."""

    @classmethod
    def of(
        cls, reference: ShardReference, coinbase: bytes, epoch: int, view: int, proposer: int, timestamp: int,
        available: Mapping[int, tuple[CrossShardReceipt, ...]],
    ) -> BuildContext:  # fmt: skip
        """The same with its containers encoded."""
        encoded = {source: tuple([receipt.encode() for receipt in receipts]) for source, receipts in available.items()}
        return cls(reference.encode(), coinbase, epoch, view, proposer, timestamp, encoded)

    def receipts(self) -> dict[int, tuple[CrossShardReceipt, ...]]:
        """`available`, decoded."""
        return {source: tuple([CrossShardReceipt.decode(data) for data in receipts]) for source, receipts in self.available.items()}


class BlockResult(msgspec.Struct, frozen=True):
    """A valid, executed block."""

    hash: bytes
    parent: bytes
    number: int
    timestamp: int
    header: bytes
    """RLP of `primitives.headers.ShardHeader`."""
    summary: bytes
    """SSZ of `primitives.receipts.Summary` after the block."""
    gas_used: int
    base_fee: Big
    next_base_fee: Big
    """Of a child, wei a gas."""
    transaction_hashes: tuple[bytes, ...]
    """User transactions, in order."""
    senders: dict[bytes, tuple[int, Big]]
    """(nonce, balance) after the block of each account that sent in it, or whose nonce rose or balance fell by other means."""
    execution_ms: int
    supply: Big
    """Wei of all accounts after the block: the genesis supply and the change of balances of every block since."""


class RejectedTransaction(msgspec.Struct, frozen=True):
    """A candidate that cannot be in a child of this parent."""

    hash: bytes
    code: str
    """Code of its `TransactionReason`."""
    message: str


class FillProgress(msgspec.Struct, frozen=True):
    """How far a block is that takes transactions still."""

    waiting: int
    """Transactions that were offered and have not had their turn."""
    is_full: bool
    worked_ms: float
    """Processor time that its user transactions have taken."""
    rejected: tuple[RejectedTransaction, ...]
    too_slow: tuple[bytes, ...]
    """Hashes of transactions that alone took too long."""


class BuiltBlock(msgspec.Struct, frozen=True):
    """A block this node has built and executed."""

    block: bytes
    """SSZ of `primitives.blocks.ShardBlock`."""
    result: BlockResult
    rejected: tuple[RejectedTransaction, ...]
    too_slow: tuple[bytes, ...]
    """As in `Filled`: since that was last told."""
    received_more: int = 0
    """Receipts that it takes in beyond those that it has to."""


class EndedMove(msgspec.Struct, frozen=True):
    """A contract, or a group of them, whose move has ended."""

    source: int
    target: int
    outcome: str
    """`opened`: on its new shard. `returned`: it left and came back. `cancelled`: it never opened elsewhere."""


class FinalizedBlock(msgspec.Struct, frozen=True):
    """A block made canonical."""

    hash: bytes
    number: int
    timestamp: int
    transaction_hashes: tuple[bytes, ...]
    senders: dict[bytes, tuple[int, Big]]
    gas_used: int
    next_base_fee: Big
    receipts_delivered: int
    sent: dict[int, tuple[int, int]]
    """Outgoing receipts by destination: [first nonce, end nonce)."""
    programs_forgotten: int = 0
    """Contracts whose translations the engine has forgotten since the last block that told of some, as there were too many."""
    senders_recovered: int = 0
    """Senders that the executor has recovered from signatures since it last made blocks canonical."""
    gas: tuple[int, int, int] = (0, 0, 0)
    """Gas of the shard's own users, of credits, and of calls from other shards."""
    crossing: tuple[int, int] = (0, 0)
    """Transactions that sent messages to other shards; of them, those in which a contract called one there."""
    load_dropped: tuple[int, int] = (0, 0)
    """Entries of load and affinity that there was no room for, and transactions that the recorded load lacks."""
    moves: tuple[EndedMove, ...] = ()


class HeadInfo(msgspec.Struct, frozen=True):
    """Where a shard's store is."""

    result: BlockResult
    """Of the newest canonical block; for genesis `parent` is zero."""
    finalized_number: int
    """Height of the newest crosslinked block that the store was told of."""
    genesis_header: bytes
    genesis_supply: Big


class JoinStep(msgspec.Struct, frozen=True):
    """How far the state of a shard is that comes from peers."""

    wanted: tuple[tuple[tuple[int, bytes], ...], ...]
    """What to ask for next, by request: `shard.sync.nodes.Part`s."""
    nodes: int
    """Nodes and code that have come."""
    share: float
    """Part of all accounts that is here."""
    is_done: bool
    """Whether all is here and the balances are added up."""


class CopyState(StrEnum):
    """Of a contract that moves here."""

    UNDER_WAY = "under_way"
    DONE = "done"
    """Its code and storage are here."""
    REFUSED = "refused"
    """They are too large, or none. It never opens."""


class CopyStep(msgspec.Struct, frozen=True):
    """How far the storage of a contract is that moves here."""

    wanted: tuple[tuple[tuple[int, bytes], ...], ...]
    """As in `JoinStep`."""
    nodes: int
    state: CopyState

    @property
    def is_done(self) -> bool:
        """Whether there is nothing more to ask for."""
        return self.state is not CopyState.UNDER_WAY


class Leaving(msgspec.Struct, frozen=True):
    """A contract that is about to leave a shard."""

    target: int
    blocks: int
    """Until it can leave."""
    storage: RequiredStorage
    """As it is now."""


class MovingStorage(msgspec.Struct, frozen=True):
    """Storage that is on its way from or to a shard."""

    arrived: tuple[RequiredStorage, ...]
    """Of contracts that have come without theirs."""
    leaving: tuple[Leaving, ...]
