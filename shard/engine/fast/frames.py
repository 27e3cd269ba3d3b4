"""Cheap replacements for py-evm's message and transaction context. They skip the validation of values that were already checked."""

from __future__ import annotations

import msgspec


class OutermostCall(msgspec.Struct, gc=False):
    """The top-level message of a transaction that calls a contract directly, without an EIP-7702 delegation."""

    gas: int
    storage_address: bytes
    sender: bytes
    value: int
    data: bytes
    code: bytes
    is_create: bool = False
    should_transfer_value: bool = True


class PlainContext(msgspec.Struct, gc=False):
    """The values that contracts can read of their transaction."""

    gas_price: int
    origin: bytes
