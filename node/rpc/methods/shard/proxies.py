"""The shard_getImplementations method, which serves `primitives.evm.proxies` to the explorer and to Etherscan's API.

The method is never forwarded. It reads through the endpoint's standard methods, which reach peers and the chain of a fork.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec
import trio

from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, shard_method
from node.rpc.errors import REVERTED, SERVER, RpcError
from node.rpc.history import outcome_of
from node.rpc.params.forms import data, parse_address
from primitives.api.accounts import ProxyImplementation
from primitives.api.forms import to_json
from primitives.evm.proxies import Read, Resolution, resolve


async def get_many_implementations(context: Context, calls: list[list[object]]) -> list[object]:
    """Serve a batch of calls. Return each call's result as JSON, or its error."""
    return [outcome if isinstance(outcome, Exception) else to_json(outcome) for outcome in await _resolve_all(context, calls)]


async def _resolve_all(context: Context, calls: list[list[object]]) -> list[list[ProxyImplementation] | Exception]:
    """Resolve several addresses in lockstep, so that a forwarded shard needs no more round trips for a batch than for one call."""
    outcomes: list[list[ProxyImplementation] | Exception] = [[] for _ in calls]
    pending: dict[int, tuple[Resolution, Sequence[Read]]] = {}
    for i, arguments in enumerate(calls):
        try:
            resolution = resolve(data(parse_address(arguments[0], "argument 0")))
            pending[i] = resolution, next(resolution)
        except RpcError as error:
            outcomes[i] = error
    while pending:
        results = iter(await _read_all(context, [(read, calls[i][1]) for i, (_, reads) in pending.items() for read in reads]))
        for i, (resolution, reads) in list(pending.items()):
            await trio.lowlevel.checkpoint()  # Searching one code can take milliseconds.
            own = [next(results) for _ in reads]
            del pending[i]
            if errors := [each for each in own if isinstance(each, Exception)]:
                outcomes[i] = errors[0]
                continue
            try:
                pending[i] = resolution, resolution.send([each if isinstance(each, str) else None for each in own])
            except StopIteration as end:
                outcomes[i] = [ProxyImplementation(each.address, each.kind) for each in end.value]
    return outcomes


def _is_forwarded(context: Context) -> bool:
    """Return whether a peer runs the getters. Otherwise a batch runs one call at a time, so that its limits of time and size apply."""
    method = context.methods["eth_call"]
    return method.many is not None and method.joins(context)


@shard_method(
    "shard_getImplementations(address, block?) -> array",
    cost=Cost.QUEUED,
    forwarding=Forwarding.NEVER,
    many=get_many_implementations,
    joins=_is_forwarded,
)
async def get_implementations(context: Context, arguments: list[object]) -> list[ProxyImplementation]:
    """Implementations behind a proxy, nearest first; empty for other accounts."""
    (outcome,) = await _resolve_all(context, [arguments])
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


async def _read_all(context: Context, reads: list[tuple[Read, object]]) -> list[object]:
    """Perform each read at its block. Return its result, None if the called contract has failed, or the node's error."""
    results: list[object] = [None] * len(reads)
    for name in dict.fromkeys(read.method for read, _ in reads):
        method = context.methods[name]
        padding = [None] * (method.required + method.optional)
        calls = {i: [*read.arguments, block, *padding][: len(padding)] for i, (read, block) in enumerate(reads) if read.method == name}
        if method.many is not None and method.joins(context):
            outcomes = await method.many(context, list(calls.values()))
        else:
            outcomes = [await outcome_of(method.handler(context, arguments)) for arguments in calls.values()]
        for i, outcome in zip(calls, outcomes, strict=True):
            if isinstance(outcome, msgspec.Raw):
                results[i] = msgspec.json.decode(outcome)
            elif not (name == "eth_call" and isinstance(outcome, RpcError) and outcome.code in (REVERTED, SERVER)):
                results[i] = outcome
    return results
