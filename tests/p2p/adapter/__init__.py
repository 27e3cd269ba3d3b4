"""The package under test comes first: importing it is what keeps libp2p's own import quiet."""

# These tests import libp2p, which needs the adapter's stand-ins for the packages that are not installed.
import p2p.adapter  # noqa: F401  # noqa: F401
