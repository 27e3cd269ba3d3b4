"""Finds the parts of an executor process that do not respond.

The node regularly sends a probe to each lane, and one to the main thread, which reads the pipe. A probe goes to the front of its queue,
so it only waits for the running request. Ordinary requests are not tracked: a client may cancel them, and an idle executor has none.
"""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from node.executors import wire
from node.executors.requests.base import Lane
from node.executors.watchdog import Stall

_ThreadIds = dict[str, list[int]]
_WRITERS = frozenset({Lane.BLOCK, Lane.CONTROL})
"""Lanes that may wait for the database's own threads, as during a compaction."""


class Probes:
    """The probes of one executor process. `send` queues a frame for the process, and must not block."""

    def __init__(self, send: Callable[[bytes], None]) -> None:
        self._send = send
        self._round = 0
        self._pending: dict[str, int] = {}
        """Maps each part that owes a response to the round in which its probe was sent."""
        self._threads: _ThreadIds = {}
        self.stalled: frozenset[str] = frozenset()
        """The parts that owed a response at the last call of `find_stall`."""

    def on_response(self, response: wire.ResponseFrame) -> None:
        part = wire.PROBED[response.id]
        self._pending.pop(part, None)
        if part == wire.MAIN_THREAD:
            self._threads = msgspec.msgpack.decode(response.result, type=_ThreadIds)

    def find_stall(self, *, is_held: bool) -> Stall | None:
        """Probe each part that has responded, and return the stall of the others, if any. `is_held` says that the database is closed."""
        stalled = frozenset(self._pending)
        oldest = min(self._pending.items(), key=lambda item: item[1], default=None)
        self.stalled = stalled
        self._round += 1
        for number, part in wire.PROBED.items():
            if part not in stalled:
                self._pending[part] = self._round
                self._send(wire.probe(number))
        if wire.MAIN_THREAD in stalled:
            return Stall(oldest, is_total=True)
        # Requests wait for a closed database on purpose.
        if not stalled or (is_held and Lane.CONTROL not in stalled):
            return None
        owners = {thread: part for part, threads in self._threads.items() for thread in threads}
        return Stall(oldest, lambda thread: owners[thread] in stalled if thread in owners else bool(stalled & _WRITERS))
