"""Locates contracts: the shards that a contract is or was on, with the block numbers of its arrival and departure."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import msgspec

from node.executors.requests.calls import Creator
from node.executors.requests.reads import Code
from node.rpc.context import Context
from node.rpc.errors import RpcError
from node.rpc.history import has_pruned_history
from node.rpc.nesting import decode_result
from node.rpc.params.forms import data
from node.rpc.shard_reads import stored_logs
from primitives.errors import Interrupted, InvalidQuery
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.moving.stubs import decode_stub
from shard.transactions.rlp import creation_address
from shard.views import LogFilter, LogView

LOOKUP_ERRORS = (RpcError, InvalidQuery, Interrupted, ValueError, KeyError, TypeError)
"""Exceptions which mean that a shard cannot be reached, or that a peer's response is malformed. A busy shard fails the call instead."""
CREATIONS_MAX = 32
"""Number of a deployer's most recent transactions that are checked for contract creations."""


@dataclass(frozen=True, slots=True)
class Home:
    """A period during which a contract lived on one shard. The period may still be ongoing."""

    shard: int
    code: bytes
    """The contract's code on this shard. Empty if the contract has moved away permanently."""
    since: int | None
    """Number of the first block in which the contract was callable on this shard, after deployment or a move. None if unknown."""
    until: int | None = None
    """Number of the block in which the contract left for another shard. None if it is still here."""


async def read_code(context: Context, shard: int, address: bytes) -> bytes | None:
    """Return an account's code on a shard, or None if the shard cannot be read."""
    here = context.backend.shard(shard)
    try:
        if here is not None:
            return await here.request(Code("latest", address))
        found = await _call_peer(context, shard, "eth_getCode", data(address), "latest")
        return bytes.fromhex(found[2:]) if isinstance(found, str) else None
    except LOOKUP_ERRORS:
        return None


async def find_home(context: Context, shard: int, address: bytes) -> Home | None:
    """Return the period during which a contract lived on `shard`, with its code. Return None if it is not known to have lived there."""
    code = await read_code(context, shard, address)
    if not code:
        return None
    sign = decode_stub(code)
    since = await _since(context, shard, address)
    if sign is None:
        opened = await _moved(context, shard, address, "Arrived", "Opened")
        return Home(shard, code, since if opened is None else opened)
    until = await _moved(context, shard, address, "Requested", "Closed")
    # Without a departure, the sign marks a contract that is about to open here.
    return None if until is None else Home(shard, sign.behind, since, until)


async def _moved(context: Context, shard: int, address: bytes, announced: str, happened: str) -> int | None:
    """Return the last block that logged the event `happened` for a move of this contract, or None.

    That event carries only a move id. The earlier event `announced` tells which contracts belong to the move.
    """
    first, last = (MOVER_CONTRACT.topics[name] for name in (announced, happened))
    name = address.rjust(32, b"\0")

    def newest(logs: Sequence[LogView]) -> int | None:
        # A `happened` event names only the move. The `announced` event of the same move lists its contracts.
        moves = {log.topics[1] for log in logs if log.topics[0] == first and name in log.data}
        return max((log.block_number for log in logs if log.topics[0] == last and log.topics[1] in moves), default=None)

    wanted = LogFilter(addresses=(MOVER,), topics=((first, last),))
    try:
        return newest(await stored_logs(context, shard, wanted, asks_peers=True, is_enough=lambda logs: newest(logs) is not None))
    except LOOKUP_ERRORS:
        return None


async def count_created(context: Context, deployer: bytes) -> dict[int, int]:
    """Count, for each hosted shard, the contracts that `deployer` created recently. Only contracts that still have code count."""
    found = {}
    for number, shard in context.hosted():
        account = None if shard is None else (await shard.accounts([("latest", deployer)]))[0]
        if shard is None or account is None:
            continue
        nonces = range(max(0, account.nonce - CREATIONS_MAX), account.nonce)
        accounts = await shard.accounts([("latest", creation_address(deployer, nonce)) for nonce in nonces])
        found[number] = sum(one is not None and one.has_contract_code for one in accounts)
    return found


async def _since(context: Context, shard: int, address: bytes) -> int | None:
    here = context.backend.shard(shard)
    try:
        if here is not None:
            created = await here.request(Creator(address))
            if created is None:
                return None if await has_pruned_history(here) else 0
            view = await here.transaction(created[0])
            return None if view is None else view.block_number
        creator = await _call_peer(context, shard, "ots_getContractCreator", data(address))
        if not isinstance(creator, dict):
            return 0
        creation = await _call_peer(context, shard, "eth_getTransactionByHash", creator["hash"])
        return int(creation["blockNumber"], 16) if isinstance(creation, dict) else None
    except LOOKUP_ERRORS:
        return None


async def _call_peer(context: Context, shard: int, name: str, *arguments: object) -> object:
    """Call a JSON-RPC method at a peer and return the decoded result. Return None if forwarding is disabled."""
    if context.remote is None:
        return None
    (response,) = await context.remote.call(shard, name, [arguments])
    if isinstance(response, RpcError):
        raise response
    return decode_result(response) if isinstance(response, msgspec.Raw) else None
