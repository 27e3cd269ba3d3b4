"""The JSON-RPC methods through which the kits' `explore` uses `dev` (docs/reference/json-rpc.md#methods-for-explore).

`shardnet.client.api.explore` declares their arguments and results.

While the kit runs a closure for the search over states, all requests go to the model. Only a browser's still go to the real chains.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

import msgspec
import trio

from node.backend.values import FeedEvent, HeadMoved
from node.rpc.context import USER_AGENT, Context, Handler, Method
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.methods.dev.control_helpers import parse_number
from shardnet.client.abis import Abis
from shardnet.client.api.explore import VERSION, Answer, Reply, Result, Scenario
from shardnet.dev.network import DevNetwork
from shardnet.dev.rpc.connection import wait_for_disconnect

if TYPE_CHECKING:
    from shardnet.dev.exploring.session import Session

GUARD_SECONDS = 240.0
"""Time for which `dev_guardExploring` waits. A blocked Node.js cannot renew the request, and its `fetch` gives up after 300 seconds."""
_BROWSER = b"Mozilla/"
Parsed = TypeVar("Parsed")


class Exploring:
    """Serves one call of `explore` at a time. A new one replaces the one before."""

    def __init__(self, network: DevNetwork, nursery: trio.Nursery, abis: Callable[[], Abis]) -> None:
        self._network = network
        self._nursery = nursery
        self._abis = abis
        self._session: Session | None = None
        self._kit_agent = b""
        network.feed.listen(self._on_event)

    def adapt(self, methods: dict[str, Method], plain: dict[str, Method]) -> dict[str, Method]:
        """Return an endpoint's methods with those for `explore`. `plain` has the same methods, but without waits for the real chains."""
        routed = {
            name: replace(method, handler=partial(self._route, name, method), joins=partial(self._joins, method))
            for name, method in methods.items()
        }
        own: dict[str, tuple[Handler, int, int]] = {
            "dev_beginExploring": (partial(self._begin, plain), 1, 1),
            "dev_continueExploring": (self._continue, 1, 2),
            "dev_guardExploring": (self._guard, 1, 0),
            "dev_endExploring": (self._end, 1, 0),
        }
        if "eth_call" not in methods:
            return routed
        return routed | {name: Method(*signature, is_control=True) for name, signature in own.items()}

    @property
    def _running(self) -> Session | None:
        return None if self._session is None or self._session.ended.is_set() else self._session

    def _route(self, name: str, method: Method, context: Context, arguments: list[object]) -> Coroutine[Any, Any, object]:
        session = self._running
        if session is None:
            return method.handler(context, arguments)
        agent = USER_AGENT.get()
        is_from_test = agent == self._kit_agent or not agent.startswith(_BROWSER)
        search = session.search
        if search is None:
            return session.watch(name, method, context, arguments) if is_from_test else method.handler(context, arguments)
        recording = search.closures.recording
        if recording is not None and is_from_test:
            return search.server.serve(recording, context.chain, name, arguments)
        if method.is_control or name.startswith(("eth_send", "dev_")):
            raise RpcError(SERVER, "a test is searching over states, so the chains cannot change: wait until it has ended")
        search.has_browser_read |= recording is not None
        return method.handler(context, arguments)

    def _joins(self, method: Method, context: Context) -> bool:
        return self._running is None and method.joins(context)

    def _on_event(self, event: FeedEvent) -> None:
        if (session := self._running) is not None and isinstance(event, HeadMoved) and event.header:
            session.note_head(event)

    async def _begin(self, plain: dict[str, Method], context: Context, arguments: list[object]) -> str:
        """dev_beginExploring(scenario): Starts a search, in place of any that is running. Returns the session's id."""
        # `dev` starts faster without these modules.
        from shardnet.dev.exploring.session import Session

        _require_same_version(arguments[0])
        scenario = _parse(arguments[0], Scenario, "argument 0")
        while (earlier := self._running) is not None:
            await earlier.stop()
        self._session = Session(scenario, self._network, self._abis, context, plain)
        self._kit_agent = USER_AGENT.get()
        self._nursery.start_soon(self._session.run)
        return self._session.id

    async def _continue(self, context: Context, arguments: list[object]) -> Reply:
        """dev_continueExploring(id, task?, answer?): Takes the answer to a task. Returns the progress, with the next task or the result."""
        session = self._find(arguments[0])
        if session is None:
            raise RpcError(SERVER, "this search has ended, or another one has replaced it: run only one explore() at a time")
        number = None if arguments[1] is None else parse_number(arguments[1], "argument 1")
        reply = await session.conversation.next_reply(number, _parse(arguments[2] or {}, Answer, "argument 2"))
        return msgspec.structs.replace(reply, progress=session.progress)

    async def _guard(self, context: Context, arguments: list[object]) -> bool:
        """dev_guardExploring(id): Waits, and returns whether the session lasts. If the client disconnects, ends the session."""
        session = self._find(arguments[0])
        if session is None:
            return False

        async def stop_if_abandoned() -> None:
            await wait_for_disconnect()
            await session.stop()

        with trio.move_on_after(GUARD_SECONDS):
            async with trio.open_nursery() as nursery:
                if context.notifier is None:
                    nursery.start_soon(stop_if_abandoned)
                await session.ended.wait()
                nursery.cancel_scope.cancel()
        return not session.ended.is_set()

    async def _end(self, context: Context, arguments: list[object]) -> Result:
        """dev_endExploring(id): Ends a session early, and restores the network. Returns a result with the order that was running."""
        session = self._find(arguments[0])
        if session is None:
            return Result()
        await session.stop()
        return session.result

    def _find(self, id: object) -> Session | None:
        return self._session if self._session is not None and self._session.id == id else None


def _require_same_version(scenario: object) -> None:
    version = scenario.get("version") if isinstance(scenario, dict) else None
    if version == VERSION:
        return
    if isinstance(version, int) and version > VERSION:
        raise RpcError(SERVER, "the project's shardnet-kit is newer than shardnet dev: upgrade shardnet")
    remedy = "to update it, delete lib/shardnet-kit and run shardnet init"
    raise RpcError(SERVER, f"the project's shardnet-kit is older than shardnet dev: {remedy}")


def _parse(value: object, kind: type[Parsed], where: str) -> Parsed:
    try:
        return msgspec.convert(value, kind)
    except msgspec.ValidationError as error:
        raise invalid_params(f"invalid {where}: {error}") from error
