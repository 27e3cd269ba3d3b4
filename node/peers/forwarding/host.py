"""Asks one peer about one shard, so that its results agree with what this node's clients have been shown."""

from __future__ import annotations

import math

import trio

from node.peers.forwarding.encoding import encode_call, first_batch
from node.peers.forwarding.exchange import RESPONSE_TIMEOUT_SECONDS, Miss, Response
from node.peers.forwarding.kinds import WRITE, Kind
from node.peers.forwarding.line import Line
from node.rpc.errors import is_overload
from node.rpc.forwarding.shown import SEND, Shown
from node.rpc.params.forms import data


class Host:
    """A peer's copy of a shard, and what is known of it."""

    def __init__(self, peer: str, shard: int, line: Line, shown: Shown) -> None:
        self._peer = peer
        self._shard = shard
        self._line = line
        self._shown = shown
        self._height = 0
        """The peer's height in its last response."""
        self._handed = 0
        """The peer has been given the accepted transactions up to this number."""
        self._handing = trio.Lock()

    async def send(self, kind: Kind, calls: list[bytes], height_min: int = 0) -> Response | Miss:
        """Send calls. The results count only if the peer has reached `height_min`."""
        outcome = await self._line.send(self._shard, kind, calls)
        if outcome is Miss.ABSENT:
            # It may come back with an empty pool.
            self._handed = 0
            self._shown.disown(self._peer)
        if isinstance(outcome, Miss) or outcome.is_refusal:
            return outcome
        self._height = outcome.height_after
        return Miss.BEHIND if outcome.height_before < height_min else outcome

    async def ask(self, kind: Kind, calls: list[bytes], height_min: int) -> Response | Miss:
        """Like `send`, but first give the peer the accepted transactions, if the results depend on them."""
        if kind.needs_accepted and (miss := await self._hand_over(height_min)) is not None:
            return miss
        if not kind.is_write:
            return await self.send(kind, calls, height_min)
        # A transaction cannot be taken back, so the height is checked before it is sent.
        if self._height < height_min and isinstance(probed := await self.send(kind, [], height_min), Miss):
            return probed
        return await self.send(kind, calls)

    async def _hand_over(self, height_min: int) -> Miss | None:
        needed = self._shown.count
        if not self._shown.missing(self._peer, self._handed):
            self._handed = needed
            return None
        with trio.move_on_after(RESPONSE_TIMEOUT_SECONDS) as waiting:
            async with self._handing:
                waiting.deadline = math.inf  # Each request has its own timeout, which progress extends.
                while self._handed < needed and (missing := self._shown.missing(self._peer, self._handed)):
                    calls = first_batch(encode_call(SEND, [data(each.raw)]) for each in missing)
                    outcome = await self.send(WRITE, calls, height_min)
                    if isinstance(outcome, Miss):
                        return outcome
                    # Any other error is the verdict of a hosting node, such as "already known".
                    if outcome.is_refusal or any(map(is_overload, outcome.results)):
                        return Miss.BUSY
                    self._handed = missing[len(calls) - 1].number
                return None
        return Miss.SILENT
