"""The interface through which a shard's production policy limits the work of a block."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol

from shard.results import BlockResult, BuildContext, BuiltBlock


class Limits(Protocol):
    """Sets the limits of this node's blocks on one shard. It hears what becomes of each block, so that it can adapt them."""

    keeps_sending_order: bool
    """True if slow transactions are retried oldest first, and a block retries all that it left out."""
    detects_endless_loops: bool
    """True to spend extra time on proving a transaction too slow, which helps the pool to recognize a flood."""
    hurries_proposals: bool
    """True to seal large blocks early, and to cut a backlog short. A block must then not become outdated while it waits."""

    @property
    def bytes_max(self) -> int | None:
        """The size at which a block is full, or None while links do not limit it."""

    @property
    def code_gas_max(self) -> int | None:
        """Code gas allowed in an ordinary block, or None for no limit."""

    def extra_code_gas(self, cpu_limit_ms: int) -> int:
        """Return the further code gas of a long view, whose slow transactions may take `cpu_limit_ms`."""

    def apply(self, context: BuildContext, above_head: Sequence[BlockResult]) -> BuildContext:
        """Return `context` with the limits of a new block. `above_head` lists that block's unfinalized ancestors."""

    def on_built(self, block_hash: bytes) -> None:
        """Note a block that the executor has built, whether or not it is proposed."""

    def on_proposed(self, built: BuiltBlock, delta_ms: int, *, has_all_stake: bool) -> None:
        """Note a proposal. `delta_ms` is the network delay that its view assumes. `has_all_stake` means that no other node votes."""

    def on_view(self, notarized: Callable[[], bytes]) -> None:
        """Note the start of a view. `notarized` returns the hash of the newest notarized block, which may cost a signature."""

    def on_final(self, block_hash: bytes) -> None:
        """Note a final block of any proposer."""
