# These tests import libp2p, which needs the adapter's stand-ins for the packages that are not installed.
import p2p.adapter  # noqa: F401
