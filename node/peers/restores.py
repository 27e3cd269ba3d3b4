"""Decides which peers share this node's history, so that nothing from before a restore reaches its core.

Blocks, votes and certificates that a restore has undone still have valid signatures. So a restored node listens only to peers that
have the same restore id. They do the same, which makes the gossip that they relay safe too
(docs/decisions/0045-restores-and-copied-keys.md).
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from enum import Enum

from node.core.core import Core
from node.core.effects import Peer
from node.core.history.bounds import beacon_begins
from node.core.records import RESTORE_KEY, beacon_root_key
from node.core.sync.ranges import is_far
from p2p.greetings import VALIDATORS_MAX, Hello
from p2p.messages import ConsensusBatch, OperationBatch, Status, TransactionBatch

CHOICE_WAIT_MS = 2_000
"""Time from its first connection for which an empty node waits for all configured peers, before it chooses a history."""
OLDER_AHEAD_WAIT_MS = 30_000
"""Time without a peer of its own restore, after which a node syncs from a validator of an older release that is far ahead."""


class Standing(Enum):
    """How a node treats a peer."""

    MEMBER = "member"
    """It shares the node's history."""
    GUEST = "guest"
    """It is served and may send transactions. Its blocks, votes, certificates and evidence are ignored."""
    STALE = "stale"
    """Its data is from before the node's restore, so it is refused."""


@dataclass(slots=True)
class _Known:
    """The facts that a connected peer has shown so far."""

    hello: Hello | None = None
    is_older_release: bool = False
    has_voted: bool = False
    is_ahead: bool | None = None
    """Whether its beacon chain is far ahead of this node's. None before its first status."""
    contradicts: bool = False


class Restores:
    """The restore ids of a node and its peers. It is pure: the daemon and the simulator exchange the greetings, and give the time."""

    def __init__(self, core: Core, now_ms: int) -> None:
        self._core = core
        self.own = core.context.read(RESTORE_KEY) or b""
        """This node's restore id, or empty bytes."""
        self._peers: dict[Peer, _Known] = {}
        self._is_choosing = not self.own and self._is_empty()
        self._choice_ms: int | None = None
        self._member_seen_ms = now_ms
        self._is_lonely = False

    def hello(self) -> Hello:
        """Return this node's greeting."""
        context = self._core.context
        return Hello(context.genesis.root, self.own, int(self._is_empty()), context.local[:VALIDATORS_MAX])

    def on_connected(self, peer: Peer) -> None:
        self._peers.setdefault(peer, _Known())

    def on_disconnected(self, peer: Peer) -> None:
        self._peers.pop(peer, None)

    def on_hello(self, peer: Peer, hello: Hello | None) -> None:
        """Record a connected peer's greeting. None means that its release has no greetings."""
        if (known := self._peers.get(peer)) is not None:
            known.hello = hello
            known.is_older_release = hello is None

    def on_status(self, peer: Peer, status: Status) -> None:
        """Compare a peer's beacon head with this node's chain. That is all that an older release tells about its history."""
        known = self._peers.get(peer)
        beacon = self._core.beacon
        context = self._core.context
        row = next((row for row in status.chains if row.chain == beacon.number), None)
        if known is None or row is None or status.genesis_root != context.genesis.root:
            return
        height = beacon.tree.head.info.height
        known.is_ahead = is_far(row.height, height)
        is_comparable = max(1, beacon_begins(context.read)) <= row.height <= height
        is_other_block = is_comparable and context.read(beacon_root_key(beacon.number, row.root)) is None
        known.contradicts = is_other_block or (known.is_ahead and context.is_recent(beacon.final_state.timestamp))

    def accepts(self, deliverer: Peer, author: Peer, message: object) -> bool:
        """Return whether gossip may reach the core, and be relayed."""
        if isinstance(message, TransactionBatch | OperationBatch):
            return self.standing(deliverer) is not Standing.STALE
        if isinstance(message, ConsensusBatch) and (message.votes or message.proposals) and author in self._peers:
            self._peers[author].has_voted = True
        return self.standing(deliverer) is Standing.MEMBER or (author in self._peers and self.standing(author) is Standing.MEMBER)

    def standing(self, peer: Peer) -> Standing:
        known = self._peers.get(peer) or _Known()
        hello = known.hello
        if hello is not None and hello.genesis_root != self._core.context.genesis.root:
            return Standing.MEMBER  # None of its signatures is valid here, and the core reports the other genesis.
        if hello is not None and hello.restore_id != self.own:
            may_join = hello.is_empty and not hello.restore_id
            return Standing.GUEST if may_join or hello.restore_id > self.own else Standing.STALE
        if self._is_choosing:
            return Standing.MEMBER if hello is not None and hello.is_empty else Standing.GUEST
        if hello is not None or not self.own:
            return Standing.MEMBER
        if known.is_older_release and known.contradicts:
            return Standing.STALE
        # The chains need the votes of an older release, although it may pass on what a stale peer has sent it.
        is_needed = known.is_older_release and known.has_voted and known.is_ahead is not None
        return Standing.MEMBER if is_needed and (not known.is_ahead or self._is_lonely) else Standing.GUEST

    def runners_of(self, validators: set[int]) -> list[Peer]:
        """Return the peers that say that they run one of these validators."""
        return [peer for peer, known in self._peers.items() if known.hello and not validators.isdisjoint(known.hello.validators)]

    def advance(self, now_ms: int) -> bytes | None:
        """Return the restore id that this empty node must join now, if any. The caller stores it, and then calls `join`."""
        if any(known.hello and known.hello.restore_id == self.own for known in self._peers.values()):
            self._member_seen_ms = now_ms
        self._is_lonely = now_ms - self._member_seen_ms >= OLDER_AHEAD_WAIT_MS
        if self.own or not self._is_empty():
            self._is_choosing = False
            return None
        if not self._peers:
            self._choice_ms = None
            self._is_choosing = True
            return None
        self._choice_ms = self._choice_ms or now_ms + CHOICE_WAIT_MS
        # A stranger must not decide which history a node follows.
        asked = [self._peers.get(peer) or _Known() for peer in self._core.context.expected_peers or self._peers]
        if now_ms < self._choice_ms and not all(known.hello or known.is_older_release for known in asked):
            return None
        hellos = [known.hello for known in asked if known.hello and known.hello.genesis_root == self._core.context.genesis.root]
        counts = Counter(hello.restore_id for hello in hellos if hello.restore_id or not hello.is_empty)
        chosen = max(counts, key=lambda restore_id: (counts[restore_id], restore_id), default=b"")
        self._is_choosing = bool(chosen)
        return chosen or None

    def join(self, restore_id: bytes) -> None:
        self.own = restore_id
        self._is_choosing = False

    def _is_empty(self) -> bool:
        """Return whether the node's store holds nothing that could be from an undone history."""
        beacon = self._core.beacon
        if beacon.tree.head.info.height or self._core.context.is_dev_node:
            return False
        return all(chain.engine.view <= 1 and not chain.sync.ranges for chain in self._core.chains)
