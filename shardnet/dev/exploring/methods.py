"""The JSON-RPC methods through which the kits' `explore` uses `dev` (docs/reference/json-rpc.md#methods-for-explore).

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
        self._sessions = 0
        self._kit_agent = b""
        network.feed.listen(self._on_event)
        nursery.start_soon(self._close_on_stop)

    def adapt(self, methods: dict[str, Method], plain: dict[str, Method]) -> dict[str, Method]:
        """Return an endpoint's methods with those for `explore`. `plain` has the same methods, but without waits for the real chains."""
        routed = {
            name: replace(method, handler=partial(self._route, name, method), joins=partial(self._joins, method))
            for name, method in methods.items()
        }
        own: dict[str, tuple[Handler, int, int]] = {
            "dev_beginExploring": (self._begin, 2, 0),
            "dev_guardExploring": (self._guard, 1, 0),
            "dev_searchStates": (partial(self._search, plain), 2, 0),
            "dev_continueSearch": (self._continue, 1, 2),
            "dev_endExploring": (self._end, 1, 0),
        }
        if "eth_call" not in methods:
            return routed
        return routed | {name: Method(*signature, is_control=True) for name, signature in own.items()}

    async def _close_on_stop(self) -> None:
        """End the session when `dev` stops, which would otherwise wait for the request that guards it."""
        try:
            await trio.sleep_forever()
        finally:
            self._close()

    def _route(self, name: str, method: Method, context: Context, arguments: list[object]) -> Coroutine[Any, Any, object]:
        search = None if self._session is None else self._session.search
        if search is None:
            return method.handler(context, arguments)
        agent = USER_AGENT.get()
        recording = search.closures.recording
        if recording is not None and (agent == self._kit_agent or not agent.startswith(_BROWSER)):
            return search.server.serve(recording, context.chain, name, arguments)
        if method.is_control or name.startswith(("eth_send", "dev_")):
            raise RpcError(SERVER, "a test is searching over states, so the chains cannot change: wait until it has ended")
        search.has_browser_read |= recording is not None
        return method.handler(context, arguments)

    def _joins(self, method: Method, context: Context) -> bool:
        return (self._session is None or self._session.search is None) and method.joins(context)

    def _on_event(self, event: FeedEvent) -> None:
        if self._session is not None and isinstance(event, HeadMoved) and event.header:
            self._session.note_head(event)

    async def _begin(self, context: Context, arguments: list[object]) -> object:
        """dev_beginExploring(snapshot, search): Starts watching the chains. Returns the session's id, or why the search cannot run."""
        # `dev` starts faster without these modules.
        from shardnet.dev.exploring.model.network import origins_of
        from shardnet.dev.exploring.session import Session

        snapshot = parse_number(arguments[0], "argument 0")
        if arguments[1] == "states" and self._network.forks.remotes:
            return {"refusal": "the network forks another chain"}
        if arguments[1] == "states" and any(stream.logs for stream in context.hub.streams.values()):
            return {"refusal": "a client has subscribed to logs, and would get none"}
        self._close()
        self._sessions += 1
        self._session = Session(self._sessions, snapshot, self._network, self._abis)
        self._kit_agent = USER_AGENT.get()
        return {"id": self._sessions, "neverSkips": not any(origin.can_skip_calls for origin in origins_of(self._network))}

    async def _guard(self, context: Context, arguments: list[object]) -> object:
        """dev_guardExploring(id): Waits, and returns whether the session lasts. If the client disconnects, undoes the search."""
        session = self._session
        if session is None or session.id != arguments[0]:
            return False

        async def undo_if_abandoned() -> None:
            await wait_for_disconnect()
            if session is self._session:
                self._close()
                with trio.CancelScope(shield=True):
                    await self._network.backend.controls.revert(session.snapshot)
                self._network.backend.controls.set_logging(True)

        with trio.move_on_after(GUARD_SECONDS):
            async with trio.open_nursery() as nursery:
                if context.notifier is None:
                    nursery.start_soon(undo_if_abandoned)
                await session.closed.wait()
                nursery.cancel_scope.cancel()
        return session is self._session

    async def _search(self, plain: dict[str, Method], context: Context, arguments: list[object]) -> object:
        """dev_searchStates(id, plan): Starts a search over states, unless it has started. Returns as dev_continueSearch does."""
        from shardnet.dev.exploring.states.records import Plan

        session = self._current(arguments[0])
        plan = _parse(arguments[1], Plan, "argument 1")
        if session.begin_search(plan):
            self._nursery.start_soon(session.search_states, plan, plain, context)
        return await self._continue(context, [arguments[0], None, None])

    async def _continue(self, context: Context, arguments: list[object]) -> object:
        """dev_continueSearch(id, task?, verdict?): Takes a task's verdict. Returns the progress, with the next task or the result."""
        from shardnet.dev.exploring.states.records import Verdict

        session = self._current(arguments[0])
        number = None if arguments[1] is None else parse_number(arguments[1], "argument 1")
        reply = await session.conversation.next_reply(number, _parse(arguments[2] or {}, Verdict, "argument 2"))
        if session.search is None:
            return reply
        return reply | {"states": len(session.search.walk.states), "failed": session.search.walk.failed_outcomes}

    async def _end(self, context: Context, arguments: list[object]) -> object:
        """dev_endExploring(id): Ends a session and its search. Returns its cautions."""
        session = self._session
        if session is None or session.id != arguments[0]:
            return []
        self._close()
        return await session.cautions()

    def _current(self, id: object) -> Session:
        if self._session is None or self._session.id != id:
            raise RpcError(SERVER, "this search has ended, or another one has replaced it: run only one explore() at a time")
        return self._session

    def _close(self) -> None:
        if self._session is not None:
            self._session.close()
            self._session = None


def _parse(value: object, kind: type[Parsed], where: str) -> Parsed:
    try:
        return msgspec.convert(value, kind)
    except msgspec.ValidationError as error:
        raise invalid_params(f"invalid {where}: {error}") from error
