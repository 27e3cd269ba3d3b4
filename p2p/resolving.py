"""Resolves listen hosts without blocking the trio loop. It is apart from `p2p.hosts`, which commands import without trio."""

from __future__ import annotations

import trio

from p2p.hosts import resolve_host
from p2p.ip_addresses import ip_or_none


async def addresses_of(host: str) -> list[str]:
    """Return the IP addresses of a listen host. Raise `UnresolvedHost` if it has none."""
    if ip_or_none(host) is not None:
        return resolve_host(host)
    return await trio.to_thread.run_sync(resolve_host, host, abandon_on_cancel=True)  # type: ignore[call-arg,unused-ignore]
