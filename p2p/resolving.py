"""Resolves listen hosts and probes ports off the trio loop. It is apart from `p2p.hosts`, which commands import without trio."""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import trio

from p2p.hosts import resolve_host
from p2p.ip_addresses import ip_or_none
from p2p.other_listeners import check_other_listener
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger(__name__)


async def addresses_of(host: str) -> list[str]:
    """Return the IP addresses of a listen host. Raise `UnresolvedHost` if it has none."""
    if ip_or_none(host) is not None:
        return resolve_host(host)
    return await trio.to_thread.run_sync(resolve_host, host, abandon_on_cancel=True)  # type: ignore[call-arg,unused-ignore]


@asynccontextmanager
async def opening_port(host: str, port: int, option: str) -> AsyncIterator[list[str]]:
    """Yield the IP addresses of a listen host to a block that opens `port`. If it succeeds beside another listener, log a warning.

    `option` is the flag that changes the port. Raise `UnresolvedHost` if the host has no address.
    """
    addresses = await addresses_of(host)
    warning = await trio.to_thread.run_sync(check_other_listener, addresses, port, option) if port else None
    yield addresses
    if warning is not None:
        _LOG.warning(LogEvent("port_shared", "{reason}", reason=warning))
