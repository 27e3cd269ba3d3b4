"""The dev_sendTestTransaction method (docs/reference/json-rpc.md#dev_sendtesttransaction).

It reads and sends through the endpoint's ordinary methods. For a shard that this node does not run, those methods go to a peer, which
therefore gets only a signed transaction.
"""

from __future__ import annotations

import secrets
from contextlib import suppress

import msgspec

from node.rpc.context import Context
from node.rpc.declarations import Cost, dev_method
from node.rpc.errors import BUSY, PeerBusy, RpcError, Unhosted, invalid_params
from node.rpc.methods.dev.controls import parse_sender
from node.rpc.params.calls import parse_call
from node.rpc.params.forms import data, parse_object, parse_quantity
from node.rpc.remote_shards import UNDECODABLE
from primitives.hashing import keccak256
from shard.transactions.encoding import encode_signed
from shard.views import small

_WHERE = "argument 0"
_FIELDS = ("from", "to", "value", "data", "input", "gas", "chainId")
"""The fields that a client may set. Without a nonce and fees, it cannot replace or block the transactions of the account's other users."""
_NAME_CHARACTERS_MAX = 40
_FEE_CAP_FACTOR = 2
"""The max fee per gas, as a multiple of the suggested gas price. The explorer's transfer form reserves the same amount."""
_SALT_WEI_MAX = 2**24
"""Largest random amount that is taken off the max fee per gas. It is under 0.02 gwei."""


@dev_method("dev_sendTestTransaction(call) -> string", cost=Cost.QUEUED, is_control=False)
async def send_test_transaction(context: Context, arguments: list[object]) -> object:
    """Signs a transaction with the key of a public test account, sends it, and returns its hash."""
    account = context.public_accounts.require(parse_sender(arguments[0]))
    fields = _parse_fields(arguments[0])
    call = parse_call(fields, _WHERE, context.chain_id, 0)
    gas = await _read_number(context, "eth_estimateGas", fields) if call.gas is None else call.gas
    fee = _FEE_CAP_FACTOR * await _read_number(context, "eth_gasPrice")
    if not context.backend.runs_all_validators():
        fee = _salted(fee)
    tip = min(fee, await _read_number(context, "eth_maxPriorityFeePerGas"))
    async with context.public_accounts.turn(context.chain, account):
        nonce = await _read_number(context, "eth_getTransactionCount", data(account.address), "pending")
        raw = encode_signed(
            account.key,
            chain_id=context.chain_id,
            nonce=nonce,
            fee=fee,
            tip=tip,
            gas=gas,
            to=call.to,
            value=small(call.value),
            data=call.data,
        )
        return await _send(context, raw)


def _salted(fee: int) -> int:
    """Return a max fee with a random part, so that the transaction differs from any that another node signs for the same nonce.

    Two requests would otherwise get one hash and one successful receipt, although only one of them is paid. The salt is subtracted, so
    that an account can still send all but the reserved amount. A very low fee is raised first, to leave room for that.
    """
    return max(fee, 4 * _SALT_WEI_MAX) - 1 - secrets.randbelow(_SALT_WEI_MAX)


def _parse_fields(value: object) -> dict[str, object]:
    """Return the fields of a transaction that are not null. Raise `RpcError` for any field outside `_FIELDS`."""
    fields = {name: field for name, field in parse_object(value, _WHERE, "a call object").items() if field is not None}
    for name in fields:
        if name not in _FIELDS:
            fix = f"give only {', '.join(_FIELDS)}, or sign the transaction yourself"
            raise invalid_params(f"invalid {_WHERE}: the field {name[:_NAME_CHARACTERS_MAX]} is not supported: {fix}")
    return fields


async def _read_number(context: Context, name: str, *arguments: object) -> int:
    """Call one of the endpoint's methods, and return the quantity that it returns. Raise `RpcError` if a peer returns anything else."""
    method = context.methods[name]
    omitted = [None] * (method.required + method.optional - len(arguments))
    result = await method.handler(context, [*arguments, *omitted])
    if isinstance(result, str):
        return int(result, 16)
    assert isinstance(result, msgspec.Raw), "any other result comes from a peer"
    with suppress(RpcError, *UNDECODABLE):
        return parse_quantity(msgspec.json.decode(result, type=str), name)
    raise RpcError(BUSY, f"busy: a peer for shard {context.chain} sent an invalid response, try again")


async def _send(context: Context, raw: bytes) -> str:
    """Submit a signed transaction, and return its hash."""
    sent = data(keccak256(raw))
    try:
        await context.methods["eth_sendRawTransaction"].handler(context, [data(raw)])
    except (PeerBusy, Unhosted) as failure:
        error = failure.error if isinstance(failure, PeerBusy) else failure
        if error.advice is not None:
            # The usual advice is to send the same signed transaction again, but this client does not have it.
            error.advice = f"a peer may have accepted the transaction: look up {sent} before you repeat the request"
        raise
    return sent
