"""The network on libp2p 0.8.1, hardened as docs/decisions/0007-libp2p-hardening.md describes.

`host` is the entry point. `transport` and `dialing` manage connections, `gossip` and `router` carry topics, `requests` carries request
streams, and `guard` applies rate limits and bans to all of them. `compat` checks the private libp2p names in use at start-up.
`unused` keeps the rest of libp2p from being imported.
"""

import warnings

from p2p.adapter.unused import skip_unused_modules

skip_unused_modules()
with warnings.catch_warnings():
    # libp2p imports a deprecated module. Our users cannot act on that warning.
    warnings.simplefilter("ignore", DeprecationWarning)
    import libp2p as _libp2p  # noqa: F401
