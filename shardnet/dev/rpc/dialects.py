"""Makes some RPC methods of `shardnet dev` behave as in anvil and Hardhat (docs/reference/json-rpc.md#dialects)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import Any

import msgspec

from consensus.beacon.crosslinks import GAS_AND_TIME_LIMIT
from node.rpc.context import Context, Handler, Method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import Halted, RpcError
from node.rpc.methods.eth import execution
from node.rpc.methods.eth.blocks import get_block_by_number
from node.rpc.params.calls import FEE_FIELDS, parse_call_object, parse_numbers
from node.rpc.params.forms import data, parse_address
from primitives.errors import InvalidQuery, InvalidTransaction, QueryReason, TransactionReason
from shardnet.dev.rules import DevParameters

Wrapper = Callable[[Handler, Context, list[Any]], Awaitable[object]]
"""A function that serves a call with the help of the method's ordinary handler."""


def adapt(methods: dict[str, Method], *, is_anvil: bool, suggests_tip: bool = True) -> dict[str, Method]:
    """Adapt the JSON-RPC methods for `shardnet dev`. With `is_anvil`, their results use the same JSON types as anvil's."""
    methods = _wrapped(methods, _WRAPPERS)
    if "eth_sendRawTransaction" in methods:
        # Hardhat gets the error of each transaction that fails, so its batches run call by call.
        sending = replace(methods["eth_sendRawTransaction"], joins=lambda context: DIALECT.get() is not Dialect.HARDHAT)
        methods |= {"eth_coinbase": Method(coinbase), "eth_sendRawTransaction": sending}
        if not suggests_tip:
            methods["eth_gasPrice"] = methods["eth_baseFee"]
        if is_anvil:
            methods["hardhat_dropTransaction"] = methods["anvil_dropTransaction"]
    return _wrapped(methods, {name: partial(_converted, convert) for name, convert in _ANVIL_RESULTS.items()}) if is_anvil else methods


def _wrapped(methods: dict[str, Method], wrappers: dict[str, Wrapper]) -> dict[str, Method]:
    def wrap(wrapper: Wrapper, method: Method) -> Method:
        async def handle(context: Context, arguments: list[object]) -> object:
            return await wrapper(method.handler, context, arguments)

        return replace(method, handler=handle)

    return {name: wrap(wrappers[name], method) if name in wrappers else method for name, method in methods.items()}


async def _converted(convert: Callable[[Any], object], handler: Handler, context: Context, arguments: list[Any]) -> object:
    result = await handler(context, arguments)
    return None if result is None else convert(result)


async def coinbase(context: Context, arguments: list[object]) -> object:
    """eth_coinbase: Recipient of the next block's tips."""
    block: Any = await get_block_by_number(context, ["pending", False])
    return block["miner"]


async def _logs(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Serve eth_getLogs more leniently than geth: accept a block range that is empty or extends past the newest block."""
    try:
        return await handler(context, [_trimmed(arguments[0])])
    except InvalidQuery as error:
        if error.reason is QueryReason.BEYOND_HEAD:
            return await _logs(handler, context, [arguments[0] | {"toBlock": "latest"}])
        if error.reason is QueryReason.BAD_RANGE:
            return []
        raise


def _trimmed(criteria: Any) -> Any:
    """When imitating anvil, strip trailing wildcards from a filter's topics, so that logs with fewer topics also match."""
    if DIALECT.get() is not Dialect.ANVIL or not isinstance(criteria, dict) or not isinstance(topics := criteria.get("topics"), list):
        return criteria
    return criteria | {"topics": topics[: max((index + 1 for index, topic in enumerate(topics) if topic not in (None, [])), default=0)]}


async def _subscribe(handler: Handler, context: Context, arguments: list[Any]) -> object:
    return await handler(context, [arguments[0], _trimmed(arguments[1])])


async def _new_filter(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Create a log or block filter. Its first poll starts at `fromBlock`, which for Hardhat defaults to the latest block."""
    id: Any = await handler(context, [*map(_trimmed, arguments)])
    created = context.hub.filters[context.chain].get(id)
    is_hardhat = DIALECT.get() is Dialect.HARDHAT
    first = "latest" if created.criteria is None else created.criteria.first
    if isinstance(first, int) or first == "earliest":
        created.next = first if isinstance(first, int) else 0
    elif is_hardhat:
        created.next -= 1
        created.criteria = created.criteria and msgspec.structs.replace(created.criteria, first=created.next)
    return id


async def _filter(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Poll a filter. When imitating Hardhat, return null for an unknown filter id instead of an error."""
    if DIALECT.get() is Dialect.HARDHAT and isinstance(arguments[0], str):
        try:
            context.hub.filters[context.chain].get(arguments[0])
        except RpcError:
            return None
    return await handler(context, arguments)


async def _call(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Simulate a call. If the fee is too low, waive the base fee (anvil, Hardhat). If the sender lacks funds, add them (Hardhat)."""
    try:
        return await handler(context, arguments)
    except InvalidTransaction as error:
        call, block, accounts, header = arguments
        if error.reason is TransactionReason.FEE_BELOW_BASE and DIALECT.get() is not Dialect.GETH and not header:
            return await _call(handler, context, [call, block, accounts, {"baseFeePerGas": "0x0"}])
        if error.reason is not TransactionReason.INSUFFICIENT_FUNDS or DIALECT.get() is not Dialect.HARDHAT:
            raise
        return await handler(context, [call, block, _funded(call, accounts, error.details["cost"]), header])


def _sender(call: Any) -> object:
    return parse_call_object(call, "argument 0").get("from")


def _funded(call: Any, accounts: Any, wei: int) -> dict[str, Any]:
    """Return the state overrides `accounts` of a valid call, with a balance of `wei` for its sender."""
    sender = data(parse_address(_sender(call) or data(bytes(20)), "argument 0, field from"))
    overrides = {address.lower(): account for address, account in (accounts or {}).items()}
    return overrides | {sender: overrides.get(sender, {}) | {"balance": hex(min(wei, 2**256 - 1))}}


def _cost_max(call: Any) -> int:
    """Return an amount in wei that pays for a valid call's value, and for any amount of gas."""
    numbers = parse_numbers(parse_call_object(call, "argument 0"), "argument 0")
    return numbers.get("value", 0) + GAS_AND_TIME_LIMIT * numbers.get("gasPrice", numbers.get("maxFeePerGas", 0))


async def _estimate(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Estimate gas. A call needs no funds if it has no sender, or comes from Hardhat."""
    call, block, accounts, header = arguments
    try:
        return await _call(handler, context, arguments)
    except (InvalidTransaction, Halted) as error:
        lacks_funds = error.message.startswith(("insufficient funds", "gas required exceeds allowance"))
        if not (lacks_funds and _cost_max(call) and (_sender(call) is None or DIALECT.get() is Dialect.HARDHAT)):
            raise
    return await _call(handler, context, [call, block, _funded(call, accounts, _cost_max(call)), header])


async def _access_list(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Serve eth_createAccessList. When imitating anvil, waive a base fee that is too high, and return a failed call's error."""
    if DIALECT.get() is not Dialect.ANVIL:
        return await handler(context, arguments)
    try:
        found: Any = await handler(context, arguments)
    except InvalidTransaction as error:
        if error.reason is not TransactionReason.FEE_BELOW_BASE:
            raise
        free = arguments[0] | dict.fromkeys(FEE_FIELDS)
        return await _access_list(handler, context, [free, *arguments[1:]])
    if "error" in found:  # The field has only the text. The same call raises the error with its code and data.
        await execution.call(context, [arguments[0] | {"accessList": found["accessList"]}, *arguments[1:]])
    return found


async def _network(handler: Handler, context: Context, arguments: list[Any]) -> object:
    """Serve shard_getNetwork, with the value of `--code-size-limit` if the chains have one."""
    found: Any = await handler(context, arguments)
    parameters = context.backend.genesis.parameters
    limit = parameters.code_bytes_max if isinstance(parameters, DevParameters) else None
    return found if limit is None else found | {"codeSizeLimit": hex(limit)}


def _receipt(receipt: Any) -> object:
    """For Hardhat, remove the contract address from the receipt of a failed creation."""
    return receipt | {"contractAddress": None} if DIALECT.get() is Dialect.HARDHAT and receipt["status"] == "0x0" else receipt


_WRAPPERS: dict[str, Wrapper] = {
    "shard_getNetwork": _network,
    "eth_getLogs": _logs,
    "eth_subscribe": _subscribe,
    "eth_newFilter": _new_filter,
    "eth_newBlockFilter": _new_filter,
    "eth_getFilterChanges": _filter,
    "eth_getFilterLogs": _filter,
    "eth_call": _call,
    "eth_estimateGas": _estimate,
    "eth_createAccessList": _access_list,
    "eth_getTransactionReceipt": partial(_converted, _receipt),
    **dict.fromkeys(("eth_getBlockByNumber", "eth_getBlockByHash"), partial(_converted, lambda block: block | {"totalDifficulty": "0x0"})),
}
_PREFIXES = ("anvil", "hardhat", "evm")
_WITHOUT_RESULT = """
    mine reset setBalance setNonce setAccountNonce setCode setCoinbase impersonateAccount stopImpersonatingAccount autoImpersonateAccount
    setAutomine setIntervalMining setNextBlockTimestamp setNextBlockBaseFeePerGas
""".split()
_ANVIL_RESULTS: dict[str, Callable[[Any], object]] = {
    **{f"{prefix}_{name}": lambda _: None for prefix in _PREFIXES for name in _WITHOUT_RESULT if (prefix, name) != ("evm", "mine")},
    **{f"{prefix}_increaseTime": lambda seconds: int(seconds, 16) for prefix in _PREFIXES},
    "anvil_nodeInfo": lambda info: info | {"environment": info["environment"] | {"gasLimit": hex(info["environment"]["gasLimit"])}},
    "eth_feeHistory": lambda history: {"reward": []} | history,
}
"""Converts a method's result to anvil's. Other methods already return anvil's types."""
