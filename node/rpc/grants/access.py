"""The faucet's interface to a shard, which is the same whether this node or a peer runs the shard."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import NamedTuple, Protocol

from node.rpc.errors import SERVER, RpcError
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard.pool import DropReason

CHECK_BALANCE = "a peer has seen the transfer, so check the balance first"
"""The advice for a forwarded transfer that is given up. Commands and the explorer recognize its first four words."""


class LostTrackError(RpcError):
    """Raised if this node gives a grant up without knowing whether its transfer was mined, or will be."""

    def __init__(self, cause: str = "this node stopped following the shard's blocks", advice: str | None = None) -> None:
        super().__init__(SERVER, f"{cause}: if the coins do not arrive, request them again", advice=advice)


@dataclass(frozen=True, slots=True)
class Transfer:
    """A signed transaction that pays a grant."""

    raw: bytes
    nonce: int
    height: int
    """A height that the shard had reached when the transfer was signed. Only later blocks can include it."""
    is_forwarded: bool
    """True if this node did not run the shard when it signed the transfer."""

    @property
    def hash(self) -> bytes:
        return keccak256(self.raw)


class Fate(Enum):
    """The states of a transfer. Only `LOST` allows its grant to be signed again."""

    OPEN = auto()
    """No block has used the transfer's nonce."""
    PAID = auto()
    FAILED = auto()
    """A block includes the transfer as a failure."""
    LOST = auto()
    """A block is known to have given the nonce to another transaction."""
    DOUBTFUL = auto()
    """A peer reports that the nonce is used, but has neither a receipt for the transfer nor a proof of another transaction."""
    UNRECORDED = auto()
    """The nonce is used, and this node lacks blocks that may include the transfer."""


class Waiting(NamedTuple):
    """A pending transaction of the faucet's account. Its fees are in wei per gas."""

    nonce: int
    value: int
    fee_cap: int
    tip: int


class FaucetShard(Protocol):
    """One shard, as seen from the faucet's account. Any read may raise the errors of `ShardBackend`, or `Unhosted`."""

    is_remote: bool

    def height(self) -> int:
        """Return a height that the shard is known to have reached."""

    def base_fee(self) -> int:
        """Return the newest base fee that this node knows, in wei per gas."""

    def is_head_older(self, age_ms: int) -> bool:
        """Return whether the latest block is known to be older than `age_ms`."""

    def is_uncontested(self, transfer: Transfer) -> bool:
        """Return False if this node knows that a transfer is not pooled, or that another transaction has claimed its nonce."""

    async def latest_header(self) -> ShardHeader: ...

    async def balance(self) -> int:
        """Return the faucet's balance in wei."""

    async def pending_nonce(self) -> int: ...

    async def waiting(self) -> Sequence[Waiting]:
        """Return the pending transactions of the faucet's account, lowest nonce first."""

    async def has_code(self, address: bytes) -> bool: ...

    async def simulate(self, recipient: bytes, gas: int, tip: int) -> str | None:
        """Return why a grant would fail after the pooled transactions, or None. A fault of the payer is left for `submit` to report."""

    async def submit(self, raw: bytes) -> None:
        """Send a transfer to the pool. Raise `InvalidTransaction` only if it is certain that no other node has received the transfer."""

    async def is_pooled(self, transfer: Transfer) -> bool: ...

    async def is_pending(self, transfer: Transfer) -> bool:
        """Return whether a block may still include a transfer that nobody sends again. Raise `LostTrackError` like `fate`."""

    async def drop_reason(self, transfer: Transfer) -> DropReason | None:
        """Return why a transfer has left the pool, if that is on record."""

    async def fate(self, transfer: Transfer, *, is_polling: bool = False) -> Fate:
        """Return a transfer's state. Raise `LostTrackError` if it can no longer be found out.

        With `is_polling`, the state may be outdated by one poll interval.
        """
