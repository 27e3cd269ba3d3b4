"""Keeps the parts of libp2p that the adapter never uses from being imported (docs/contributing/decisions/dev.md).

libp2p imports all its transports and discovery services, with libraries such as aioquic, httpx and zeroconf. That is most of its import
time. Two of those libraries, fastecdsa and miniupnpc, need a compiler, so installations may omit them.
"""

from __future__ import annotations

import sys
from types import ModuleType
from typing import Final, NoReturn

UNUSED_MODULES: Final = (
    "libp2p.discovery.bootstrap.bootstrap",
    "libp2p.discovery.mdns.mdns",
    "libp2p.discovery.upnp.upnp",
    "libp2p.peer.persistent",
    "libp2p.relay.circuit_v2.nat",
    "libp2p.security.secio",
    "libp2p.security.secio.transport",
    "libp2p.security.tls",
    "libp2p.security.tls.autotls.acme",
    "libp2p.security.tls.autotls.broker",
    "libp2p.security.tls.transport",
    "libp2p.transport.quic.stream",
    "libp2p.transport.quic.transport",
    "libp2p.transport.quic.utils",
    "libp2p.transport.websocket.transport",
)
"""Modules that libp2p 0.8.1 imports, but calls only for features that `p2p.adapter.host` leaves off. Check them on every upgrade."""


class _Placeholder(ModuleType):
    """A stub for an unused module. Any name can be imported from it, but calling one raises AssertionError."""

    def __getattr__(self, name: str) -> type:
        if name.startswith("__"):
            raise AttributeError(name)

        def refuse(*arguments: object, **options: object) -> NoReturn:
            raise AssertionError(f"{name} was called, but module {self.__name__} is a stub: remove it from {__name__}.UNUSED_MODULES")

        return type(name, (), {"__init__": refuse})


def skip_unused_modules() -> None:
    """Register a placeholder for each unused module that is not imported yet. Call this before importing libp2p."""
    for name in UNUSED_MODULES:
        sys.modules.setdefault(name, _Placeholder(name))
    # libp2p creates a resolver for `/dns` addresses, but never needs it: `p2p.adapter.dialing` resolves host names itself.
    resolvers = ModuleType("multiaddr.resolvers")
    vars(resolvers)["DNSResolver"] = object
    sys.modules.setdefault(resolvers.__name__, resolvers)
