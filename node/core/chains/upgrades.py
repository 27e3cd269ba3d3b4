"""A node's part in upgrades: the versions that it knows, accepts and proposes (docs/reference/protocol/beacon.md#upgrades)."""

from __future__ import annotations

from node.core import records
from node.core.context import Context
from primitives.blocks import BeaconBlock
from primitives.errors import BlockReason, InvalidBlock, OutdatedRelease
from primitives.forks import GENESIS_VERSION
from primitives.headers import ShardHeader
from primitives.upgrades import unknown_version_message, upgrade_error, version_name


def encoded_version(data: bytes) -> int:
    """Return the version of an encoded beacon block, which is its first byte."""
    return data[0]


class Upgrades:
    """Tracks the versions of the final beacon chain, and decides which changes of version this node proposes and votes for."""

    def __init__(self, context: Context, head: BeaconBlock) -> None:
        """Start at the stored final `head`. Raise `OutdatedRelease` if its version is unknown."""
        self._context = context
        # Releases up to 0.3.0 adopt a checkpoint of any version, and do not mark their store.
        if head.version not in self.known:
            raise OutdatedRelease(unknown_version_message(head.version, head.height, is_first=False))
        if head.version != records.marked_version(context.read(records.GENESIS_KEY) or b""):
            context.persist(records.GENESIS_KEY, records.genesis_marker(context.genesis.root, head.version))
        self._height = head.height
        self.active: int = head.version
        """Version of the newest final beacon block. New shard blocks have it too."""
        stored = [context.read(records.crosslinked_version_key(shard)) for shard in range(context.parameters.shard_count)]
        self.crosslinked = [GENESIS_VERSION if value is None else value[0] for value in stored]
        """Version of each shard's newest crosslinked block. After a checkpoint, it may be too old until the shard's next crosslink."""
        self._attempt: tuple[int, int] | None = None
        """The (epoch, version) of this node's last proposal of an upgrade."""
        self.stop_reason = ""
        """The message for the operator once a final block has a version that this node does not know, otherwise ""."""

    @property
    def accepted(self) -> int | None:
        """The version that the operator has accepted, or None."""
        return self._context.accepted_version

    @property
    def known(self) -> frozenset[int]:
        """The versions that this node can follow."""
        return self._context.known_versions

    def accept(self, version: int | None) -> None:
        """Set the operator's acceptance. It may be proposed at once, even after a refusal in this epoch."""
        self._context.accepted_version = version
        self._attempt = None

    def version_at(self, height: int) -> int | None:
        """Return the version of the final beacon block at `height`, or None if that cannot be told because the block is not stored."""
        if self.active == GENESIS_VERSION:
            return GENESIS_VERSION
        if height == self._height:
            return self.active
        stored = self._context.read(records.beacon_block_key(self._context.parameters.beacon, height))
        return None if stored is None else encoded_version(stored)

    def awaits_block(self, header: bytes) -> bool:
        """Return whether the shard block with this encoded header has an older version than the final beacon chain."""
        return self.active != GENESIS_VERSION and ShardHeader.decode(header).version < self.active

    def awaits_crosslink(self, shard: int, header: bytes) -> bool:
        """Return whether the shard block with this encoded header has a newer version than the shard's last crosslinked block."""
        return self.active != GENESIS_VERSION and ShardHeader.decode(header).version > self.crosslinked[shard]

    def check(self, before: int, block: BeaconBlock, timestamp: int) -> None:
        """Raise `InvalidBlock` unless a beacon block's version may follow the version `before` at Unix `timestamp`."""
        if block.version == before:
            return
        if block.version not in self.known:
            raise InvalidBlock(BlockReason.UNKNOWN_VERSION, f"beacon block {block.height} has the unknown version {block.version}")
        if why := upgrade_error(self._context.parameters, before, block.version, timestamp):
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
        self._height = block.height
        if block.version != self.active:
            self.active = block.version
            context.persist(records.GENESIS_KEY, records.genesis_marker(context.genesis.root, block.version))
            context.observe("network_upgraded", version=str(block.version), name=version_name(block.version))
        if self.active == GENESIS_VERSION:
            return
        for link in block.crosslinks:
            version = ShardHeader.decode(link.header).version
            if version != self.crosslinked[link.shard]:
                self.crosslinked[link.shard] = version
                context.persist(records.crosslinked_version_key(link.shard), bytes([version]))
