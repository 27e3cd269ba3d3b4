"""Developer controls that set a token's balances and allowances by finding and overwriting the right storage slot."""

from __future__ import annotations

import logging
from contextlib import suppress

from node.executors.requests.calls import Call, CreateAccessList
from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.errors import SERVER, RpcError
from node.rpc.methods.dev.control_helpers import controls_of, parse_number
from node.rpc.methods.dev.silent_reverts import SUPPLY_REMEDY, read_word
from node.rpc.params.calls import parse_call
from node.rpc.params.forms import data, parse_address
from primitives.errors import ShardnetError
from primitives.hashing import keccak256
from primitives.support.log_events import LogEvent
from shard.operations import Operation, OperationKind

SLOTS_TRIED_MAX = 64
"""Maximum number of storage slots that are tried for one balance or allowance."""
_LOG = logging.getLogger(__name__)
_PROBE = 0x5EED_5EED_5EED
"""A test value that is written to candidate slots to find the one that a getter reads. It is small enough for narrow integer types."""


@dev_method("anvil_dealERC20(address, token, amount) -> null", aliases="anvil_setERC20Balance")
async def deal(context: Context, arguments: list[object]) -> object:
    """Sets an account's balance of a token. The total supply is unchanged."""
    await _set_result(context, "balanceOf(address)", arguments)
    with suppress(RpcError, ShardnetError):
        async with context.call_gate.passed():
            await _warn_of_supply(context, data(parse_address(arguments[1], "argument 1")), parse_number(arguments[2], "argument 2", 256))
    return None


async def _warn_of_supply(context: Context, token: str, balance: int) -> None:
    """Log a warning if a token moves between shards, and a dealt balance exceeds its supply here."""
    supply = await read_word(context, token, "totalSupply()")
    if supply is None or balance <= supply:
        return
    if None not in [await read_word(context, token, f"{name}(uint32)", context.chain) for name in ("sent", "arrived", "returned")]:
        text = f"the supply of token {{token}} on shard {{shard}} is {{supply}}, and no more can leave: {SUPPLY_REMEDY}"
        _LOG.warning(LogEvent("dealt_above_supply", text, token=token, shard=context.chain, supply=supply))


@dev_method("anvil_setERC20Allowance(address, spender, token, amount) -> null")
async def set_allowance(context: Context, arguments: list[object]) -> object:
    """Sets how much of an account's tokens a spender may transfer."""
    await _set_result(context, "allowance(address,address)", arguments)
    return None


async def _set_result(context: Context, getter: str, arguments: list[object]) -> None:
    """Edit a token's storage so that `getter`, such as `balanceOf`, returns a given amount.

    `arguments` holds the getter's own arguments, then the token's address, then the amount.
    """
    *keys, token = (parse_address(each, f"argument {index}") for index, each in enumerate(arguments[:-1]))
    amount = parse_number(arguments[-1], f"argument {len(arguments) - 1}", 256)
    controls = controls_of(context)
    call = {"to": data(token), "data": data(keccak256(getter.encode())[:4] + b"".join(key.rjust(32, b"\0") for key in keys))}

    async def returns(address: bytes, slot: bytes, value: int) -> bool:
        word = value.to_bytes(32, "big")
        request = parse_call(call, "the call", context.chain_id, 0, {data(address): {"stateDiff": {data(slot): data(word)}}})
        outcome = await context.shard().request(Call("latest", request))
        return outcome.success and outcome.output[:32] == word

    async with context.call_gate.passed():
        with context.execution():
            read = await context.shard().request(CreateAccessList("latest", parse_call(call, "the call", context.chain_id, 0)))
            places = [(address, slot) for address, slots in read.access_list for slot in slots][:SLOTS_TRIED_MAX]
            found = [place for place in places if await returns(*place, _PROBE) and await returns(*place, amount)]
    if not found:
        raise RpcError(SERVER, f"cannot find the storage slot that stores {getter} in token {data(token)}: use anvil_setStorageAt")
    await controls.operate(context.chain, Operation(OperationKind.STORAGE, found[0][0], amount, slot=int.from_bytes(found[0][1], "big")))
