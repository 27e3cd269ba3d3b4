"""Closes connections and streams without waiting for the peer.

libp2p updates its records only after its last write, and does not retry an interrupted close. The timeout here limits only the wait: the
records are updated in any case.
"""

from __future__ import annotations

import logging
from typing import Any, Final

import trio
from libp2p.io.exceptions import IOException

from p2p.adapter.muxer import forget_stream
from primitives.support.log_events import LogEvent

log = logging.getLogger(__name__)

CUT_TIMEOUT_SECONDS: Final = 2.0


async def cut(connection: Any) -> None:
    """Close a connection abruptly by closing its socket first. A graceful close would block if the peer no longer reads."""
    with trio.CancelScope(shield=True):
        await connection.muxed_conn.secured_conn.close()
        with trio.move_on_after(CUT_TIMEOUT_SECONDS) as timeout:
            await connection.close()
        if timeout.cancelled_caught:
            # Neither step waits for the peer, and repeating them is harmless.
            connection.swarm.remove_conn(connection)
            await connection.swarm.notify_disconnected(connection)


async def end_stream(stream: Any, *, gracefully: bool) -> None:
    """Close or reset a stream. No stream may be left open, because libp2p cannot open a new one while 256 are open."""
    with trio.CancelScope(shield=True):
        if not (gracefully and await _close(stream)):
            await stream.reset()
        forget_stream(stream.muxed_stream)


async def _close(stream: Any) -> bool:
    """Close a stream gracefully. Return False if that failed."""
    try:
        await stream.close()
    except IOException as error:
        log.debug(LogEvent("close_failed", error=repr(error)))
        return False
    return True
