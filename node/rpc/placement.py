"""Measures the load of each shard, and checks proposals to move a contract to another shard."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress

import trio

from node.executors.requests.calls import Call
from node.executors.requests.reads import Load
from node.rpc.context import Context
from node.rpc.contracts import read_code
from node.rpc.errors import PeerBusy, RpcError
from node.rpc.history import has_pruned_history
from node.rpc.params.forms import data
from node.rpc.remote_shards import RemoteShards, request_remote
from primitives.api.placement import MoveWarning
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, Unavailable
from shard.moving.stubs import decode_stub
from shard.placement.advice import Move
from shard.placement.following import THROUGH_MAX, FollowedCalls
from shard.placement.measure import ShardLoad, is_well_formed
from shard.placement.names import ADDRESS_BYTES, address_of, is_users_name, shard_of, split_addresses
from shard.placement.warnings import OWNER, has_function, warnings_of
from shard.views import CallRequest

PEER_TIMEOUT_SECONDS = 2.0
"""Time to wait for a peer to report a shard's load, unless links are slow. On timeout, this node's own measurement is used, if any."""
YOUNG_BLOCKS = 256
"""If this node has measured a pruned shard's load over fewer blocks than this, it asks a peer for the load instead."""
BEHIND_BLOCKS = 16
"""If this node's measurement of a shard's load is more blocks than this behind the latest crosslink, it asks a peer for the load."""
SHARED_MAX = 128
"""Maximum number of contracts to check for being deployed identically on every hosted shard. The busiest contracts are checked."""
COMPARED_MAX = 16
"""Maximum number of contracts whose code is read from several shards, because the code hashes do not show whether they are the same."""
COMPARISON_TIMEOUT_SECONDS = 4.0
"""Time for reading that code, which may come from a peer."""
OWNER_TIMEOUT_SECONDS = 0.05
"""Timeout for the call that reads a contract's owner."""
OWNER_GAS = 100_000


async def read_loads(context: Context) -> dict[int, ShardLoad]:
    """Return the measured load of each shard, by shard number. A shard is omitted if no node can report its load.

    The load comes from a peer if this node does not host the shard, is still syncing it, or has only a short history of it.
    """
    found: dict[int, ShardLoad] = {}
    recorded = context.backend.beacon_head().crosslinks

    async def read(number: int) -> None:
        shard = context.backend.shard(number)
        try:
            if shard is not None:
                own = await shard.request(Load())
                found[number] = own
                is_behind = own.height + BEHIND_BLOCKS < recorded[number].block.number
                if not is_behind and (own.height - own.first >= YOUNG_BLOCKS or not await has_pruned_history(shard)):
                    return
            if context.remote is not None:
                response = await _remote_load(context.remote, number)
                if response is not None and is_well_formed(response, number, context.backend.genesis.parameters.shard_count):
                    found[number] = response
        except (RpcError, InvalidQuery, Unavailable):
            # The response reports this shard as unknown.
            return

    async with trio.open_nursery() as nursery:
        for number, _ in context.hosted():
            nursery.start_soon(read, number)
    return dict(sorted(found.items()))


async def _remote_load(remote: RemoteShards, shard: int) -> ShardLoad | None:
    """Return a peer's report of a shard's load, or None. It can have megabytes, so on slow links only forwarding's timeouts apply."""

    async def time_out(scope: trio.CancelScope) -> None:
        await trio.sleep(PEER_TIMEOUT_SECONDS)
        if not remote.has_slow_links:
            scope.cancel()

    load = None
    async with trio.open_nursery() as nursery:
        nursery.start_soon(time_out, nursery.cancel_scope)
        with suppress(RpcError, InvalidQuery, PeerBusy):
            load = await request_remote(remote, shard, Load())
        nursery.cancel_scope.cancel()
    return load


async def shared_contracts(context: Context, loads: Mapping[int, ShardLoad]) -> set[bytes]:
    """Return the addresses of the busiest contracts that are on every shard, such as multi-shard tokens."""
    called: dict[bytes, int] = {}
    for load in loads.values():
        for edge in load.edges:
            for name in (edge.a, edge.b):
                if not is_users_name(name):
                    called[address_of(name)] = called.get(address_of(name), 0) + edge.gas
    wanted = sorted(called, key=lambda address: (-called[address], address))[:SHARED_MAX]
    hashes: dict[bytes, set[bytes]] = {address: set() for address in wanted}
    hosted = {number: shard for number, shard in context.hosted() if shard is not None}
    for shard in hosted.values():
        for address, account in zip(wanted, await shard.accounts([("latest", address) for address in wanted]), strict=True):
            hashes[address].add(account.code_hash if account is not None and account.has_contract_code else b"")
    present = [address for address in wanted if b"" not in hashes[address]]
    shared = {address for address in present if len(hosted) > 1 and len(hashes[address]) == 1}
    callers = _callers(loads)
    doubtful = [address for address in present if address in callers and address not in shared][:COMPARED_MAX]
    compared = [*hosted, *(number for number in loads if number not in hosted)][: max(2, len(hosted))]
    with trio.move_on_after(COMPARISON_TIMEOUT_SECONDS):
        for address in doubtful if len(compared) > 1 else ():
            if await _has_same_size(context, address, compared):
                shared.add(address)
    return shared


def _callers(loads: Mapping[int, ShardLoad]) -> set[bytes]:
    """Return the addresses of the contracts that call other contracts or send messages."""
    joined = {path.addresses[:-ADDRESS_BYTES] for load in loads.values() for path in load.paths.counted}
    joined |= {departure.addresses for load in loads.values() for departure in load.paths.departures}
    return {address for addresses in joined for address in split_addresses(addresses)}


async def _has_same_size(context: Context, address: bytes, shards: Sequence[int]) -> bool:
    """Return whether a contract's code has the same size on these shards. Immutables, such as a chain id, change only its hash."""
    sizes = {len(await read_code(context, shard, address) or b"") for shard in shards}
    return len(sizes) == 1 and 0 not in sizes


async def has_left(context: Context, move: Move) -> bool:
    """Return whether a proposed move is out of date, because one of its contracts is already moving or has moved."""
    for name in move.contracts:
        if decode_stub(await read_code(context, shard_of(name), address_of(name)) or b"") is not None:
            return True
    return False


async def has_copies(context: Context, move: Move) -> bool:
    """Return whether every contract in `move` has been deployed again on the target shard, at its address and with its code."""
    for name in move.contracts:
        there = await read_code(context, move.target, address_of(name))
        if not there or there != await read_code(context, shard_of(name), address_of(name)):
            return False
    return True


async def warnings_for(
    context: Context, move: Move, loads: Mapping[int, ShardLoad], followed: Sequence[FollowedCalls]
) -> list[MoveWarning]:
    """Return warnings about what would break if `move` were carried out. Each warning names the contract that it concerns."""
    found: list[MoveWarning] = []
    group = set(move.contracts)
    parameters = context.backend.genesis.parameters
    senders = {
        name
        for shard, load in loads.items()
        for edge in load.edges
        if edge.calls and shard_of(edge.a) != shard_of(edge.b)
        for name in (edge.a, edge.b)
        if shard_of(name) == shard
    }
    for name in move.contracts:
        shard = shard_of(name)
        address = address_of(name)
        code = await read_code(context, shard, address) or b""
        texts = warnings_of(code, parameters.chain_id(shard), name in senders)
        for shared in _passed_through(name, followed):
            texts.append(f"Its cross-shard calls pass through {data(shared)}. Calls within a shard may need another function.")
        owner = await _owner(context, shard, address) if has_function(code, OWNER) else None
        if owner is not None and name[:1] + owner not in group and await read_code(context, shard, owner):
            texts.append(f"Its owner {data(owner)} is a contract, so the move is refused unless the owner moves too.")
        found += [MoveWarning(data(address), text) for text in texts]
    return found


def _passed_through(name: bytes, followed: Sequence[FollowedCalls]) -> list[bytes]:
    """Return the addresses of the contracts on all shards that carry a contract's most frequent cross-shard calls."""
    apart = [one for one in followed if name in (one.caller, one.callee) and shard_of(one.caller) != shard_of(one.callee)]
    apart.sort(key=lambda one: -one.calls)
    nearest = [one.through[0] if one.caller == name else one.through[-1] for one in apart]
    return list(dict.fromkeys(nearest))[:THROUGH_MAX]


async def _owner(context: Context, shard: int, address: bytes) -> bytes | None:
    here = context.backend.shard(shard)
    if here is None:
        return None
    request = CallRequest(bytes(20), address, OWNER_GAS, b"", b"", OWNER)
    try:
        with trio.move_on_after(OWNER_TIMEOUT_SECONDS):
            outcome = await here.request(Call("latest", request))
            return outcome.output[12:32] if outcome.success and len(outcome.output) == 32 else None
    except (InvalidQuery, InvalidTransaction, Unavailable, Interrupted):
        return None
    return None
