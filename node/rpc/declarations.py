"""The decorators that declare a JSON-RPC method on its handler: name, arguments, result, cost and forwarding."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, IntEnum, auto
from functools import partial

from node.rpc.context import Context, Handler, ManyHandler, Method


class Cost(IntEnum):
    """How expensive a JSON-RPC method is. More expensive methods are subject to more limits."""

    LIGHT = auto()
    HEAVY = auto()
    """A call counts as `node.rpc.limits.HEAVY_CALL_COST` calls against the rate limits."""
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
) -> Callable[[Handler], Handler]:
    """Declare a shard RPC method. Example `signature`: `eth_getCode(address, block?) -> string`. `Declaration` explains most options."""
    name, listed, result = re.split(r"\(|\) -> ", signature)
    arguments = tuple(listed.replace(",", " ").split())
    optional = listed.count("?")
    others = tuple(aliases.split())

    def declare(handler: Handler) -> Handler:
        assert name not in DECLARED, f"{name} is declared twice"
        method = Method(handler, len(arguments) - optional, optional, many, joins, is_control=is_control, reads_history=reads_history)
        summary = (handler.__doc__ or "").partition("\n")[0]
        DECLARED[name] = Declaration(
            method=method,
            arguments=arguments,
            result=result,
            summary=summary,
            cost=cost,
            forwarding=forwarding,
            is_everywhere=is_everywhere,
            is_development=is_development,
            aliases=others,
        )
        return handler

    return declare


network_method = partial(shard_method, is_everywhere=True, forwarding=Forwarding.NEVER)
"""Declare a method that every endpoint serves, including the beacon chain's."""
dev_method = partial(shard_method, is_development=True, is_control=True, forwarding=Forwarding.NEVER)
"""Declare a method that exists only on development networks. Unless `is_control` is false, ordinary calls are paused while it runs."""
