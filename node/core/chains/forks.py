"""A shard chain of which two branches may have been final: the one that the beacon chain records counts (PROTOCOL 3, Forks).

A committee with a third or more of liars can make two blocks of one height final, or an invalid one.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Sequence
from typing import TypeVar

from consensus.simplex.events import BlockFinalized, BlockInfo
from node.core.chains.branch import Branch, Place
from node.core.chains.chain import Chain
from node.core.chains.instances import Instances
from node.core.chains.tree import Held
from node.core.context import Context
from node.core.records import Opening, certificate_key
from primitives.votes import Certificate

Outcome = TypeVar("Outcome")


class ForkingChain(Chain[Outcome]):
    """Compares its final blocks with the crosslinks, and leaves a branch that lost. `Outcome` is what executing a block gives."""

    def __init__(self, context: Context, number: int, instances: Instances, head: Held[Outcome], certificate: Certificate | None) -> None:
        super().__init__(context, number, instances, head, certificate)
        self.branch = Branch(context, number, Place(head.info.height, head.info.root))
        self.recorded = self.branch.base
        """The newest crosslinked block of the running instance, here or not."""
        self.is_lost = False
        """The crosslinked block cannot be reached from what this node holds: it needs the state of others."""
        self._followed: Place | None = None
        """The crosslinked block above the head that was asked for last."""
        self._leaves = False

    @abstractmethod
    def mark(self, height: int) -> None:
        """The block at a height is crosslinked, and final here."""

    @abstractmethod
    def take_back(self, root: bytes) -> None:
        """Makes a final block the head again, whose descendants are void. Ends in `has_returned`."""

    def follow_crosslink(self, crosslinked: Place) -> None:
        """The beacon chain has recorded a block. What is beyond the base of an instance not entered yet may be void here."""
        following = self.instances.next
        self.recorded = Place(following[0].base_height, following[0].base_root) if following else crosslinked

    def try_final(self) -> None:
        """See `Chain.try_final`; the crosslink comes first."""
        if self.is_lost:
            return
        if self._committing is None:
            self._compare()
        super().try_final()

    def _compare(self) -> None:
        recorded, height = self.recorded, self.tree.head.info.height
        if recorded.height > height:
            if self._judges and self._pending is None and recorded != self._followed:
                self._follow(recorded)
        elif self._judges and self.branch.contradicts(recorded):
            self._leave("the beacon chain has recorded another block")
        else:
            if recorded != self.branch.base:
                self.branch.agree(recorded)
            self.mark(recorded.height)

    def _follow(self, recorded: Place) -> None:
        """Members of a corrupted committee may have kept the finalization to themselves; the crosslink has it."""
        stored = self.context.read(certificate_key(self.number, recorded.height))
        certificate = None if stored is None else Certificate.decode(stored)
        if certificate is not None and certificate.root == recorded.root:
            self._pending, self._followed = certificate, recorded

    @property
    def _judges(self) -> bool:
        """In version 1 of the rules a fork halts the chain at this node."""
        return self.context.parameters.rules.resolves_forks

    def reaches(self, opening: Opening) -> bool:
        """See `Chain.reaches`: a forced close leaves the blocks above the crosslink void."""
        head, base = self.tree.head.info, Place(opening.base_height, opening.base_root)
        if head.root == base.root:
            return True
        if head.height >= base.height and not self.is_lost:
            if self._judges and self.branch.contradicts(base):
                self._leave("another block is the base of the next instance")
            elif head.height > base.height:
                self._committing = head
                self.take_back(base.root)
        return False

    def _is_void(self, blocks: Sequence[BlockInfo]) -> bool:
        """See `Chain._is_void`: blocks of a branch that lost are void too."""
        lost = self._judges and any(info.height == self.recorded.height and info.root != self.recorded.root for info in blocks)
        return lost or super()._is_void(blocks)

    def _halt(self, certificate: Certificate, why: str) -> None:
        """See `Chain._halt`: waits for the crosslink, or does what it says."""
        if not self._judges:
            super()._halt(certificate, why)
            return
        self.context.observe("forks_seen", chain=str(self.number), why=why)
        self._pending = self._followed = None
        self._ranges.fail()
        self._ranges.forget()
        if certificate.root == self.recorded.root:
            self._leave(why)

    def _leave(self, why: str) -> None:
        """Returns to the newest crosslink on this branch. If that is the head, nothing here leads to the recorded block."""
        head, base = self.tree.head.info, self.branch.base
        if head.root == base.root:
            self.lose(why)
            return
        self._committing, self._leaves = head, True
        self.take_back(base.root)

    def lose(self, why: str) -> None:
        """Ends votes and finality on this state. The node fetches another one."""
        self.is_lost = True
        self.instances.fall_silent()
        self.engine.abstain()
        self.context.observe("shards_lost", chain=str(self.number), why=why)

    def has_returned(self, head: Held[Outcome]) -> None:
        """The end of `take_back`."""
        self.tree.restart(head)
        self.branch.undo(head.info.height)
        if self._leaves:
            # votes were cast for the branch that lost, and no validator may contradict itself
            self._leaves, self._followed = False, None
            self.instances.fall_silent()
            self.begin_instance({})
            if self.certificate is not None and self.certificate.instance == self.instance:
                self.post(BlockFinalized(self.certificate))

    @property
    def is_behind(self) -> bool:
        """See `Chain.is_behind`."""
        return self.is_lost or super().is_behind
