"""The developer's choices that hold for all chains."""

from __future__ import annotations

from dataclasses import dataclass, field

from node.core.production.developer.events import SetMining, SetSpacing


@dataclass(slots=True)
class MiningSettings:
    """Settings that belong to the running process and not to the chains, so a revert to a snapshot keeps them."""

    spacing: SetSpacing = field(default_factory=SetSpacing)
    mining: SetMining = field(default_factory=lambda: SetMining(automine=False))
