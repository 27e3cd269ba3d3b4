"""The network on libp2p 0.8.1, hardened as docs/decisions/0007-libp2p-hardening.md describes.

`host` is the entry point. `transport` and `dialing` manage connections, `gossip` and `router` carry topics, `requests` carries request
streams, and `guard` applies rate limits and bans to all of them. `compat` checks the private libp2p names in use at start-up.
"""

import sys
import types
import warnings
from importlib.util import find_spec

# libp2p imports these for secio and UPnP, which the adapter never uses. They need a compiler, so installations may omit them.
if find_spec("fastecdsa") is None:
    _secio = sys.modules["libp2p.security.secio"] = types.ModuleType("secio")
    sys.modules["libp2p.security.secio.transport"] = vars(_secio)["transport"] = types.ModuleType("transport")
if find_spec("miniupnpc") is None:
    sys.modules["miniupnpc"] = types.ModuleType("miniupnpc")

with warnings.catch_warnings():
    # libp2p imports a deprecated module. Our users cannot act on that warning.
    warnings.simplefilter("ignore", DeprecationWarning)
    import libp2p as _libp2p  # noqa: F401
