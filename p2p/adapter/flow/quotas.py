"""Limits the request slots and the memory that long transfers can hold."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager
from typing import Final

import trio
from libp2p.peer.id import ID

from p2p.messages import BlocksByRoot, CertificatesByView, Request
from p2p.network import REQUESTS_PER_PEER_MAX, RESPONSE_BYTES_MAX, Observe
from p2p.transfers import may_be_bulk

BULK_REQUESTS_MAX: Final = REQUESTS_PER_PEER_MAX - 1
"""Slots per peer for requests that can run for minutes. The rest is for pings, status and other small requests."""
BACKGROUND_REQUESTS_MAX: Final = BULK_REQUESTS_MAX - 2
"""Slots per peer for such requests if no view waits for them. The rest is for proposed blocks and certificates."""
PEER_HELD_BYTES_MAX: Final = 4 * RESPONSE_BYTES_MAX
"""Total size of the responses to one peer that may outlast their timeout."""
STRANGERS_HELD_BYTES_MAX: Final = 4 * PEER_HELD_BYTES_MAX
"""Total size of the responses to all unconfigured peers that may outlast their timeout."""


class Slots:
    """The slots for requests to one peer."""

    def __init__(self) -> None:
        self._all = trio.Semaphore(REQUESTS_PER_PEER_MAX)
        self._bulk = trio.Semaphore(BULK_REQUESTS_MAX)
        self._background = trio.Semaphore(BACKGROUND_REQUESTS_MAX)

    @asynccontextmanager
    async def hold(self, kind: type[Request] | None) -> AsyncIterator[None]:
        """Wait for a slot that a request of this type may use, and hold it during the `async with` block."""
        with ExitStack() as held:
            for quota in self._quotas_of(kind):
                if quota.value:
                    quota.acquire_nowait()
                else:
                    await quota.acquire()
                held.callback(quota.release)
            yield

    def _quotas_of(self, kind: type[Request] | None) -> tuple[trio.Semaphore, ...]:
        if kind in (BlocksByRoot, CertificatesByView):
            return (self._bulk, self._all)
        return (self._background, self._bulk, self._all) if may_be_bulk(kind) else (self._all,)


class HeldResponses:
    """The memory of responses that wait for slow readers. A response beyond the limits is still sent, but within a fixed timeout."""

    def __init__(self, observe: Observe) -> None:
        self._observe = observe
        self._peer_bytes: Counter[ID] = Counter()
        self._strangers_bytes = 0

    @contextmanager
    def hold(self, peer: ID, size_bytes: int, *, is_stranger: bool) -> Iterator[bool]:
        """Count a response during the `with` block, if it is within the limits. Yield whether it is."""
        shared_bytes = size_bytes if is_stranger else 0
        if self._peer_bytes[peer] + size_bytes > PEER_HELD_BYTES_MAX or self._strangers_bytes + shared_bytes > STRANGERS_HELD_BYTES_MAX:
            self._observe("p2p_limit_hits", {"limit": "held_response_bytes"}, 1)
            yield False
            return
        self._peer_bytes[peer] += size_bytes
        self._strangers_bytes += shared_bytes
        try:
            yield True
        finally:
            self._strangers_bytes -= shared_bytes
            self._peer_bytes[peer] -= size_bytes
            if not self._peer_bytes[peer]:
                del self._peer_bytes[peer]
