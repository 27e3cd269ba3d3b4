"""A cross-shard call or callback, and how it has ended. The rules of delivery see only these, whichever interpreter runs the code."""

from __future__ import annotations

from collections.abc import Collection

import msgspec
from eth.exceptions import VMError

from shard.views import Log


class InboundCall(msgspec.Struct, frozen=True, gc=False):
    """The outermost message of a delivery. Its value is already minted to `to`, and its sender is also its origin."""

    gas: int
    price: int
    """Gas price in wei."""
    sender: bytes
    to: bytes
    value: int
    data: bytes
    code: bytes
    is_delegation: bool
    """True if the code comes from an EIP-7702 delegate."""


class Ending(msgspec.Struct, gc=False):
    """How an outermost frame has ended. Its changes are in the accounts. If it has failed, the caller must revert them."""

    error: type[VMError] | None
    output: bytes
    gas_left: int
    refund: int
    logs: tuple[Log, ...]
    touched: Collection[bytes]
    """Accounts that may be empty, and are then deleted (EIP-161). The frame's own account may be missing here."""
    destroyed: Collection[bytes]
