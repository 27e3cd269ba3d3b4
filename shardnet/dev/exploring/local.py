"""Serves the requests of a search inside `dev`, through the same handlers as those of a client."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec
import trio

from node.rpc.context import CLIENT_USAGE, USER_AGENT, Context, ShardCache
from node.rpc.dispatch import Dispatcher
from shardnet.client.rpc import CallRefused, Calls


class LocalClient:
    """A `BatchClient` for a thread that trio has started. The event loop uses `call`."""

    def __init__(self, context: Context) -> None:
        """`context` is that of any shard."""
        self._dispatchers = {}
        for shard in range(context.backend.genesis.parameters.shard_count):
            own = replace(context, chain=shard, cache=ShardCache(), notifier=None)
            self._dispatchers[f"/shard/{shard}"] = Dispatcher(own, dict(context.methods))

    def batch(self, calls: Calls, path: str | None = None) -> list[Any]:
        return trio.from_thread.run(self._batch, calls, path)

    async def call(self, method: str, *arguments: object) -> Any:
        """Return the result of one call on shard 0. Raise CallRefused."""
        results = await self._batch([(method, arguments)], None)
        return results[0]

    async def _batch(self, calls: Calls, path: str | None) -> list[Any]:
        await trio.lowlevel.checkpoint_if_cancelled()
        USER_AGENT.set(b"shardnet")
        CLIENT_USAGE.set(None)
        dispatcher = self._dispatchers[path or "/shard/0"]
        results = []
        for method, arguments in calls:
            body = msgspec.json.encode({"jsonrpc": "2.0", "id": 0, "method": method, "params": arguments})
            with trio.CancelScope(shield=True):  # A control such as evm_revert must not stop halfway.
                response = msgspec.json.decode(await dispatcher.dispatch(body))
            if error := response.get("error"):
                raise CallRefused(method, error["code"], error["message"], error.get("data"))
            results.append(response["result"])
        return results
