"""A chain's consensus instances. Each committee runs one instance of Simplex (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from bisect import bisect_left
from collections import OrderedDict, deque

from consensus.committee import Committee
from consensus.simplex import events as simplex
from consensus.simplex.limits import RESPONDED_PEERS_MAX
from node.core.context import Context
from node.core.effects import Notify, Peer
from node.core.records import Opening, certificate_key, engine_key, instance_key, running_key, silent_key
from p2p.messages import Finality
from primitives.types import ZERO_ROOT, Height, Root, ValidatorIndex, View
from primitives.votes import Certificate, Instance

EARLY_MESSAGES_MAX = 128
"""Maximum number of consensus messages buffered per chain for committees that have not taken over yet. The rest are dropped."""
EARLY_MESSAGES_PER_PEER_MAX = 16
"""Maximum number of one peer's consensus messages buffered for committees that have not taken over yet. The rest are dropped."""
EARLY_BYTES_MAX = 2 * 1024 * 1024
"""Maximum total size in bytes of the proposed blocks buffered per chain for a future committee. Further proposals are dropped."""
OPENINGS_PER_READ_MAX = 64
"""Maximum number of upcoming committees that are read from the store at once. A new shard database is behind all that there ever were."""

Message = simplex.ProposalReceived | simplex.VoteReceived | simplex.CertificateReceived | simplex.WakeReceived


class Instances:
    """Tracks a chain's current and upcoming consensus instances, one per committee. Every change is persisted at once."""

    def __init__(self, context: Context, chain: int, first: Opening, head: simplex.BlockInfo) -> None:
        """Load a chain's current and upcoming committees from the database."""
        self._context = context
        self._chain = chain
        self.running = first
        self.next: deque[Opening] = deque()
        """Committees that the beacon chain has announced but that have not taken over on this node yet, oldest first.

        It always starts with the next one, but lacks the stored ones from `_unread_epoch` on.
        """
        self._unread_epoch: int | None = None
        self._early: deque[tuple[Instance, Message]] = deque()
        self._notified_ms: OrderedDict[Peer, int] = OrderedDict()
        self._swept_below = b""
        """Key below which the engine's records are already deleted. Scans start here, because skipping deleted keys is slow in LevelDB."""
        silent = context.read(silent_key(chain))
        self._silent = None if silent is None else int.from_bytes(silent, "big")
        """The last committee in which this node stopped voting (`stop_voting`), identified by its first epoch. None if there is none."""
        entered = context.read(running_key(chain))
        if entered is not None:
            self.running = self._opening(int.from_bytes(entered, "big"), first)
        # A head of an earlier committee means that the shard's database was lost or is older. It catches up instance by instance.
        is_older = head.epoch < self.running.members.epoch and head.root != self.running.base_root
        if entered is None or is_older:
            self.running = self._opening(head.epoch, first)
            if self.running.members.epoch != head.epoch:
                # The head is a downloaded state, and the last block of a committee that this node has skipped.
                known = map(Opening.decode, context.scan(instance_key(chain), instance_key(chain, head.epoch)).values())
                self.running = next((opening for opening in known if opening.base_root == head.root), self.running)
        self._read_upcoming()

    def _read_upcoming(self) -> None:
        """Queue the first stored committees after the current one."""
        start = instance_key(self._chain, self.running.members.epoch + 1)
        stored = list(map(Opening.decode, self._context.scan(instance_key(self._chain), start, OPENINGS_PER_READ_MAX).values()))
        self._unread_epoch = stored[-1].members.epoch + 1 if len(stored) == OPENINGS_PER_READ_MAX else None
        for opening in stored:
            self._queue(opening)

    def _queue(self, opening: Opening) -> None:
        epoch = opening.members.epoch
        if not self.next or self.next[-1].members.epoch < epoch:
            self.next.append(opening)
            return
        # Skipped committees are announced late.
        place = bisect_left(self.next, epoch, key=lambda queued: queued.members.epoch)
        if self.next[place].members.epoch == epoch:
            del self.next[place]
        self.next.insert(place, opening)

    def _opening(self, epoch: int, first: Opening) -> Opening:
        if not epoch:
            return first
        record = self._context.read(instance_key(self._chain, epoch))
        # The record is missing if it was pruned or skipped, or if the shard's database is newer than the node's store.
        return first if record is None else Opening.decode(record)

    @property
    def instance(self) -> Instance:
        """Identifier of the current committee in votes and certificates: the chain and the committee's first epoch."""
        return Instance(self._chain, self.running.members.epoch)

    @property
    def committee(self) -> Committee:
        return self.running.members.everyone

    @property
    def seed(self) -> bytes:
        return self.running.members.seed

    @property
    def base(self) -> simplex.BlockInfo:
        """The final block that the current committee starts from. Its parent, view and proposer are set to zero."""
        return simplex.BlockInfo(
            Root(self.running.base_root),
            ZERO_ROOT,
            Height(self.running.base_height),
            View(0),
            self.running.members.epoch,
            ValidatorIndex(0),
            is_boundary=False,
        )

    def engine_records(self) -> dict[bytes, bytes]:
        """Return the stored votes and certificates of the current committee. Delete those of earlier committees.

        A node that resyncs a lost shard database goes back to an old committee. It keeps the records of later ones until it reaches them.
        """
        own = engine_key(self._chain, self.running.members.epoch)
        found = {}
        start = self._swept_below
        self._swept_below = own
        for key, value in self._context.scan(engine_key(self._chain), start).items():
            if key.startswith(own):
                found[key[len(own) :]] = value
            elif key < own:
                self._context.persist(key, None, durable=False)
        return found

    @property
    def is_silent(self) -> bool:
        """True if this node has stopped voting in the chain's current committee, such as during a change of committee."""
        return bool(self.next) or self.has_left_branch

    @property
    def has_left_branch(self) -> bool:
        """True if this node has given up blocks that the current committee had finalized, and so no longer votes in it."""
        return self._silent == self.running.members.epoch

    def stop_voting(self) -> None:
        """Stop voting with the current committee, even after a restart. Delete the engine's stored votes and certificates."""
        epoch = self.running.members.epoch
        self._silent = max(epoch, self._silent or 0)
        self._context.persist(silent_key(self._chain), self._silent.to_bytes(8, "big"))
        for key in self._context.scan(engine_key(self._chain, epoch)):
            self._context.persist(key, None)

    def announce(self, opening: Opening) -> None:
        """Store and queue the next committee. It takes over once this node has finalized the previous committee's last block."""
        self._context.persist(instance_key(self._chain, opening.members.epoch), opening.encode())
        self._queue(opening)

    def enter(self) -> None:
        """Make the next queued committee the current one, and persist the switch."""
        self.running = self.next.popleft()
        if self._unread_epoch is not None and self.running.members.epoch + 1 >= self._unread_epoch:
            self._read_upcoming()
        self._notified_ms.clear()
        self._context.persist(running_key(self._chain), self.running.members.epoch.to_bytes(8, "big"))
        self._context.observe("instances_entered", chain=str(self._chain))

    # -- messages for other instances

    def buffer(self, instance: Instance, event: Message) -> None:
        """Buffer a consensus message for a committee that has not taken over on this node yet. Drop it if the buffer is full."""
        limit = self._exceeded_limit(event)
        if limit is None:
            self._early.append((instance, event))
        else:
            self._context.observe("limit_hits", limit=limit)

    def _exceeded_limit(self, event: Message) -> str | None:
        if len(self._early) >= EARLY_MESSAGES_MAX:
            return "early_messages_max"
        if sum(early.peer == event.peer for _, early in self._early) >= EARLY_MESSAGES_PER_PEER_MAX:
            return "early_messages_per_peer_max"
        if sum(_block_bytes(early) for _, early in self._early) + _block_bytes(event) > EARLY_BYTES_MAX:
            return "early_bytes_max"
        return None

    def pop_early(self) -> list[Message]:
        """Remove and return the current committee's messages that were buffered before its term began. Drop outdated messages."""
        ready = [event for instance, event in self._early if instance == self.instance]
        self._early = deque(early for early in self._early if early[0].epoch > self.instance.epoch)
        return ready

    def notify_ended(self, peer: Peer) -> None:
        """Send a lagging peer the previous committee's last finalization, so that it can catch up. Rate-limited per peer."""
        now_ms = self._context.now.monotonic_ms
        delta_ms = self._context.parameters.delta_ms
        last_ms = self._notified_ms.get(peer)
        if last_ms is not None and now_ms - last_ms < delta_ms:
            return
        stored = self._context.read(certificate_key(self._chain, self.running.base_height))
        if stored is not None:
            self._notified_ms[peer] = now_ms
            self._notified_ms.move_to_end(peer)
            if len(self._notified_ms) > RESPONDED_PEERS_MAX:
                self._notified_ms.popitem(last=False)
            self._context.emit(Notify(peer, Finality(Certificate.decode(stored))))


def _block_bytes(event: Message) -> int:
    return len(event.proposal.block) if isinstance(event, simplex.ProposalReceived) else 0
