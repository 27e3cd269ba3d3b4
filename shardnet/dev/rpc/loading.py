"""Loads the native interpreter after `dev` has started, and holds back the JSON-RPC calls that may need it until then.

So the start does not wait for a compilation, and no time limit of a transaction or a call includes one.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any, TypeVar

import trio

from node.rpc.context import Context, Method
from shard.engines import preload_engine
from shardnet.dev.network import DevNetwork

_READS = ("eth_get", "shard_get", "net_", "web3_", "eth_accounts", "eth_blockNumber", "eth_chainId", "eth_gasPrice", "eth_syncing")
"""Prefixes of the methods that never wait. Clients use them to find out whether the network is up."""

Arguments = TypeVar("Arguments")
Result = TypeVar("Result")


class InterpreterLoading:
    """The loading of the native interpreter, as the event loop sees it."""

    def __init__(self, network: DevNetwork) -> None:
        self._network = network
        self._ended = trio.Event()
        network.metrics.usage.hosted = network.executors

    async def run(self) -> None:
        """Load the interpreter in a thread, and print a warning if it cannot run."""
        problem = await trio.to_thread.run_sync(preload_engine, "fast", abandon_on_cancel=True)  # type: ignore[call-arg]
        for executor in self._network.executors.values():
            executor.note_native_problem(problem)
        self._ended.set()

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Return a copy of a JSON-RPC method table, in which all but plain reads wait until `run` has ended."""
        return {name: method if name.startswith(_READS) else self._adapted(method) for name, method in methods.items()}

    def _adapted(self, method: Method) -> Method:
        return replace(method, handler=self._delayed(method.handler), many=None if method.many is None else self._delayed(method.many))

    def _delayed(
        self, handler: Callable[[Context, Arguments], Coroutine[Any, Any, Result]]
    ) -> Callable[[Context, Arguments], Coroutine[Any, Any, Result]]:
        async def handle_later(context: Context, arguments: Arguments) -> Result:
            await self._ended.wait()
            return await handler(context, arguments)

        return lambda context, arguments: (handler if self._ended.is_set() else handle_later)(context, arguments)
