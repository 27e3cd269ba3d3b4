"""Decodes the `data` argument of a callback. Its types are those of the function that was called on the other shard."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from shardnet.client.abis import Abis, Decoded
from shardnet.client.abis.catalog import Owners

if TYPE_CHECKING:
    from primitives.callbacks import Outcome

_CALLBACK = "onCrossShardResult"


def outcome_in(call: Decoded | None) -> Outcome | None:
    """Return the outcome that a decoded callback receives, or None if `call` is another function."""
    if call is None or call.name != _CALLBACK or [each.type for each in call.arguments] != ["bytes32", "bool", "bytes"]:
        return None
    # Imported late: it loads SSZ, which would slow the start of every command that sends.
    from primitives.callbacks import Outcome

    call_id, success, data = (each.value for each in call.arguments)
    return Outcome.decode(bytes.fromhex(call_id[2:]) + bytes([success]) + bytes.fromhex(data[2:]), len(data))


def decode_outcome(abis: Abis, outcome: Outcome, data: bytes, owners: Owners) -> Decoded | None:
    """Return the return values or the error in `outcome`, or None if its data is empty, truncated or unknown.

    `data` is the call data of the cross-shard call, and `owners` are its callee. Both may be empty: an error needs neither.
    """
    if not outcome.returned:
        return None
    return abis.result(data, outcome.returned, owners) if outcome.success else abis.error(outcome.returned, owners)


def with_outcome(callback: Decoded, decoded: Decoded) -> Decoded:
    """Return a decoded callback whose last argument reads as `decoded`, such as `(1, 3)` or `SoldOut(2, 1)`."""
    *head, data = callback.arguments
    return replace(callback, arguments=(*head, replace(data, text=decoded.text)))
