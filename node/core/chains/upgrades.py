"""A node's part in upgrades: the versions that it knows, accepts and proposes (docs/reference/protocol/beacon.md#upgrades)."""

from __future__ import annotations

from node.core import records
from node.core.context import Context
from primitives.blocks import BeaconBlock
from primitives.errors import BlockReason, InvalidBlock
from primitives.forks import GENESIS_VERSION
from primitives.headers import ShardHeader
from primitives.upgrades import upgrade_error, version_name


def encoded_version(data: bytes) -> int:
    """Return the version of an encoded beacon block, which is its first byte."""
    return data[0]


class Upgrades:
    """Tracks the versions of the final beacon chain, and decides which changes of version this node proposes and votes for."""

    def __init__(self, context: Context, active: int) -> None:
        self._context = context
        self.active = active
        """Version of the newest final beacon block. New shard blocks have it too."""
        stored = [context.read(records.crosslinked_version_key(shard)) for shard in range(context.parameters.shard_count)]
        self.crosslinked = [GENESIS_VERSION if value is None else value[0] for value in stored]
        """Version of each shard's newest crosslinked block. After a checkpoint, it may be too old until the shard's next crosslink."""
        self._attempt: tuple[int, int] | None = None
        """The (epoch, version) of this node's last proposal of an upgrade."""

    @property
    def accepted(self) -> int | None:
        """The version that the operator has accepted, or None."""
        return self._context.accepted_version

    @property
    def known(self) -> frozenset[int]:
        """The versions that this node can follow."""
        return self._context.known_versions

    def check(self, before: int, block: BeaconBlock) -> None:
        """Raise `InvalidBlock` unless a beacon block's version may follow its parent's version, `before`."""
        if block.version == before:
            return
        if block.version not in self.known:
            raise InvalidBlock(BlockReason.UNKNOWN_VERSION, f"beacon block {block.height} has the unknown version {block.version}")
        if why := upgrade_error(self._context.parameters, before, block.version, block.timestamp):
            raise InvalidBlock(BlockReason.BAD_VERSION, f"beacon block {block.height} has version {block.version}, but {why}")

    def is_due(self, before: int, epoch: int, timestamp: int) -> bool:
        """Return whether this node would propose its accepted version in a block of `epoch`, on a parent of version `before`."""
        accepted = self.accepted
        if accepted is None or accepted not in self.known or self._attempt == (epoch, accepted):
            return False
        return not upgrade_error(self._context.parameters, before, accepted, timestamp)

    def propose(self, before: int, epoch: int, timestamp: int) -> int:
        """Return the version of the block that this node builds. A refused upgrade costs a view, so it is tried once per epoch."""
        if self.accepted is None or not self.is_due(before, epoch, timestamp):
            return before
        self._attempt = epoch, self.accepted
        return self.accepted

    def follow(self, block: BeaconBlock) -> None:
        """Record the versions in a newly final beacon block. The records are written in one batch with the block."""
        context = self._context
        if block.version != self.active:
            self.active = block.version
            context.persist(records.GENESIS_KEY, records.genesis_marker(context.genesis.root, block.version))
            context.observe("network_upgraded", version=version_name(block.version))
        if self.active == GENESIS_VERSION:
            return
        for link in block.crosslinks:
            version = ShardHeader.decode(link.header).version
            if version != self.crosslinked[link.shard]:
                self.crosslinked[link.shard] = version
                context.persist(records.crosslinked_version_key(link.shard), bytes([version]))
