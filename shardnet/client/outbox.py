"""Builds transactions to the Outbox contract, which sends cross-shard messages: coin transfers, and contract calls with their fee."""

from __future__ import annotations

from dataclasses import dataclass

from primitives.api.parameters import NetworkParameters
from primitives.errors import InvalidConfig, UserError
from primitives.rules import NEWEST, VERSIONS
from primitives.settings.message_limit import LIMIT_HINT
from shardnet.client.api.reading import parse
from shardnet.client.rpc import ShardClient

GAS_MIN = 21_000
"""Minimum gas limit of a cross-shard call or of its callback. A call's minimum also rises with the size of its data."""
FEE_MULTIPLE = 2
"""A cross-shard call prepays this many times the quoted fee, in case the base fee rises. The excess is refunded."""
CALLBACK_QUOTE_PERCENT = 125
"""A cross-shard call with a callback prepays this percentage of the quoted fee, in case the base fee rises."""
CALLBACK_HEAD_BYTES = 8
"""Bytes that the callback's gas limit takes up in a cross-shard call's data. They reduce the room for calldata."""
_CLOSED = 1 << 255
_RETURN_CLOSED = 1 << 254


@dataclass(frozen=True, slots=True)
class Call:
    """The gas limit, calldata and other options of a cross-shard call. The recipient and value are passed separately."""

    gas: int
    """The call's gas limit on the destination shard."""
    refund_to: str
    """The address that receives the unused fee, and also the value if the call fails."""
    data: bytes
    callback_gas: int | None = None
    """Gas limit of the callback that reports the outcome to the sender, or None for no callback."""


@dataclass(frozen=True, slots=True)
class SourceTransaction:
    """The recipient, value in wei and data of a transaction to send on the source shard, such as a call to the Outbox contract."""

    to: bytes
    value: int
    data: bytes


def transfer(shard: int, to: str, value: int) -> SourceTransaction:
    """Return the Outbox transaction that sends `value` wei to an account on another shard."""
    from shard.contracts import OUTBOX, OUTBOX_CONTRACT

    return SourceTransaction(OUTBOX, value, OUTBOX_CONTRACT.encode_call("transfer", shard, to))


def call(rpc: ShardClient, shard: int, to: str, value: int, options: Call) -> SourceTransaction:
    """Return the Outbox transaction that calls `to` on another shard with `value` wei. Raise UserError if Outbox would reject it."""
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
            ("eth_call", (quote, "pending")),  # An idle shard's latest block may have an old base fee of the destination.
            ("beacon_getParameters", ()),
        ]
    )
    _check(int(limits, 16), int(terms, 16), shard, options)
    if options.callback_gas is not None:
        attached = value + int(quoted, 16) * CALLBACK_QUOTE_PERCENT // 100
        rules = VERSIONS.get(parse("beacon_getParameters", parameters, NetworkParameters).rules_version, VERSIONS[NEWEST])
        details = (shard, to, value, options.gas, options.callback_gas, options.refund_to, options.data)
        return SourceTransaction(OUTBOX, attached, call_with_callback(rules, *details))
    fee = FEE_MULTIPLE * int(quoted, 16)
    arguments = (shard, to, value, options.gas, options.refund_to, options.data)
    return SourceTransaction(OUTBOX, value + fee, OUTBOX_CONTRACT.encode_call("send", *arguments))


def _check(limits: int, terms: int, shard: int, options: Call) -> None:
    data_max = limits >> 128 & 2**64 - 1
    gas_max = limits >> 192
    size = len(options.data)
    if options.callback_gas is not None:
        data_max -= CALLBACK_HEAD_BYTES
        if not GAS_MIN <= options.callback_gas <= gas_max:
            raise InvalidConfig("--callback-gas", f"{options.callback_gas} is out of range: give the callback {GAS_MIN} to {gas_max} gas")
    if size > data_max:
        raise InvalidConfig("--data", f"the data has {size} bytes, but a call on another shard is limited to {data_max}")
    gas_min = GAS_MIN + 40 * size
    if not gas_min <= options.gas <= gas_max:
        raise InvalidConfig("--gas", f"{options.gas} is out of range: give this call {gas_min} to {gas_max} gas")
    if terms & _CLOSED:
        raise UserError(f"shard {shard} has too many undelivered messages: try again when it has processed some ({LIMIT_HINT})")
    if options.callback_gas is not None and terms & _RETURN_CLOSED:
        problem = f"shard {shard} has too many undelivered messages to the calling shard"
        raise UserError(f"{problem}: retry later, or omit --callback-gas ({LIMIT_HINT})")
