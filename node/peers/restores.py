"""Decides which peers share this node's history, so that nothing from before a restore reaches its core.

Blocks, votes and certificates that a restore has undone still have valid signatures. So a restored node listens only to peers that
have the same restore id. They do the same, which makes the gossip that they relay safe too
(docs/contributing/decisions/recovery.md).
"""

from __future__ import annotations

from collections import Counter
from enum import Enum

from node.core.core import Core
from node.core.effects import Peer
from node.core.records import RESTORE_KEY
from node.peers.peer_history import PeerHistory, is_before
from p2p.greetings import VALIDATORS_MAX, Hello
from p2p.messages import ConsensusBatch, OperationBatch, Status, TransactionBatch

CHOICE_WAIT_MS = 2_000
"""Time from the first answer for which an empty node waits for its other configured peers, before it chooses a history."""
CONNECTED_WAIT_MS = 10_000
"""The same time while a configured peer is connected, but has not answered."""
CONFIGURED_WAIT_MS = 30_000
"""Time for which an empty node waits for a configured peer, before it follows other peers of a network that was never restored."""
LONELY_WAIT_MS = 30_000
"""Time without a peer of its own restore, after which a node syncs from a validator without that id that is far ahead."""


class Standing(Enum):
    """How a node treats a peer."""

    MEMBER = "member"
    """It shares the node's history."""
    GUEST = "guest"
    """It is served and may send transactions. Its blocks, votes, certificates and evidence are ignored."""
    STALE = "stale"
    """Its data is from before the node's restore, so it is refused."""


class Restores:
    """The restore ids of a node and its peers. It is pure: the daemon and the simulator exchange the greetings, and give the time."""

    def __init__(self, core: Core, now_ms: int) -> None:
        self._core = core
        self.own = core.context.read(RESTORE_KEY) or b""
        """This node's restore id, or empty bytes."""
        self._peers: dict[Peer, PeerHistory] = {}
        self._is_choosing = not self.own and not core.production.is_sole_producer and not self._has_consensus_data()
        """True while the node is empty, and listens to no peer that has data. Only then may it take a restore id."""
        self._answered_ms: int | None = None
        self._started_ms = now_ms
        self._member_seen_ms = now_ms
        self._is_lonely = False

    def hello(self, peer: Peer) -> Hello:
        """Return this node's greeting for a peer."""
        context = self._core.context
        head = self._core.beacon.tree.head.info
        return Hello(
            genesis_root=context.genesis.root,
            restore_id=self.own,
            is_empty=int(self._is_choosing),
            is_refusing=int(self.standing(peer) is Standing.STALE),
            height=head.height,
            root=head.root,
            timestamp=self._core.beacon.final_state.timestamp,
            validators=context.local[:VALIDATORS_MAX],
        )

    def on_connected(self, peer: Peer) -> None:
        self._peers.setdefault(peer, PeerHistory())

    def on_disconnected(self, peer: Peer) -> None:
        self._peers.pop(peer, None)

    def on_hello(self, peer: Peer, hello: Hello | None) -> None:
        """Record a connected peer's greeting. None means that it does not speak the greeting protocol."""
        if (known := self._peers.get(peer)) is not None:
            known.on_hello(hello)
            if self.own:
                known.compare_hello(self._core, self.own)

    def on_status(self, peer: Peer, status: Status) -> None:
        if (known := self._peers.get(peer)) is not None:
            known.compare_status(self._core, status)

    def accepts(self, deliverer: Peer, author: Peer, message: object) -> bool:
        """Return whether gossip may reach the core, and be relayed. The author proves nothing: it may have signed before the restore."""
        known = self._peers.get(deliverer) or PeerHistory()
        if author == deliverer and isinstance(message, ConsensusBatch) and (message.votes or message.proposals):
            known.has_voted = True
        standing = self.standing(deliverer)
        if standing is Standing.GUEST:
            return known.has_answered and isinstance(message, TransactionBatch | OperationBatch)
        return standing is Standing.MEMBER

    def standing(self, peer: Peer) -> Standing:
        known = self._peers.get(peer) or PeerHistory()
        hello = known.hello
        if hello is not None and hello.genesis_root != self._core.context.genesis.root:
            return Standing.MEMBER  # None of its signatures is valid here, and the core reports the other genesis.
        if self._is_choosing:
            return Standing.MEMBER if hello is not None and hello.is_empty else Standing.GUEST
        if self.has_missed(peer):
            return Standing.GUEST
        if not self.own:
            return Standing.MEMBER
        if hello is not None and hello.restore_id:
            # An operator may have given the id to the wrong backup.
            is_undone = known.is_on_chain is False and is_before(hello.timestamp, self.own)
            return Standing.STALE if is_undone or hello.restore_id != self.own else Standing.MEMBER
        return self._standing_without_id(known)

    def _standing_without_id(self, known: PeerHistory) -> Standing:
        """Return the standing of a peer that is empty, has no greetings, or has synced from a peer without them."""
        hello = known.hello
        if not known.has_answered or (hello is not None and hello.is_empty):
            return Standing.GUEST
        if known.is_on_chain is False or (hello is not None and is_before(hello.timestamp, self.own)):
            return Standing.STALE
        # The chains need a validator's votes, although it may pass on what a stale peer has sent it.
        is_near = known.is_on_chain or known.is_ahead is False or (known.is_ahead and self._is_lonely)
        return Standing.MEMBER if known.has_voted and is_near else Standing.GUEST

    def has_missed(self, peer: Peer) -> bytes:
        """Return the id of a restore that this node has missed according to a peer, or empty bytes."""
        known = self._peers.get(peer)
        if known is None or known.hello is None or self._is_choosing or known.hello.genesis_root != self._core.context.genesis.root:
            return b""
        theirs = known.hello.restore_id
        is_later = theirs > self.own and (self.own or is_before(self._core.beacon.final_state.timestamp, theirs))
        return theirs if is_later or (known.is_refusing and theirs >= self.own) else b""

    def runners_of(self, validators: set[int]) -> list[Peer]:
        """Return the peers that say that they run one of these validators."""
        return [peer for peer, known in self._peers.items() if known.hello and not validators.isdisjoint(known.hello.validators)]

    def advance(self, now_ms: int) -> bytes | None:
        """Return the restore id that this empty node must join now, if any. The caller stores it, and then calls `join`."""
        if any(known.hello and known.hello.restore_id == self.own for known in self._peers.values()):
            self._member_seen_ms = now_ms
        self._is_lonely = now_ms - self._member_seen_ms >= LONELY_WAIT_MS
        for known in self._peers.values() if self.own else ():
            known.compare_hello(self._core, self.own)
        self._is_choosing = self._is_choosing and not self._has_consensus_data()
        chosen = self._choose(now_ms) if self._is_choosing else None
        if chosen is None:
            return None
        # A node that has lost only its store may still have undone blocks of shards.
        heads = [chain.tree.head for chain in self._core.shards.values() if chain.tree.head.info.height]
        if chosen and not any(is_before(head.executed.result.timestamp, chosen) for head in heads):
            return chosen
        self._is_choosing = False
        return None

    def join(self, restore_id: bytes) -> None:
        self.own = restore_id
        self._is_choosing = False

    @property
    def awaits_restored_peer(self) -> bool:
        """True while this node is empty, and some peer has a restore id that it has not taken."""
        return self._is_choosing and any(known.hello and known.hello.restore_id for known in self._peers.values())

    def _choose(self, now_ms: int) -> bytes | None:
        """Return the most common restore id among the configured peers that have data, which may be none. Return None to wait."""
        context = self._core.context
        # A stranger must not decide which history a node follows.
        names = context.expected_peers or self._peers.keys()
        asked = [self._peers[peer] for peer in names if peer in self._peers]
        hellos = [known.hello for known in asked if known.hello and known.hello.genesis_root == context.genesis.root]
        counts = Counter(hello.restore_id for hello in hellos if not hello.is_empty)
        answers = sum(known.has_answered for known in asked)
        # If the configured peers are empty too, a stranger may have the last copy of the chains.
        has_data = any(known.may_have_data_without_id for known in self._peers.values())
        if not answers or not (counts or has_data):
            self._answered_ms = None
            return b"" if has_data and not self.awaits_restored_peer and now_ms >= self._started_ms + CONFIGURED_WAIT_MS else None
        self._answered_ms = now_ms if self._answered_ms is None else self._answered_ms
        if answers < len(names) and now_ms < self._answered_ms + (CONNECTED_WAIT_MS if answers < len(asked) else CHOICE_WAIT_MS):
            return None
        return max(counts, key=lambda restore_id: (counts[restore_id], restore_id), default=b"")

    def _has_consensus_data(self) -> bool:
        """Return whether the node has a beacon block or any certificate."""
        chains = self._core.chains
        return self._core.beacon.tree.head.info.height > 0 or any(chain.engine.view > 1 or chain.sync.ranges for chain in chains)
