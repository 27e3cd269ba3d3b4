"""Checks a recipient before coins or call data are sent to it (docs/guide/calling.md#checks-before-sending).

A cross-shard transfer runs no code, so a contract cannot reject it, and may be unable to spend the coins. A contract is therefore paid by
a call without data, which runs its `receive` and is refunded if that reverts. An EIP-7702 account counts as an EOA for payments, because
its key can spend on every shard.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

import click

from primitives.errors import UserError
from primitives.evm.proxies import DELEGATION_PREFIX
from primitives.support.texts import printable
from shardnet.client.abis import Abis
from shardnet.client.abis.proxies import error_owners, is_precompile
from shardnet.client.api.network import get_shard_count
from shardnet.client.api.parameters import get_parameters
from shardnet.client.calls import address_of
from shardnet.client.format import with_checksum
from shardnet.client.outbox import Call
from shardnet.client.rpc import CallRefused, Client, ShardClient, check_shards
from shardnet.client.traces.calls import describe_failure, from_hex
from shardnet.client.tracker import TransactionRequest, TransactionTracker

GAS_MARGIN_FACTOR = 2
"""The call gets at least this multiple of the simulated gas, because the contract's state can change before the delivery."""
_DELEGATION_PREFIX = "0x" + DELEGATION_PREFIX.hex()
_OVERRIDE = "or add --allow-loss to send anyway"
_ACCOUNT_METHODS = ("eth_getCode", "eth_getTransactionCount")
Chain = tuple[str, ShardClient]
"""A chain's name for the user, and its client."""

allow_loss_option = click.option("--allow-loss", is_flag=True, help="Skip the checks of the recipient, although funds may then be lost.")


class _Account(NamedTuple):
    code: str
    """The code in hexadecimal."""
    is_unused: bool
    """True if the address has neither code nor a transaction of its own, so nothing shows that anybody can spend from it."""


def checked_request(client: Client, request: TransactionRequest, abis: Callable[[], Abis]) -> TransactionRequest:
    """Return the request to send: a cross-shard transfer to a contract becomes a call. Raise UserError if the recipient is unsafe."""
    check_shards(client, {"--shard": request.shard, "--to-shard": request.to_shard})
    recipient = _read_account(client, request.to, request.to_shard)
    if request.data:
        _require_code(client, request.to, request.to_shard, recipient.code)
    elif recipient.is_unused:
        _search_other_shards(client, request.to, request.to_shard)
    elif request.shard != request.to_shard and request.call is None and _is_contract(recipient.code):
        return _as_call(client, request, abis)
    return request


def _read_account(client: Client, address: str, shard: int) -> _Account:
    """Read an account on a shard. A deployment that is still in the mempool counts."""
    try:
        code, nonce = ShardClient(client, shard).batch([(method, (address, "pending")) for method in _ACCOUNT_METHODS])
    except CallRefused as error:
        problem = f"cannot check the recipient on shard {shard}, nothing was sent ({error.message})"
        raise UserError(f"{problem}: try again or use another node, {_OVERRIDE}") from error
    # An address without code that has sent a transaction has a key.
    return _Account(code, is_unused=code == "0x" and int(nonce, 16) == 0)


def _is_contract(code: str) -> bool:
    return code != "0x" and not code.startswith(_DELEGATION_PREFIX)


def _require_code(client: Client, address: str, shard: int, code: str) -> None:
    """Raise UserError if a call to `address`, which has `code`, would run nothing."""
    if code.startswith(_DELEGATION_PREFIX):
        code = _read_account(client, "0x" + code.removeprefix(_DELEGATION_PREFIX), shard).code
    if code == "0x" and not is_precompile(address):
        problem = f"{with_checksum(address)} has no code on shard {shard}, so the call would run nothing"
        raise UserError(f"{problem}, nothing was sent: check the address and the shard, {_OVERRIDE}")


def require_no_contract_elsewhere(client: Client, address: str, shard: int) -> None:
    """Raise UserError if `address` has no code on `shard`, but is a contract on another one."""
    if _read_account(client, address, shard).is_unused:
        _search_other_shards(client, address, shard)


def _search_other_shards(client: Client, address: str, shard: int) -> None:
    """Raise UserError if `address` is a contract on any shard but `shard`. A shard that is down must not stop payments on the others."""
    for other in range(get_shard_count(client)):
        with suppress(CallRefused):
            if other != shard and _is_contract(ShardClient(client, other).call("eth_getCode", address, "pending")):
                raise _missing_contract(address, f"shard {other}", f"shard {shard}")


def require_no_contract_left_behind(address: str, source: Chain, destination: Chain) -> None:
    """Raise UserError if `address` is a contract on the chain that the funds leave, but has no code on the one where they arrive."""
    here, there = (rpc.call("eth_getCode", address, "latest") for _, rpc in (source, destination))
    if _is_contract(here) and there == "0x":
        raise _missing_contract(address, source[0], destination[0])


def require_no_contract(address: str, chain: Chain, destination: str) -> None:
    """Raise UserError if `address` is a contract on `chain`. Use this if the code on the chain called `destination` cannot be read."""
    name, rpc = chain
    if _is_contract(rpc.call("eth_getCode", address, "latest")):
        problem = f"{with_checksum(address)} is a contract on {name}, and may not exist on {destination}"
        raise UserError(f"{problem}, nothing was sent: specify an EOA, {_OVERRIDE}")


def _missing_contract(address: str, found: str, destination: str) -> UserError:
    problem = f"{with_checksum(address)} is a contract on {found}, but has no code on {destination}"
    return UserError(f"{problem}, nothing was sent: check the destination, or deploy the contract there first, {_OVERRIDE}")


def _as_call(client: Client, request: TransactionRequest, abis: Callable[[], Abis]) -> TransactionRequest:
    """Return a transfer to a contract as a call without data. Raise UserError if a simulation shows that the contract rejects it."""
    from primitives.receipts import RECEIVE_GAS  # slow to import

    assert request.key is not None, "the faucet pays within a shard"
    gas_max = int(get_parameters(client).receipt_gas_max)
    call = Call(min(RECEIVE_GAS, gas_max), address_of(request.key).lower(), b"")
    _, simulation = TransactionTracker(client, replace(request, call=call), 0).simulate()
    delivery = simulation.messages[0].delivery if simulation.messages else None
    if delivery is None:
        # A node that lacks one of the shards cannot tell. If the contract rejects the coins, they are refunded.
        return replace(request, call=replace(call, gas=gas_max))
    if delivery.gas_needed is None:
        output = from_hex(delivery.output)
        owners = error_owners(ShardClient(client, request.to_shard), abis(), request.to, "latest", output)
        reason = printable(describe_failure(abis(), delivery.error or "failed", output, owners))
        problem = f"the contract {with_checksum(request.to)} on shard {request.to_shard} rejects this transfer, nothing was sent ({reason})"
        raise UserError(f"{problem}: specify the function to call, or add --allow-loss to pay it without running its code")
    gas = max(call.gas, GAS_MARGIN_FACTOR * int(delivery.gas_needed))
    return replace(request, call=replace(call, gas=min(gas, gas_max)))
