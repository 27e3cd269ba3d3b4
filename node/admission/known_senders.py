"""Tells a shard's executor who sent the transactions in the pool, so that it does not recover them when another node's block has them."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import trio

from node.executors.executor import Executor
from node.executors.requests.work import LearnSenders
from primitives.errors import Unavailable

SENDERS_WAITING_MAX = 16_384
"""Senders that wait to be told while the executor is asked something else; more are left for it to recover."""


class KnownSenders:
    """Gathers senders while a request is out, and sends them together with the next."""

    def __init__(self, link: Executor, observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._link, self._observe = link, observe
        self._waiting: list[tuple[bytes, bytes]] = []
        self._filled = trio.Event()

    def add(self, transaction_hash: bytes, sender: bytes) -> None:
        """Notes the sender of a transaction; it must come from this node's own recovery."""
        if len(self._waiting) < SENDERS_WAITING_MAX:
            self._waiting.append((transaction_hash, sender))
            self._filled.set()
        else:
            self._observe("limit_hits", {"limit": "senders_waiting_max"}, 1)

    async def run(self) -> None:
        """Tells the executor until cancelled."""
        while True:
            await self._filled.wait()
            self._filled = trio.Event()
            senders, self._waiting = self._waiting, []
            try:
                await self._link.request(LearnSenders(tuple(senders)))
            except Unavailable:
                # nothing is lost but time: what an executor does not know, it recovers
                self._observe("limit_hits", {"limit": "executor_unavailable"}, 1)
