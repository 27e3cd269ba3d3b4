"""The decorators that declare a JSON-RPC method on its handler: name, arguments, result, cost and forwarding."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, IntEnum, auto
from functools import partial, reduce
from operator import or_
from typing import Any, TypeVar, get_args, get_type_hints

import msgspec

from node.backend.turns import take_turn
from node.rpc.context import Context, Handler, ManyHandler, Method
from node.rpc.limits import ITEMS_PER_TURN
from primitives.api.forms import to_json

OWN_PREFIXES = ("shard_", "beacon_")
"""The prefixes of shardnet's own methods. Ethereum, anvil and Hardhat specify the results of the others."""
TypedHandler = TypeVar("TypedHandler", bound=Handler)


class Cost(IntEnum):
    """How expensive a JSON-RPC method is. More expensive methods are subject to more limits."""

    LIGHT = auto()
    HEAVY = auto()
    """A call counts as `node.rpc.limits.HEAVY_CALL_COST` calls against the rate limits. At exactly this cost, it starts with a turn."""
    SLOW = auto()
    """A call can run for a long time. If it is forwarded to a peer and times out, it is not retried at another peer."""
    QUEUED = auto()
    """A call waits in the executor's call queue. Calls from one client are throttled (`node.rpc.pacing`)."""


class Forwarding(Enum):
    """Specifies when a JSON-RPC call is forwarded to a peer."""

    NEVER = auto()
    """Either any node can serve the method, or it uses state of this connection or this node."""
    TO_HOST = auto()
    """The method reads the endpoint's shard. A peer serves the call if this node does not host that shard or lacks its history."""
    IF_PRUNED = auto()
    """The method reads old beacon records. A peer serves the call if this node has pruned them."""
    FROM_PEERS = auto()
    """The method reads several shards, and peers may call it. For a peer, this node reads only the shards that it hosts."""


@dataclass(frozen=True, slots=True)
class Declaration:
    """The declaration of one JSON-RPC method: its handler, signature, summary, cost and forwarding rule."""

    method: Method
    arguments: tuple[str, ...]
    """Names of the positional arguments, with `?` after optional ones."""
    result: str
    """JSON types of the result, separated by `|`."""
    returns: Any
    """The type of the result, which is the handler's return annotation. It is None unless the method is one of shardnet's own."""
    summary: str
    """The first line of the handler's docstring."""
    cost: Cost
    forwarding: Forwarding
    is_everywhere: bool
    """Whether the beacon chain's endpoint serves the method too."""
    is_development: bool
    aliases: tuple[str, ...]
    """The method's names in anvil and Hardhat. Only shard endpoints serve them."""


DECLARED: dict[str, Declaration] = {}
"""The declarations of all imported handlers, by method name. It is complete once `node.rpc.methods.registry` is imported."""


def shard_method(
    signature: str,
    *,
    cost: Cost = Cost.LIGHT,
    forwarding: Forwarding = Forwarding.TO_HOST,
    many: ManyHandler | None = None,
    joins: Callable[[Context], bool] = lambda context: True,
    reads_history: bool = True,
    is_everywhere: bool = False,
    is_development: bool = False,
    is_control: bool = False,
    aliases: str = "",
) -> Callable[[TypedHandler], TypedHandler]:
    """Declare a shard RPC method. Example `signature`: `eth_getCode(address, block?) -> string`. `Declaration` explains most options.

    The handler of one of shardnet's own methods returns records from `primitives.api`. They are converted to plain JSON here, so the
    code that wraps or forwards a method treats all results alike.
    """
    name, listed, result = re.split(r"\(|\) -> ", signature)
    arguments = tuple(listed.replace(",", " ").split())
    optional = listed.count("?")
    others = tuple(aliases.split())

    def declare(handler: TypedHandler) -> TypedHandler:
        assert name not in DECLARED, f"{name} is declared twice"
        returns = _result_type(handler) if name.startswith(OWN_PREFIXES) else None
        serve = handler if returns is None else _returning_json(handler)
        if cost is Cost.HEAVY:
            serve = _in_turn(serve)
        method = Method(serve, len(arguments) - optional, optional, many, joins, is_control=is_control, reads_history=reads_history)
        summary = (handler.__doc__ or "").partition("\n")[0]
        DECLARED[name] = Declaration(
            method=method,
            arguments=arguments,
            result=result,
            returns=returns,
            summary=summary,
            cost=cost,
            forwarding=forwarding,
            is_everywhere=is_everywhere,
            is_development=is_development,
            aliases=others,
        )
        return handler

    return declare


def _result_type(handler: Handler) -> Any:
    """Return a handler's return annotation, without `msgspec.Raw`, which stands for a peer's result of the same type."""
    annotation = get_type_hints(handler, include_extras=True)["return"]
    if annotation is object:
        return None
    if msgspec.Raw not in get_args(annotation):
        return annotation
    return reduce(or_, (option for option in get_args(annotation) if option is not msgspec.Raw))


def _in_turn(handler: Handler) -> Handler:
    """Make concurrent calls start one after another (`node.backend.turns`). Slower methods do their work in an executor instead."""

    async def serve(context: Context, arguments: list[object]) -> object:
        await take_turn()
        return await handler(context, arguments)

    return serve


def _returning_json(handler: Handler) -> Handler:
    async def serve(context: Context, arguments: list[object]) -> object:
        result = await handler(context, arguments)
        if isinstance(result, list):
            return await _list_to_json(result)
        return result if isinstance(result, msgspec.Raw) else to_json(result)

    return serve


async def _list_to_json(records: list[object]) -> list[object]:
    """Convert a list to JSON in slices, so that a long one does not block the event loop."""
    converted: list[object] = []
    for start in range(0, len(records), ITEMS_PER_TURN):
        if start:
            await take_turn()
        converted += to_json(records[start : start + ITEMS_PER_TURN])
    return converted


network_method = partial(shard_method, is_everywhere=True, forwarding=Forwarding.NEVER)
"""Declare a method that every endpoint serves, including the beacon chain's."""
dev_method = partial(shard_method, is_development=True, is_control=True, forwarding=Forwarding.NEVER)
"""Declare a method that exists only on development networks. Unless `is_control` is false, ordinary calls are paused while it runs."""
