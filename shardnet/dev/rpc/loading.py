"""Loads the native interpreter after `dev` has started, and holds back the JSON-RPC calls that may need it until then.

So the start does not wait for a compilation, and no time limit of a transaction or a call includes one.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Sequence
from dataclasses import replace
from typing import Any, TypeVar

import trio

from node.rpc.context import Context, Method
from shard.engine.native.loading import COMPILATION
from shard.engines import preload_engine
from shardnet.dev.network import DevNetwork

_READS = ("eth_get", "shard_get", "net_", "web3_", "eth_accounts", "eth_blockNumber", "eth_chainId", "eth_gasPrice", "eth_syncing")
"""Prefixes of the methods that never wait. Clients use them to find out whether the network is up."""
COMPILING = "compiling the EVM for this machine: requests wait a few seconds\n"
POLL_SECONDS = 0.2
"""Interval at which a waiting call checks whether a compilation has started."""

Arguments = TypeVar("Arguments")
Result = TypeVar("Result")


class InterpreterLoading:
    """The loading of the native interpreter, as the event loop sees it."""

    def __init__(self, network: DevNetwork, output: Callable[[Sequence[str]], None] | None = None) -> None:
        """`output` prints lines on the terminal. It gets one if a call has to wait for a compilation."""
        self._network = network
        self._output = output
        self._ended = trio.Event()
        network.metrics.usage.hosted = network.executors

    async def run(self) -> None:
        """Load the interpreter in a thread, and print a warning if it cannot run."""
        problem = await trio.to_thread.run_sync(preload_engine, "fast", abandon_on_cancel=True)  # type: ignore[call-arg]
        for executor in self._network.executors.values():
            executor.note_native_problems(problem, COMPILATION.cache_problem)
        self._ended.set()

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Return a copy of a JSON-RPC method table, in which all but plain reads wait until `run` has ended."""
        return {name: method if name.startswith(_READS) else self._adapted(method) for name, method in methods.items()}

    async def _wait(self) -> None:
        while self._output is not None and not self._ended.is_set():
            if COMPILATION.has_started:
                self._output([COMPILING])
                self._output = None
            with trio.move_on_after(POLL_SECONDS):
                await self._ended.wait()
        await self._ended.wait()

    def _adapted(self, method: Method) -> Method:
        return replace(method, handler=self._delayed(method.handler), many=None if method.many is None else self._delayed(method.many))

    def _delayed(
        self, handler: Callable[[Context, Arguments], Coroutine[Any, Any, Result]]
    ) -> Callable[[Context, Arguments], Coroutine[Any, Any, Result]]:
        async def handle_later(context: Context, arguments: Arguments) -> Result:
            await self._wait()
            return await handler(context, arguments)

        return lambda context, arguments: (handler if self._ended.is_set() else handle_later)(context, arguments)
