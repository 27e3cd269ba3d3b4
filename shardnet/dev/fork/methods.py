"""Adapts the JSON-RPC methods of `dev` to forked chains: history queries, resets, changing the provider's URL, and metadata."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Any

import trio

from node.rpc.context import IS_FROM_WEBSITE, USER_AGENT, Context, Method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.history import outcome_of
from node.rpc.params.forms import check_fields, data, parse_quantity
from primitives.errors import InvalidConfig, OriginFailed
from shardnet.dev.fork import accounts, fees, history, searches
from shardnet.dev.fork.forks import Forks, Opened
from shardnet.dev.fork.history import Asked, Route
from shardnet.dev.fork.pin import NUMBER_MAX, find_pin
from shardnet.dev.fork.provider import OWN_AGENT, Provider

_HARMLESS_IN_FORKING = ("enabled", "httpHeaders", "ignoreUnknownTxType")
"""Hardhat's other settings of a fork. They choose neither the chain nor the block."""


async def _metadata(asked: Asked) -> object:
    pin = asked.remote.pin
    forked = {"chainId": pin.chain_id, "forkBlockNumber": pin.number, "forkBlockHash": data(pin.hash)}
    return await asked.local() | {"forkedNetwork": forked}


async def _node_info(asked: Asked) -> object:
    remote = asked.remote
    # Wake connects to anvil's `forkUrl` unless it is null, and would fail on a URL without its key.
    url = remote.provider.name if remote.provider.is_public or DIALECT.get() is not Dialect.ANVIL else None
    config = {"forkUrl": url, "forkBlockNumber": remote.pin.number, "forkRetryBackoff": remote.provider.backoff_ms}
    return await asked.local() | {"forkConfig": config}


async def _genesis_time(asked: Asked) -> object:
    return asked.remote.pin.timestamp


_ROUTES: dict[str, Route] = {
    **accounts.ROUTES,
    **history.ROUTES,
    **searches.ROUTES,
    **fees.ROUTES,
    "hardhat_metadata": _metadata,
    "anvil_metadata": _metadata,
    "anvil_nodeInfo": _node_info,
    "anvil_getGenesisTime": _genesis_time,
}
_RESETS = ("dev_reset", "anvil_reset", "hardhat_reset")


async def _refuse_self() -> object:
    raise RpcError(SERVER, "a network cannot fork itself: use the URL of another chain")


def _provider(forks: Forks, url: object, where: str) -> Provider:
    if IS_FROM_WEBSITE.get():  # Any page could otherwise reach the servers of the user's own network.
        raise RpcError(SERVER, "this web page's origin may not set the fork URL: allow it with --allow-origin, or use --fork-url")
    if not isinstance(url, str):
        raise invalid_params(f"invalid {where}: want the URL of the chain to fork")
    try:
        return forks.provider(url)
    except InvalidConfig:
        raise invalid_params(f"invalid {where}: want a URL that begins with http://, https://, ws:// or wss://") from None


def _ends_fork(name: str, options: object) -> bool:
    """Return whether the reset method `name` ends a fork, as it does in the imitated node. Otherwise it returns to the forked block."""
    if DIALECT.get() is Dialect.ANVIL:
        return name != "dev_reset" and options is None
    return name == "hardhat_reset" and (options is None or (isinstance(options, dict) and options.get("forking") is None))


class ForkMethods:
    """Adapts JSON-RPC methods to shards forked from a remote chain. Unforked shards use it too, because a reset can fork them later."""

    def __init__(self, forks: Forks) -> None:
        self._forks = forks
        self._resetting = trio.Lock()

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Return a copy of an endpoint's JSON-RPC method table, with the methods adapted to a forked chain."""
        adapted = {name: self._routed(name, methods[name]) for name in _ROUTES if name in methods}
        if "eth_sendRawTransaction" in methods:
            resets = {name: methods[name] for name in _RESETS if name in methods}
            adapted |= {name: replace(plain, handler=partial(self._reset, name, plain)) for name, plain in resets.items()}
            adapted["anvil_setRpcUrl"] = Method(self._set_url, 1, is_control=True)
        return methods | adapted

    def _routed(self, name: str, method: Method) -> Method:
        remotes = self._forks.remotes
        route = _ROUTES[name]
        handler = method.handler
        many = method.many

        def handle(context: Context, arguments: list[object]) -> Any:
            if USER_AGENT.get() == OWN_AGENT:  # Each fetch would wait for another one, without end.
                return _refuse_self()
            remote = remotes.get(context.chain)
            return handler(context, arguments) if remote is None else route(Asked(remote, name, handler, context, arguments))

        async def handle_many(context: Context, calls: list[list[object]]) -> list[object]:
            assert many is not None
            return [await outcome_of(handle(context, each)) for each in calls] if context.chain in remotes else await many(context, calls)

        return replace(method, handler=handle, many=None if many is None else handle_many)

    async def _reset(self, name: str, plain: Method, context: Context, arguments: list[Any]) -> object:
        """Handle an RPC request to reset all chains, which may change or end this shard's fork. Reset nothing if a fetch fails."""
        if isinstance(arguments[0], dict):
            check_fields(arguments[0], ("forking",), "argument 0")
        if _ends_fork(name, arguments[0]):
            async with self._resetting:
                return await self._reset_to(None, plain, context)
        forking = arguments[0].get("forking") if isinstance(arguments[0], dict) else None
        if not isinstance(forking, dict | None):
            raise invalid_params("invalid argument 0, field forking: want an object with jsonRpcUrl and blockNumber")
        check_fields(forking or {}, ("jsonRpcUrl", "blockNumber"), "argument 0, field forking", _HARMLESS_IN_FORKING)
        # When it wants no other fork, viem sends no URL and a null block.
        url = (forking or {}).get("jsonRpcUrl")
        number = (forking or {}).get("blockNumber")
        if url is None and number is None:
            return await plain.handler(context, [None] if forking else arguments)
        if number is not None and not (type(number) is int and 0 <= number <= NUMBER_MAX):
            number = parse_quantity(number, "argument 0, field blockNumber", 53)
        current = self._forks.remotes.get(context.chain)
        provider = current.provider if url is None and current is not None else _provider(self._forks, url, "argument 0, field jsonRpcUrl")
        async with self._resetting:
            opened = await self._forks.waits.in_thread(partial(self._forks.open, provider, number))
            return await self._reset_to(opened, plain, context)

    async def _reset_to(self, opened: Opened | None, plain: Method, context: Context) -> object:
        """Reset all chains, with `opened` as this shard's fork. The caller holds the lock."""
        if opened is not None or context.chain in self._forks.remotes:
            self._forks.next[context.chain] = opened
        try:
            return await plain.handler(context, [None])
        finally:
            self._forks.next.clear()

    async def _set_url(self, context: Context, arguments: list[object]) -> object:
        """Switch the fork to another RPC provider. The forked block stays the same."""
        remote = self._forks.remotes.get(context.chain)
        if remote is None:
            raise RpcError(SERVER, f"shard {context.chain} has no fork URL to change: call anvil_reset with `forking` to fork a chain")
        provider = _provider(self._forks, arguments[0], "argument 0")
        pin, _ = await self._forks.waits.in_thread(partial(find_pin, provider, remote.pin.number))
        if pin.hash != remote.pin.hash:
            raise OriginFailed(f"{provider.name} has a different block {pin.number} than this fork: to switch chains, use anvil_reset")
        remote.use_provider(provider)
        return None
