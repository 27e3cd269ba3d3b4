"""Makes beacon blocks on demand, so that clients see every shard block as `finalized`.

To save work, `shardnet dev` does not make a beacon block after every transaction.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import trio

from node.backend.feed import Feed
from node.backend.values import HeadMoved
from node.core.core import Core
from node.rpc.context import Context, Method
from shardnet.dev.driver import Driver
from shardnet.dev.production.events import RequestCrosslinks

_FINALITY_READERS = ("shard_", "beacon_")
"""Prefixes of the methods whose results may depend on crosslinks, whatever their arguments are."""
_STATE_READER = "shard_getImplementations"
"""The exception among those methods. It reads only the state of a block."""
_TAG = "finalized"


class Crosslinker:
    """Crosslinks all shards on demand, so that JSON-RPC calls see up-to-date finality."""

    def __init__(self, core: Core, driver: Driver) -> None:
        self._core = core
        self._driver = driver

    def crosslink(self) -> None:
        """Crosslink all new shard blocks by finalizing a beacon block. Do nothing if there are none."""
        core = self._core
        records = core.beacon.final_state.shards
        if any(chain.tree.head.info.height > records[shard].height for shard, chain in core.shards.items()):
            height = core.beacon.tree.head.info.height + 1
            self._driver.handle(RequestCrosslinks())
            self._driver.advance(lambda: core.beacon.tree.head.info.height >= height)

    async def serve_subscribers(self, feed: Feed, has_subscribers: Callable[[], bool]) -> None:
        """Crosslink each new shard block at once while `has_subscribers()` is true, so that it becomes final. Runs until cancelled."""
        moved = trio.Event()
        feed.listen(lambda event: moved.set() if isinstance(event, HeadMoved) and has_subscribers() else None)
        while True:
            await moved.wait()
            moved = trio.Event()
            self.crosslink()

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Wrap the JSON-RPC methods so that a call that depends on finality first crosslinks all shards."""
        return {name: method if method.is_control else self._adapted(name, method) for name, method in methods.items()}

    def _adapted(self, name: str, method: Method) -> Method:
        always = name.startswith(_FINALITY_READERS) and name != _STATE_READER
        handler = method.handler
        many = method.many

        async def handle(context: Context, arguments: list[object]) -> object:
            if always or _names_tag(arguments):
                self.crosslink()
            result = await handler(context, arguments)
            # Commands that wait for a block or an epoch must know that none comes by itself.
            return result | {"minesOnDemand": True} if name == "shard_getNetwork" and isinstance(result, dict) else result

        async def handle_many(context: Context, calls: list[list[object]]) -> list[object]:
            assert many is not None
            if always or any(map(_names_tag, calls)):
                self.crosslink()
            return await many(context, calls)

        return replace(method, handler=handle, many=None if many is None else handle_many)


def _names_tag(arguments: list[object]) -> bool:
    """Return whether a JSON-RPC argument is the block tag `finalized`, or has a field (such as `toBlock`) with that value."""
    return any(argument == _TAG or (isinstance(argument, dict) and _TAG in argument.values()) for argument in arguments)
