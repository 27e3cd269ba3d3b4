"""Matches a repeated faucet request with the grant of the request that timed out, so that the client is not paid twice."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager

import trio

from node.backend.call_gate import CallGate
from node.rpc.grants.access import FaucetShard, LostTrackError
from node.rpc.grants.transfers import Grant
from node.rpc.grants.turns import idle
from node.rpc.limits import FAUCET_GRANTS_MAX, FAUCET_WINDOW_SECONDS

IMPATIENCE_SECONDS = 9.0
"""Age of a request from which its client may have given up. viem repeats a request after 10 s."""


class OpenGrants:
    """The grants of one shard whose clients have no result yet."""

    def __init__(self, gate: CallGate) -> None:
        self._gate = gate
        self._running: dict[trio.Event, tuple[float, Grant]] = {}
        """The start and the grant of each running request, by the event of its end."""
        self._abandoned: deque[tuple[float, Grant]] = deque(maxlen=FAUCET_GRANTS_MAX)
        """The end and the grant of each request that failed after its transfer was signed."""

    async def wait_for_overdue(self, address: bytes) -> None:
        """Wait until the oldest overdue request for `address` ends. A retry arrives before the server notices the disconnect.

        Only one retry waits for each request, because only one can resume its grant.
        """
        overdue = trio.current_time() - IMPATIENCE_SECONDS
        for ended, (began, grant) in self._running.items():
            if grant.address == address and began <= overdue and not ended.statistics().tasks_waiting:
                async with idle(self._gate):
                    await ended.wait()
                return

    async def resume(self, address: bytes, shard: FaucetShard) -> Grant | None:
        """Remove and return an abandoned grant to `address` that is recent, or whose transfer is still pending.

        If the grant's outcome can no longer be found out, remove it and raise `LostTrackError`. The next request is then a new grant.
        """
        recent = trio.current_time() - FAUCET_WINDOW_SECONDS
        for ended, grant in [each for each in self._abandoned if each[1].address == address]:
            try:
                is_open = grant.transfer is not None and (ended > recent or await shard.is_pending(grant.transfer))
            except LostTrackError:
                if (ended, grant) in self._abandoned:
                    self._abandoned.remove((ended, grant))
                raise
            if is_open and (ended, grant) in self._abandoned:  # Another request may have taken it meanwhile.
                self._abandoned.remove((ended, grant))
                return grant
        return None

    @contextmanager
    def running(self, grant: Grant) -> Iterator[None]:
        """Register a request during the block. An error or a cancellation leaves its grant to be resumed, unless it is promised."""
        ended = trio.Event()
        self._running[ended] = trio.current_time(), grant
        try:
            yield
        except BaseException as error:
            if grant.transfer is not None and grant.promised is None and not isinstance(error, LostTrackError):
                self._abandoned.append((trio.current_time(), grant))
            raise
        finally:
            del self._running[ended]
            ended.set()
