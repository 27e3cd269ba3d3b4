"""Serves peers the results that do not fit into one response, as compressed pages. The client is `node.peers.forwarding.large`."""

from __future__ import annotations

import secrets
import zlib
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Annotated, NamedTuple
from weakref import WeakValueDictionary

import msgspec
import trio

from node.admission.queue import SOURCE
from node.backend.interface import RpcObserver
from node.rpc.context import Context, Method
from node.rpc.errors import BUSY, RpcError, invalid_params
from node.rpc.limits import PEER_BATCH_TIMEOUT_SECONDS

FIRST_PAGE = "peer_firstPage"
NEXT_PAGE = "peer_nextPage"
PAGE_BYTES = 4 * 1024 * 1024
LARGE_RESULTS_MAX = 2
"""Maximum number of large results that a node builds at once, each for another peer. It fetches as many at once."""
HELD_PAGES_MAX = 32
"""Maximum number of pages that wait to be read. The oldest are evicted."""
HELD_SECONDS = 600.0
"""Pages that nobody has read for this long are deleted when the next large result is built."""

Dispatch = Callable[[bytes], Awaitable[bytes]]


class Page(msgspec.Struct):
    """A part of a JSON-RPC response that zlib has compressed."""

    data: Annotated[bytes, msgspec.Meta(max_length=PAGE_BYTES)]
    next: Annotated[str, msgspec.Meta(max_length=64)] | None
    """The argument of `NEXT_PAGE`, or None on the last page."""


class _Held(NamedTuple):
    page: Page
    expires_seconds: float


class LargeResults:
    """Holds the pages of all shards. Each can be read once, by the peer that knows its random name."""

    def __init__(self, observe: RpcObserver) -> None:
        self._observe = observe
        self._building = trio.Semaphore(LARGE_RESULTS_MAX)
        self._turns: WeakValueDictionary[object, trio.Lock] = WeakValueDictionary()
        """A lock for each peer that is asking, so that one cannot hold all slots."""
        self._held: dict[str, _Held] = {}

    def methods(self, dispatch: Dispatch) -> dict[str, Method]:
        """Return the two methods for one shard. `dispatch` runs a peer's call with the size limit of a client's call."""
        return {FIRST_PAGE: Method(partial(self._first_page, dispatch), 2), NEXT_PAGE: Method(self._next_page, 1)}

    async def _first_page(self, dispatch: Dispatch, context: Context, arguments: list[object]) -> object:
        body = msgspec.json.encode({"jsonrpc": "2.0", "id": 0, "method": arguments[0], "params": arguments[1]})
        turn = self._turns.setdefault(SOURCE.get(), trio.Lock())
        with trio.move_on_after(PEER_BATCH_TIMEOUT_SECONDS) as waiting:
            async with turn, self._building:
                waiting.deadline = float("inf")
                async with context.call_gate.released():
                    response = await dispatch(body)
                return self._hold(await trio.to_thread.run_sync(_compress, response))
        self._observe.limit_hit("rpc_large_results_max")
        raise RpcError(BUSY, "busy: the peer is building other large responses, try again")

    def _hold(self, packed: bytes) -> Page:
        """Return the first page, and keep the others."""
        now = trio.current_time()
        self._held = {name: held for name, held in self._held.items() if held.expires_seconds > now}
        following = None
        for start in reversed(range(PAGE_BYTES, len(packed), PAGE_BYTES)):
            if len(self._held) >= HELD_PAGES_MAX:
                self._observe.limit_hit("rpc_held_pages_max")
                del self._held[next(iter(self._held))]
            name = secrets.token_hex(16)
            self._held[name] = _Held(Page(packed[start : start + PAGE_BYTES], following), now + HELD_SECONDS)
            following = name
        return Page(packed[:PAGE_BYTES], following)

    async def _next_page(self, context: Context, arguments: list[object]) -> object:
        if not isinstance(arguments[0], str):
            raise invalid_params("invalid argument 0: want the name of a page")
        held = self._held.pop(arguments[0], None)
        if held is None:
            raise RpcError(BUSY, "busy: the peer has discarded a part of its large response, try again")
        return held.page


def _compress(response: bytes) -> bytes:
    return zlib.compress(b"[" + response + b"]", level=1)
