"""The interface through which JSON-RPC controls a development chain (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Protocol

from node.admission.impersonated import Impersonated
from primitives.receipts import CrossShardReceipt
from shard.failures import Failure
from shard.operations import Operation
from shard.transactions import AccessList
from shard.views import SignedAuthorization

BlockFiller = Callable[[int], Awaitable[None]]
"""Adds the transactions of one new block of a reorg to the pool. Its argument counts the new blocks from 0."""


class Mining(Enum):
    """The mode that decides when a development chain produces shard blocks."""

    PACED = "paced"
    """Produce blocks at the network's normal block time."""
    AT_ONCE = "at_once"
    """Produce a block as soon as there is something to include (automine). This applies to both shards and the beacon chain."""
    HELD = "held"
    """Produce blocks only on request. Transactions wait in the pool until then."""


@dataclass(frozen=True, slots=True)
class UnsignedTransaction:
    """A transaction to send from an impersonated or unlocked account. The node chooses the nonce if it is None."""

    sender: bytes
    to: bytes | None
    """Recipient address, or None to create a contract."""
    value: int
    """Amount to transfer, in wei."""
    data: bytes
    gas: int
    fee: int
    """Maximum fee per gas in wei, or the gas price if `tip` is None."""
    tip: int | None
    nonce: int | None
    is_typed: bool = field(default=False, kw_only=True)
    """True if the transaction is not a legacy one even with a gas price and an empty access list."""
    access_list: AccessList
    authorizations: tuple[SignedAuthorization, ...] = ()
    """The EIP-7702 authorizations. Only a signed transaction can have them."""


class SnapshotsBackend(Protocol):
    """Takes and restores snapshots of all chains. The methods behave like `snapshot`, `revert` and `reset` of `ControlsBackend`."""

    async def take(self) -> int: ...

    async def revert(self, id: int) -> bool: ...

    async def reset(self) -> None: ...


class ControlsBackend(Protocol):
    """Commands for a development chain. Each returns once it has taken effect, and may raise Busy or Interrupted."""

    @property
    def reset_id(self) -> bytes:
        """An id that changes when the chains are reset to genesis. Snapshot reverts, restarts and pruning do not change it."""
        ...

    @property
    def impersonated(self) -> Impersonated:
        """The accounts that may send unsigned transactions at this node."""
        ...

    async def operate(self, shard: int, operation: Operation) -> None:
        """Apply a developer's edit to an account or to future blocks. Raise InvalidControl (IMPOSSIBLE) if the edit fails."""
        ...

    async def load(self, shard: int, operations: Sequence[Operation]) -> None:
        """Edit many accounts of a shard, as when loading a state dump. An edit that would lower a nonce is ignored.

        Raises:
            InvalidControl: IMPOSSIBLE: an edit cannot be applied. Earlier edits may stay applied.
        """
        ...

    async def add_balance(self, shard: int, address: bytes, wei: int) -> None:
        """Add `wei` to an account's balance. Raise InvalidControl (IMPOSSIBLE) if the edit fails."""
        ...

    async def send(self, shard: int, wanted: UnsignedTransaction, *, impersonates: bool = False) -> bytes:
        """Add an unsigned transaction to a shard's pool and return its hash.

        The sender must be an impersonated account. Pass `impersonates=True` to impersonate it for this transaction only.

        Raises:
            InvalidControl: NOT_IMPERSONATED.
            InvalidTransaction: the pool rejects it.
        """
        ...

    async def snapshot(self) -> int:
        """Snapshot all chains and return the snapshot's id. Raise InvalidControl (TOO_MANY_SNAPSHOTS, SNAPSHOTS_TOO_LARGE) at a limit."""
        ...

    async def revert(self, id: int) -> bool:
        """Restore a snapshot, then delete it and all later ones. Return False if the id is unknown."""
        ...

    async def reset(self) -> None:
        """Reset all chains to genesis and delete all snapshots."""
        ...

    async def roll_back(self, shard: int, depth: int, fill: BlockFiller | None = None) -> None:
        """Undo a shard's last `depth` blocks, and all blocks that depend on them. The transaction pool is not cleared.

        If `fill` is given, mine replacement blocks. It is called with each new block's index, and adds its transactions to the pool.
        Raise InvalidControl (TOO_MANY_BLOCKS) if the blocks are too old to undo. A failed rollback changes nothing.
        """
        ...

    def set_logging(self, enabled: bool) -> None:
        """Turn the printing of transactions on or off."""
        ...

    async def set_timestamp_interval(self, seconds: int | None) -> bool:
        """Set a fixed gap in seconds between shard block timestamps, or remove it with None. Return whether one was set before."""
        ...

    async def set_time(self, shard: int, timestamp: int) -> int:
        """Set the clock. Return the seconds it advanced. Raise InvalidControl (BAD_TIME) for a time before the latest block."""
        ...

    async def set_mining(self, mining: Mining) -> None: ...

    async def set_interval(self, interval_ms: int, *, automine: bool = False) -> None:
        """Mine a shard block every `interval_ms`. 0 disables interval mining. With `automine`, also mine transactions at once."""
        ...

    async def drop_transaction(self, shard: int, transaction_hash: bytes) -> bool:
        """Remove a transaction from a shard's pool. Return whether it was there."""
        ...

    async def drop_transactions(self, shard: int, sender: bytes | None) -> None:
        """Remove the transactions of `sender` from a shard's pool. If `sender` is None, empty the pool."""
        ...

    @property
    def mining(self) -> Mining:
        """The current mining mode. Both manual mining and interval mining are reported as `Mining.HELD`."""
        ...

    @property
    def interval_ms(self) -> int | None:
        """Milliseconds between blocks under interval mining, or None if it is off."""
        ...

    def check_mining(self, chain: int, count: int, interval_s: int, first_timestamp: int) -> None:
        """Raise InvalidControl if `count` blocks are too many for one request, or if the last one's timestamp would be too late."""

    async def mine(self, chain: int, count: int, interval_s: int, *, spaces_first: bool = False) -> int:
        """Mine and finalize `count` blocks now, and return the new height. Raise InvalidControl (TOO_MANY_BLOCKS) if `count` is too large.

        Shard block timestamps are `interval_s` seconds apart. If `spaces_first` is true, this gap also comes before the first new block.
        """
        ...

    async def settle(self) -> None:
        """Wait until all cross-shard messages are delivered, including any refunds, results and new messages that they trigger."""
        ...

    async def hold_messages(self, is_on: bool) -> None:
        """Pause or resume the delivery of cross-shard messages. When resuming under automine, wait until the backlog is delivered."""
        ...

    async def held_messages(self) -> list[CrossShardReceipt]:
        """Return the oldest cross-shard messages that are waiting for manual delivery, grouped by source and destination."""
        ...

    async def deliver_message(self, source: int, destination: int) -> CrossShardReceipt:
        """Mine a block that delivers a channel's oldest held message, and return the message. Raise InvalidControl if none is held."""
        ...

    async def fail_message(self, source: int, destination: int, failure: Failure) -> CrossShardReceipt:
        """Deliver a message as `deliver_message` does, but make it fail. Raise InvalidControl if a real network could not."""
        ...

    async def mine_round(self) -> list[int]:
        """Mine one block on each shard, without messages that these blocks send. Return the heights. May raise InvalidControl."""
        ...

    async def jump_epoch(self) -> int:
        """Mine beacon blocks until the next epoch has begun, and return its number. May raise InvalidControl (TOO_MANY_BLOCKS)."""
        ...

    async def increase_time(self, seconds: int) -> int:
        """Advance the clock for block timestamps, and return its total offset in seconds. May raise InvalidControl (BAD_TIME)."""
        ...

    async def set_next_timestamp(self, shard: int | None, timestamp: int) -> None:
        """Set the node's clock to `timestamp`, in Unix seconds. If a shard is given, its next block gets exactly this timestamp.

        Raises:
            InvalidControl: BAD_TIME: the timestamp is not later than the latest block's, or is after the year 9999.
        """
        ...
