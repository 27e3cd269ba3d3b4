"""Records what a connected peer has shown of its history, and compares its beacon head with this node's chain."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.core import Core
from node.core.history.bounds import beacon_begins
from node.core.records import beacon_block_key, beacon_root_key
from node.core.sync.ranges import is_far
from p2p.greetings import Hello
from p2p.messages import Status
from primitives.settings.restore_ids import restore_timestamp


def is_before(timestamp: int, restore_id: bytes) -> bool:
    """Return whether a block with this timestamp was made before a restore."""
    return timestamp < (restore_timestamp(restore_id.decode()) or 0)


@dataclass(slots=True)
class PeerHistory:
    """The facts that a connected peer has shown so far."""

    hello: Hello | None = None
    lacks_greetings: bool = False
    is_refusing: bool = False
    """True once it has said that it takes this node for stale."""
    has_voted: bool = False
    is_ahead: bool | None = None
    """Whether its beacon chain is far ahead of this node's. None before its first status."""
    is_on_chain: bool | None = None
    """Whether its beacon head is a final block of this node. None until that is known."""

    @property
    def has_answered(self) -> bool:
        return self.hello is not None or self.lacks_greetings

    @property
    def may_have_data_without_id(self) -> bool:
        return self.lacks_greetings or (self.hello is not None and not self.hello.is_empty and not self.hello.restore_id)

    def on_hello(self, hello: Hello | None) -> None:
        """Record a greeting. None means that the peer does not speak the greeting protocol."""
        self.hello = hello
        self.lacks_greetings = hello is None
        if hello is not None:
            self.is_refusing |= bool(hello.is_refusing)
            self.is_on_chain = None

    def compare_hello(self, core: Core, restore_id: bytes) -> None:
        """Look for the beacon head of the peer's greeting in the chain of a restored node."""
        if self.hello is None or self.is_on_chain is not None:
            return
        self.is_on_chain = _is_final(core, self.hello.height, self.hello.root)
        # A chain with a block from after the restore already has all earlier ones.
        is_ahead = self.hello.height > core.beacon.tree.head.info.height
        if is_ahead and is_before(self.hello.timestamp, restore_id):
            self.is_on_chain = None if is_before(core.beacon.final_state.timestamp, restore_id) else False

    def compare_status(self, core: Core, status: Status) -> None:
        """Look for the beacon head of the peer's status. That is all that a peer without greetings tells about its history."""
        row = next((row for row in status.chains if row.chain == core.beacon.number), None)
        if row is None or status.genesis_root != core.context.genesis.root:
            return
        self.is_ahead = is_far(row.height, core.beacon.tree.head.info.height)
        if self.hello is None:
            # The peer cannot lead by more blocks than fit into the time since this node's newest one.
            blocks_max = (core.context.now.wall_ms - 1000 * core.beacon.final_state.timestamp) // core.context.parameters.block_time_ms
            is_impossible = is_far(row.height, core.beacon.tree.head.info.height + max(0, blocks_max))
            self.is_on_chain = False if is_impossible else _is_final(core, row.height, row.root)


def _is_final(core: Core, height: int, root: bytes) -> bool | None:
    """Return whether a beacon block is final at this node, or None if no block is stored at its height yet. A pruned one counts."""
    read = core.context.read
    if height < max(1, beacon_begins(read)) or read(beacon_root_key(core.beacon.number, root)) is not None:
        return True
    return None if read(beacon_block_key(core.beacon.number, height)) is None else False
