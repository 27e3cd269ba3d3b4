"""The instances of one chain at one node: the running one, those opened since, and what came early for them (PROTOCOL 2 and 3)."""

from __future__ import annotations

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
"""Messages of instances not open here yet, a chain; one more is dropped."""
EARLY_MESSAGES_PER_PEER_MAX = 16
"""Of those, one author's; one more is dropped."""
EARLY_BYTES_MAX = 2 * 1024 * 1024
"""Blocks in those, in bytes, a chain; a proposal beyond it is dropped, and its block pulled if it comes to that."""

Message = simplex.ProposalReceived | simplex.VoteReceived | simplex.CertificateReceived | simplex.WakeReceived
"""What comes from outside."""


class Instances:
    """Which instance a chain is in, and which come next; what this says is on disk with the turn that said it."""

    def __init__(self, context: Context, chain: int, first: Opening, head: simplex.BlockInfo) -> None:
        """`first` is the opening of the chain's first instance, which genesis gives; `head` is the newest final block here."""
        self._context, self._chain = context, chain
        self.running = first
        self.next: deque[Opening] = deque()
        """Opened by the beacon chain and not entered here yet, in order."""
        self._early: deque[tuple[Instance, Message]] = deque()
        self._notified_ms: OrderedDict[Peer, int] = OrderedDict()
        silent = context.read(silent_key(chain))
        self._silent = None if silent is None else int.from_bytes(silent, "big")
        """C of the instance in which this node votes no more."""
        entered = context.read(running_key(chain))
        if entered is not None:
            self.running = self._opening(int.from_bytes(entered, "big"), first)
        # A head below the base means that the shard's database was lost. Its blocks come again, instance by instance.
        if entered is None or head.height < self.running.base_height:
            self.running = self._opening(head.epoch, first)
        for record in context.scan(instance_key(chain)).values():
            opening = Opening.decode(record)
            if opening.members.epoch > self.running.members.epoch:
                self.next.append(opening)

    def _opening(self, epoch: int, first: Opening) -> Opening:
        if not epoch:
            return first
        record = self._context.read(instance_key(self._chain, epoch))
        assert record is not None, "an instance is on record before it is entered"
        return Opening.decode(record)

    @property
    def instance(self) -> Instance:
        """The running instance."""
        return Instance(self._chain, self.running.members.epoch)

    @property
    def committee(self) -> Committee:
        """Of the running instance."""
        return self.running.members.everyone

    @property
    def seed(self) -> bytes:
        """From which the leaders of the running instance are drawn."""
        return self.running.members.seed

    @property
    def base(self) -> simplex.BlockInfo:
        """The block the running instance starts from; no rule asks where that one stood itself."""
        return simplex.BlockInfo(
            Root(self.running.base_root), ZERO_ROOT, Height(self.running.base_height), View(0), self.running.members.epoch,
            ValidatorIndex(0), is_boundary=False,
        )  # fmt: skip

    def engine_records(self) -> dict[bytes, bytes]:
        """Returns what the engine of the running instance has on disk. Records of earlier instances are deleted.

        Those of later ones stay: a node that has lost a shard's blocks may have voted there already.
        """
        every, own = engine_key(self._chain), engine_key(self._chain, self.running.members.epoch)
        found = {}
        for key, value in self._context.scan(every).items():
            if key.startswith(own):
                found[key[len(own) :]] = value
            elif key < own:
                self._context.persist(key, None, durable=False)
        return found

    @property
    def is_silent(self) -> bool:
        """Whether no validator of this node votes in the running instance."""
        return bool(self.next) or self._silent == self.running.members.epoch

    def stop_voting(self) -> None:
        """Ends this node's votes in the running instance, whatever happens to the records of those that were cast."""
        epoch = self.running.members.epoch
        self._silent = max(epoch, self._silent or 0)
        self._context.persist(silent_key(self._chain), self._silent.to_bytes(8, "big"))
        for key in self._context.scan(engine_key(self._chain, epoch)):
            self._context.persist(key, None)

    def announce(self, opening: Opening) -> None:
        """The beacon chain has opened an instance; it is entered when its base is the head."""
        self._context.persist(instance_key(self._chain, opening.members.epoch), opening.encode())
        self.next.append(opening)

    def enter(self) -> None:
        """The next instance becomes the running one."""
        self.running = self.next.popleft()
        self._notified_ms.clear()
        self._context.persist(running_key(self._chain), self.running.members.epoch.to_bytes(8, "big"))
        self._context.observe("instances_entered", chain=str(self._chain))

    # -- messages of other instances (PROTOCOL 2, rule 7)

    def buffer(self, instance: Instance, event: Message) -> None:
        """Keeps a message of an instance that is not open here yet."""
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
        """Messages held for the running instance; those of earlier ones are forgotten."""
        ready = [event for instance, event in self._early if instance == self.instance]
        self._early = deque(early for early in self._early if early[0].epoch > self.instance.epoch)
        return ready

    def notify_ended(self, peer: Peer) -> None:
        """Tells a peer that is still in an ended instance how it ended, at most once a delta."""
        now_ms, delta_ms = self._context.now.monotonic_ms, self._context.parameters.delta_ms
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
