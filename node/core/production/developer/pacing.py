"""When the blocks of a development node are due."""

from __future__ import annotations

from node.core.production.network.pacing import NetworkPacing


class DeveloperPacing(NetworkPacing):
    """Keeps the network's pace until the developer mines blocks or chooses a mining mode."""
