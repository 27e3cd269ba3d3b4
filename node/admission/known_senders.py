"""Passes the sender addresses of pooled transactions to the executor, which then skips signature recovery for those transactions."""

from __future__ import annotations

from collections.abc import Callable, Mapping

import trio

from node.executors.executor import Executor
from node.executors.requests.work import LearnSenders
from primitives.errors import Unavailable

SENDERS_WAITING_MAX = 16_384
"""Maximum number of recovered sender addresses queued for the executor. Any more are dropped, and the executor recovers them again."""


class KnownSenders:
    """Tells a shard's executor the senders of pooled transactions, in batches, so that it need not recover them from the signatures."""

    def __init__(self, link: Executor, observe: Callable[[str, Mapping[str, str], float], None]) -> None:
        self._link, self._observe = link, observe
        self._waiting: list[tuple[bytes, bytes]] = []
        self._filled = trio.Event()

    def add(self, transaction_hash: bytes, sender: bytes) -> None:
        """Queue a transaction's sender address for the executor. Pass only an address that this node recovered from the signature."""
        if len(self._waiting) < SENDERS_WAITING_MAX:
            self._waiting.append((transaction_hash, sender))
            self._filled.set()
        else:
            self._observe("limit_hits", {"limit": "senders_waiting_max"}, 1)

    async def run(self) -> None:
        while True:
            await self._filled.wait()
            self._filled = trio.Event()
            senders, self._waiting = self._waiting, []
            try:
                await self._link.request(LearnSenders(tuple(senders)))
            except Unavailable:
                # Only time is lost: the executor recovers unknown senders itself.
                self._observe("limit_hits", {"limit": "executor_unavailable"}, 1)
