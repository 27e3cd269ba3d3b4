"""Sends forwarded calls to one peer, within that peer's limits. Calls that must wait for room share the next request."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain

import trio

from node.peers.forwarding.encoding import first_batch
from node.peers.forwarding.exchange import RESPONSE_TIMEOUT_SECONDS, Miss, Response
from node.peers.forwarding.kinds import Kind
from node.peers.forwarding.liveness import Liveness
from node.rpc.errors import RESPONSE_TOO_LARGE, TIMEOUT, RpcError
from p2p.limits import REQUEST_LIMITS, Rate, RateLimiter
from p2p.messages import RpcCall

FORWARDED_PER_PEER_MAX = 8
"""Maximum number of JSON-RPC requests in flight to one peer. They may use half of its p2p request slots; block fetches need the rest."""
SLOW_PER_PEER_MAX = 6
"""Maximum number of slow JSON-RPC calls in flight to one peer. The other slots stay free for transactions, reads and fee queries."""
_ALLOWED = REQUEST_LIMITS[RpcCall]
_PACE = replace(_ALLOWED, messages=Rate(_ALLOWED.messages.per_second, _ALLOWED.messages.burst / 2))
"""The rate that a peer allows. Half of its burst stays unused, because network delays can bunch requests up."""


@dataclass(eq=False, slots=True)
class _Ticket:
    """The calls of one caller."""

    calls: list[bytes]
    is_shared: bool
    waiting: trio.CancelScope
    """Ends the wait for room: at its deadline, or when another caller's request takes these calls along."""
    is_taken: bool = False
    outcome: Response | Miss | None = None
    """It stays None if the caller who sends the request is cancelled."""
    done: trio.Event = field(default_factory=trio.Event)


@dataclass(slots=True)
class _Queue:
    tickets: deque[_Ticket] = field(default_factory=deque)
    turn: trio.Lock = field(default_factory=trio.Lock)
    """Only one ticket of each queue waits for a slot, so the queues take turns."""

    def take(self, first: _Ticket) -> list[_Ticket]:
        """Remove and return `first`, and the oldest tickets that fit into a request with it."""
        group = [first]
        others = [ticket for ticket in self.tickets if ticket is not first and ticket.is_shared and first.is_shared]
        room = len(first_batch(chain(first.calls, *(ticket.calls for ticket in others)))) - len(first.calls)
        for ticket in others:
            room -= len(ticket.calls)
            if room < 0:
                break
            group.append(ticket)
        for ticket in group:
            self.tickets.remove(ticket)
            ticket.is_taken = True
            ticket.waiting.cancel()
        return group


class Line:
    """The forwarded requests to one peer, for all shards."""

    def __init__(self, exchange: Callable[[int, list[bytes]], Awaitable[Response | Miss]], liveness: Liveness) -> None:
        self._exchange = exchange
        self._liveness = liveness
        self._slots = trio.Semaphore(FORWARDED_PER_PEER_MAX)
        self._slow_slots = trio.Semaphore(SLOW_PER_PEER_MAX)
        self._pacing = trio.Lock()
        self._rate = RateLimiter()
        self._queues: dict[tuple[int, str], _Queue] = {}
        self._callers: Counter[bool] = Counter()
        """The number of callers that have chosen this peer, by whether their calls are slow."""

    @property
    def callers(self) -> int:
        return self._callers.total()

    @property
    def is_silent(self) -> bool:
        return self._liveness.is_silent

    def has_room(self, kind: Kind) -> bool:
        """Return whether a call would probably be sent at once."""
        if self.callers >= FORWARDED_PER_PEER_MAX or (kind.is_slow and self._callers[True] >= SLOW_PER_PEER_MAX):
            return False
        return self._rate.has_message("", "", _PACE, trio.current_time())

    @contextmanager
    def chosen(self, kind: Kind) -> Iterator[None]:
        """Count a caller during the block."""
        self._callers[kind.is_slow] += 1
        try:
            yield
        finally:
            self._callers[kind.is_slow] -= 1

    async def send(self, shard: int, kind: Kind, calls: list[bytes]) -> Response | Miss:
        """Send encoded calls that fit into one request. Wait for room for at most `RESPONSE_TIMEOUT_SECONDS`."""
        outcome = await self._send(shard, kind, calls, is_shared=kind.is_shared)
        if outcome is not None and not _was_crowded_out(outcome):
            return outcome
        outcome = await self._send(shard, kind, calls, is_shared=False)
        if isinstance(outcome, Response):
            return replace(outcome, is_repeated=True)
        return Miss.LOST if outcome is None or outcome is Miss.BUSY else outcome

    async def _send(self, shard: int, kind: Kind, calls: list[bytes], *, is_shared: bool) -> Response | Miss | None:
        queue = self._queues.setdefault((shard, kind.queue), _Queue())
        ticket = _Ticket(calls, is_shared, trio.move_on_after(RESPONSE_TIMEOUT_SECONDS))
        queue.tickets.append(ticket)
        group: list[_Ticket] = []
        try:
            async with AsyncExitStack() as slots:
                with ticket.waiting:
                    async with queue.turn:
                        await self._wait_for_room(kind, slots)
                        group = [] if ticket.is_taken else queue.take(ticket)
                if group:
                    await self._request(shard, group)
        finally:
            if not ticket.is_taken:
                queue.tickets.remove(ticket)
            for each in group:
                each.done.set()
        if not ticket.is_taken:
            return Miss.BUSY
        if not group:
            await ticket.done.wait()
        return ticket.outcome

    async def _wait_for_room(self, kind: Kind, slots: AsyncExitStack) -> None:
        if kind.is_slow:
            await slots.enter_async_context(self._slow_slots)
        await slots.enter_async_context(self._slots)
        async with self._pacing:
            while not self._rate.take("", "", _PACE, 0, trio.current_time()):  # noqa: ASYNC110 - tokens come with time
                await trio.sleep(1 / _PACE.messages.per_second)

    async def _request(self, shard: int, group: list[_Ticket]) -> None:
        calls = [call for ticket in group for call in ticket.calls]
        outcome = await self._liveness.watch(partial(self._exchange, shard, calls))
        start = 0
        for ticket in group:
            end = start + len(ticket.calls)
            if isinstance(outcome, Response):
                ticket.outcome = replace(outcome, results=outcome.results[start:end], is_shared=len(group) > 1)
            else:
                ticket.outcome = outcome
            start = end


def _was_crowded_out(outcome: Response | Miss) -> bool:
    """Return whether the calls of other clients in the same request may have caused an error."""
    if isinstance(outcome, Miss) or not outcome.is_shared:
        return False
    return outcome.is_refusal or any(isinstance(each, RpcError) and each.code in (TIMEOUT, RESPONSE_TOO_LARGE) for each in outcome.results)
