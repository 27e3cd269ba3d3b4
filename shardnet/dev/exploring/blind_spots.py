"""Everything that a session collects about what its search cannot cover, from the real chains and from the model."""

from __future__ import annotations

from typing import NamedTuple

from shardnet.dev.exploring.readers import BlockReaders
from shardnet.dev.exploring.unrelayed import UnrelayedMessages


class BlindSpots(NamedTuple):
    """The collectors of one session."""

    readers: BlockReaders
    unrelayed: UnrelayedMessages
