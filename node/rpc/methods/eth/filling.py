"""eth_fillTransaction (docs/reference/json-rpc.md#eth_filltransaction).

viem uses it in place of separate requests for the nonce, the fees and the gas. So it must give the results of those requests.
"""

from __future__ import annotations

from node.backend.values import PooledTransaction
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import SERVER, Halted, RpcError, invalid_params
from node.rpc.methods.eth.execution import estimate_gas, max_priority_fee_per_gas
from node.rpc.params.calls import FEE_FIELDS, parse_call, parse_call_object, parse_numbers
from node.rpc.params.forms import data, parse_quantity
from node.rpc.render import render_pooled
from primitives.errors import InvalidTransaction
from primitives.hashing import keccak256
from shard.transactions.encoding import encode_unsigned
from shard.views import small

_WHERE = "argument 0"
_TYPES = (0, 1, 2, 4)


def _parse_type(fields: dict[str, object]) -> int | None:
    kind = None if fields.get("type") is None else parse_quantity(fields["type"], f"{_WHERE}, field type", 8)
    if kind is not None and kind not in _TYPES:
        raise invalid_params(f"invalid {_WHERE}, field type: want 0x0, 0x1, 0x2 or 0x4")
    return kind


async def _missing_fees(context: Context, given: dict[str, int], kind: int | None) -> dict[str, int]:
    """Return the fee fields that a transaction lacks, in wei per gas. The price or max fee is the next base fee plus the tip."""
    if "gasPrice" in given:
        return {}
    tip = given.get("maxPriorityFeePerGas")
    if tip is None:
        tip = int(str(await max_priority_fee_per_gas(context, [])), 16)
    fee = context.shard().heads().next_base_fee + tip
    if kind in (0, 1) and not given.keys() & {"maxFeePerGas", "maxPriorityFeePerGas"}:
        return {"gasPrice": fee}
    return {"maxFeePerGas": given.get("maxFeePerGas", fee), "maxPriorityFeePerGas": tip}


async def estimate_for_filling(context: Context, filled: dict[str, object], *, checks_fees: bool) -> int:
    """Estimate the gas with the fees, which a contract can read. Without `checks_fees`, accept fees that are too low or unaffordable."""
    try:
        return int(str(await estimate_gas(context, [filled, None, None])), 16)
    except (InvalidTransaction, Halted):
        if checks_fees or all(filled.get(name) is None for name in FEE_FIELDS):
            raise
    free = filled | dict.fromkeys(FEE_FIELDS)
    return int(str(await estimate_gas(context, [free, None, None])), 16)


@shard_method("eth_fillTransaction(call) -> object", cost=Cost.QUEUED, reads_history=False)
async def fill_transaction(context: Context, arguments: list[object]) -> object:
    """A transaction with its missing nonce, fees, gas and chain id filled in. It is neither signed nor sent."""
    fields = parse_call_object(arguments[0], _WHERE)
    kind = _parse_type(fields)
    numbers = parse_numbers(fields, _WHERE)
    numbers |= await _missing_fees(context, numbers, kind)
    is_anvil = DIALECT.get() is Dialect.ANVIL
    request = parse_call(fields | {name: hex(value) for name, value in numbers.items()}, _WHERE, context.chain_id, 0)
    if request.authorizations and request.to is None:
        raise RpcError(SERVER, "a transaction with an authorizationList cannot create a contract: set the field to")
    if "nonce" not in numbers:
        numbers["nonce"] = await context.shard().pending_nonce(request.sender)
    gas = request.gas
    if gas is None:
        gas = await estimate_for_filling(context, fields | {name: hex(value) for name, value in numbers.items()}, checks_fees=not is_anvil)
    raw = encode_unsigned(
        chain_id=context.chain_id,
        nonce=numbers["nonce"],
        fee=numbers["gasPrice"] if "gasPrice" in numbers else numbers["maxFeePerGas"],
        tip=numbers.get("maxPriorityFeePerGas"),
        gas=gas,
        to=request.to,
        value=small(request.value),
        data=request.data,
        access_list=request.access_list,
        authorizations=request.authorizations,
        is_typed=kind == 1 or (kind != 0 and fields.get("accessList") is not None),
    )
    # The decoder rejects a signature of zeros, so it gets one with r and s of 1. They are the last two bytes.
    rendered = render_pooled(PooledTransaction(raw[:-2] + b"\x01\x01", request.sender))
    return {"raw": data(raw), "tx": rendered | {"r": "0x0", "s": "0x0", "hash": data(keccak256(raw))}}
