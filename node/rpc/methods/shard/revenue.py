"""The shard_getRevenue method: income that contracts report in events. Every endpoint serves it."""

from __future__ import annotations

import re

from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, network_method
from node.rpc.errors import invalid_params
from node.rpc.params.forms import data, parse_quantity
from node.rpc.revenue import STREAMS_MAX, read_incomes
from primitives.api.economy import Revenue, RevenueStream
from primitives.api.forms import Quantity

_WORD_BYTES = 32
_HASH = re.compile(r"0x[0-9a-fA-F]{64}", re.ASCII)


def _stream(value: object) -> bytes:
    """Parse an income category's 32-byte id. Accept hex, or a name such as "royalty"."""
    if isinstance(value, str):
        if _HASH.fullmatch(value):
            return bytes.fromhex(value[2:])
        try:
            name = value.encode("ascii")
        except UnicodeEncodeError:
            name = b""
        if 0 < len(name) <= _WORD_BYTES:
            return name.ljust(_WORD_BYTES, b"\0")
    raise invalid_params('invalid argument 0: want a stream name such as "royalty" (1 to 32 ASCII characters), or 32 bytes in hexadecimal')


def _name(stream: bytes) -> str | None:
    """Return a revenue stream's id as text, or None if it is not printable ASCII."""
    text = stream.rstrip(b"\0")
    return text.decode("ascii") if text and all(0x20 <= byte < 0x7F for byte in text) else None


@network_method("shard_getRevenue(stream?, epoch?) -> object", cost=Cost.QUEUED, forwarding=Forwarding.IF_PRUNED)
async def get_revenue(context: Context, arguments: list[object]) -> Revenue:
    """Income of contracts by revenue stream, summed from the `Paid` events in an epoch's finalized blocks."""
    stream = None if arguments[0] is None else _stream(arguments[0])
    head = context.backend.beacon_head()
    epoch = head.epoch if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 32)
    found, missing = await read_incomes(context, epoch, stream)
    listed = sorted(found.items(), key=lambda entry: (-entry[1].payments, entry[0]))[:STREAMS_MAX]
    return Revenue(
        epoch=Quantity(epoch),
        missing=[Quantity(number) for number in missing],
        streams=[
            RevenueStream(
                stream=data(name),
                name=_name(name),
                contract=data(contract),
                token=data(token) if any(token) else None,
                amount=Quantity(income.amount),
                payments=Quantity(income.payments),
            )
            for (contract, name, token), income in listed
        ],
    )
