"""Shares the reads of waiting grants, because a peer limits the rate of all calls that this node forwards to it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import trio

from node.rpc.errors import PeerBusy, Unhosted

POLL_SECONDS = 0.5
"""Interval at which a waiting request asks a peer about its transfer. This node may hear of the shard's blocks only from crosslinks."""


class PolledNonces:
    """Reads the faucet's nonce at a block at most once per `POLL_SECONDS`. A failure is shared like a result."""

    def __init__(self, read: Callable[[str], Awaitable[int]]) -> None:
        self._read = read
        self._lock = trio.Lock()
        self._recent: dict[str, tuple[float, int | PeerBusy | Unhosted]] = {}
        """The expiry time and the outcome of each recent read, by block tag or number."""

    async def read(self, block: str) -> int:
        """Return the nonce at `block` from a read that ended less than `POLL_SECONDS` ago, or raise that read's error."""
        outcome: int | PeerBusy | Unhosted
        async with self._lock:
            self._recent = {key: each for key, each in self._recent.items() if each[0] > trio.current_time()}
            if block not in self._recent:
                try:
                    outcome = await self._read(block)
                except (PeerBusy, Unhosted) as error:
                    outcome = error
                self._recent[block] = trio.current_time() + POLL_SECONDS, outcome
            _, outcome = self._recent[block]
        if isinstance(outcome, Exception):
            raise outcome
        return outcome
