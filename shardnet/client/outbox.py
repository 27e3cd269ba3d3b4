"""What a transaction to Outbox says: a transfer to another shard, or a call there with the fee that pays for it."""

from __future__ import annotations

from dataclasses import dataclass

from primitives.errors import InvalidConfig, UserError
from primitives.rules import NEWEST, VERSIONS
from shardnet.client.rpc import ShardClient

GAS_MIN = 21_000
"""Of a call without data, and of a callback."""
FEE_MULTIPLE = 2
"""Of Outbox's quote: what a call offers, so that a base fee that grows does not stop it; what is not used comes back."""
CALLBACK_QUOTE_PERCENT = 125
"""Of the quote with a callback: what is attached for it, as the base fee may grow until the block."""
CALLBACK_HEAD_BYTES = 8
"""Of the data of a call with a callback."""
_CLOSED = 1 << 255
_RETURN_CLOSED = 1 << 254


@dataclass(frozen=True, slots=True)
class Call:
    """What a call on another shard needs besides its receiver and value."""

    gas: int
    """Gas limit there."""
    refund_to: str
    """Who gets what is left: of the fee, or of everything where the call fails."""
    data: bytes
    callback_gas: int | None = None
    """Gas to tell the sender of the outcome with; None: it is not told."""


@dataclass(frozen=True, slots=True)
class SourceTransaction:
    """The transaction on the source shard."""

    to: bytes
    value: int
    """Wei."""
    data: bytes


def transfer(shard: int, to: str, value: int) -> SourceTransaction:
    """Sends wei to an account of another shard."""
    from shard.contracts import OUTBOX, OUTBOX_CONTRACT

    return SourceTransaction(OUTBOX, value, OUTBOX_CONTRACT.encode_call("transfer", shard, to))


def call(rpc: ShardClient, shard: int, to: str, value: int, options: Call) -> SourceTransaction:
    """Calls an account of another shard with `value` wei and a fee of `FEE_MULTIPLE` quotes, or what pays for it and a callback.

    Raises:
        UserError: Outbox would refuse it.
    """
    from shard.contracts import OUTBOX, OUTBOX_CONTRACT
    from shard.system import call_with_callback

    outbox = "0x" + OUTBOX.hex()
    has_callback = options.callback_gas is not None
    query = ("quoteWithCallback", shard, options.gas, options.callback_gas) if has_callback else ("quote", shard, options.gas)
    quote = {"to": outbox, "data": "0x" + OUTBOX_CONTRACT.encode_call(*query).hex()}
    limits, terms, quoted, parameters = rpc.batch(
        [
            ("eth_getStorageAt", (outbox, hex(OUTBOX_CONTRACT.slots["limits"]), "latest")),
            ("eth_getStorageAt", (outbox, hex(OUTBOX_CONTRACT.slots["terms"] + shard), "latest")),
            ("eth_call", (quote, "latest")),
            ("beacon_getParameters", ()),
        ]
    )
    _check(int(limits, 16), int(terms, 16), shard, options)
    if options.callback_gas is not None:
        attached = value + int(quoted, 16) * CALLBACK_QUOTE_PERCENT // 100
        rules = VERSIONS.get(int(parameters.get("rulesVersion", "0x1"), 16), VERSIONS[NEWEST])
        details = (shard, to, value, options.gas, options.callback_gas, options.refund_to, options.data)
        return SourceTransaction(OUTBOX, attached, call_with_callback(rules, *details))
    fee = FEE_MULTIPLE * int(quoted, 16)
    arguments = (shard, to, value, options.gas, options.refund_to, options.data)
    return SourceTransaction(OUTBOX, value + fee, OUTBOX_CONTRACT.encode_call("send", *arguments))


def _check(limits: int, terms: int, shard: int, options: Call) -> None:
    data_max, gas_max, size = limits >> 128 & 2**64 - 1, limits >> 192, len(options.data)
    if options.callback_gas is not None:
        data_max -= CALLBACK_HEAD_BYTES
        if not GAS_MIN <= options.callback_gas <= gas_max:
            raise InvalidConfig("--callback-gas", f"{options.callback_gas} is out of range: a callback may have {GAS_MIN} to {gas_max}")
    if size > data_max:
        raise InvalidConfig("--data", f"{size} bytes are too many for a call on another shard, at most {data_max}")
    gas_min = GAS_MIN + 40 * size
    if not gas_min <= options.gas <= gas_max:
        raise InvalidConfig("--gas", f"{options.gas} is out of range: this call may have {gas_min} to {gas_max}")
    if terms & _CLOSED:
        raise UserError(f"shard {shard} has more messages waiting than it may: try again when it has taken some in")
    if options.callback_gas is not None and terms & _RETURN_CLOSED:
        raise UserError(f"shard {shard} has more messages waiting on the way back than it may: try again later, or without a callback")
