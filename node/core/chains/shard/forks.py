"""Fork resolution for shards: the branch that the beacon chain crosslinks wins (docs/reference/protocol/beacon.md#epochs-and-committees).

Forks arise if a third or more of a shard's committee is dishonest. It may then finalize two blocks at one height, or an invalid block.
"""

from __future__ import annotations

from collections.abc import Sequence

from consensus.simplex.events import BlockFinalized, BlockInfo
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.chain import Chain
from node.core.chains.shard.branch import BlockId, Branch
from node.core.chains.shard.outcome import ShardOutcome
from node.core.chains.tree import BlockEntry
from node.core.effects import MarkCrosslinked, Truncate
from node.core.history.bounds import shard_height_min
from node.core.records import Opening, certificate_key
from primitives.votes import Certificate


class ForkHandler:
    """Compares a shard's locally final blocks with the beacon chain's crosslinks, and rolls back the blocks that conflict."""

    def __init__(self, chain: Chain[ShardOutcome], beacon: BeaconChain, marked_height: int) -> None:
        self._context = chain.context
        self._chain = chain
        self._beacon = beacon
        self.branch = Branch(chain.context, chain.number, BlockId(chain.tree.head.info.height, chain.tree.head.info.root))
        self.is_lost = False
        """True if no rollback can bring the shard onto the crosslinked branch, so the node must sync the shard's state from peers."""
        self.is_outdated = chain.tree.head.info.height < shard_height_min(chain.context.read, beacon.final_state, chain.number)
        """True if the node must download a newer state from peers, because replaying the next blocks is impossible or too slow."""
        self._recorded = self.branch.base
        """The crosslinked block that the local chain must contain, normally the newest one. This node may not have the block yet."""
        self._marked_height = marked_height
        """Height of the block that the shard's JSON-RPC `finalized` tag points to."""
        self._followed: BlockId | None = None
        """The last crosslinked block that this node tried to catch up to. It is remembered to avoid repeating the attempt."""
        self._is_leaving = False
        # If the store and the shard's database differ in age, the branch begins at a block that may not be crosslinked.
        record = beacon.final_state.shards[chain.number]
        self.follow_crosslink(BlockId(record.height, record.hash))

    @property
    def is_enabled(self) -> bool:
        """True if the network's rules let a node recover from a shard fork. Otherwise a fork halts the shard on this node."""
        return self._context.parameters.rules.resolves_forks

    @property
    def is_rolling_back(self) -> bool:
        """True from the request for a rollback until the chain's head has moved back."""
        return self._chain.committing is self._chain.tree.head.info

    def follow_crosslink(self, crosslinked: BlockId) -> None:
        """Record a block that the local chain must contain. If the chain has another block at that height, it is on a fork.

        The block is `crosslinked`, unless a committee change is pending. Then it is the block that the new committee builds on.
        """
        following = self._chain.instances.next
        self._recorded = BlockId(following[0].base_height, following[0].base_root) if following else crosslinked

    def check_crosslink(self) -> None:
        """Check the local chain against the newest crosslink. Catch up if behind, roll back if forked, or mark the block crosslinked."""
        recorded = self._recorded
        height = self._chain.tree.head.info.height
        if recorded.height > height:
            if self.is_enabled and self._chain.pending_finalization is None and recorded != self._followed:
                self._follow(recorded)
        elif self.is_enabled and self.branch.contradicts(recorded):
            self._leave("the beacon chain has recorded another block")
        else:
            if recorded != self.branch.base:
                self.branch.set_base(recorded)
            self._mark_crosslinked(recorded.height)

    def _follow(self, recorded: BlockId) -> None:
        """Start finalizing a crosslinked block, using the certificate that the beacon chain recorded for it."""
        stored = self._context.read(certificate_key(self._chain.number, recorded.height))
        certificate = None if stored is None else Certificate.decode(stored)
        if certificate is not None and certificate.root == recorded.root:
            self._chain.pending_finalization = certificate
            self._followed = recorded

    def _mark_crosslinked(self, height: int) -> None:
        if height > self._marked_height:
            self._marked_height = height
            state = self._beacon.final_state
            shard = self._chain.number
            taken = {d: state.recorded_in(shard, d).count for d in range(state.beacon + 1) if d != shard}
            self._context.emit(MarkCrosslinked(shard, height, taken))

    def reaches(self, opening: Opening) -> bool:
        """Return whether the next committee (`opening`) builds on the final head or an ancestor. Roll back blocks that it discards."""
        head = self._chain.tree.head.info
        base = BlockId(opening.base_height, opening.base_root)
        if head.root == base.root or head.epoch >= opening.members.epoch:  # The shard's database may be newer than the node's store.
            return True
        if head.height >= base.height and not self.is_lost and not self.is_outdated:
            if self.is_enabled and self.branch.contradicts(base):
                self._leave("another block is the base of the next instance")
            elif head.height > base.height:
                self._roll_back(base.root)
        return False

    def is_losing_branch(self, blocks: Sequence[BlockInfo]) -> bool:
        """Return whether one of `blocks` conflicts with the newest crosslink."""
        return self.is_enabled and any(info.height == self._recorded.height and info.root != self._recorded.root for info in blocks)

    def on_conflict(self, certificate: Certificate, why: str) -> None:
        """Handle a finalization that conflicts with the local chain. Roll back if its block is crosslinked, otherwise ignore it."""
        self._context.observe("forks_seen", chain=str(self._chain.number), why=why)
        self._chain.pending_finalization = None
        self._followed = None
        self._chain.abandon_ranges(self._chain.tree.path(certificate.root)[0])
        if certificate.root == self._recorded.root:
            self._leave(why)

    def _leave(self, why: str) -> None:
        """Abandon the local fork: roll back to the last crosslinked block. If there is nothing to roll back, resync from peers."""
        if self._chain.tree.head.info.root == self.branch.base.root:
            self.mark_lost(why)
        else:
            self._is_leaving = True
            self._roll_back(self.branch.base.root)

    def _roll_back(self, root: bytes) -> None:
        self._chain.committing = self._chain.tree.head.info
        self._context.emit(Truncate(self._chain.number, root))

    def mark_lost(self, why: str) -> None:
        """Give up the shard's local state as unusable: stop voting and finalizing. The node then syncs a new state from peers."""
        self.is_lost = True
        self._chain.instances.stop_voting()
        self._chain.engine.abstain()
        self._context.observe("shards_lost", chain=str(self._chain.number), why=why)

    def mark_outdated(self) -> None:
        """Mark the shard's local state as outdated. The node stops finalizing its blocks and downloads a newer state from peers."""
        if not self.is_outdated:
            self.is_outdated = True
            self._context.observe("shards_outdated", chain=str(self._chain.number))

    def on_rolled_back(self, head: BlockEntry[ShardOutcome]) -> None:
        """Continue from block `head`, after the executor has rolled the chain back to that block."""
        chain = self._chain
        chain.tree.restart(head)
        chain.sync.restart(head.info.height)
        self.branch.truncate(head.info.height)
        if self._is_leaving:
            # local validators voted for the losing branch, and must not contradict those votes
            self._is_leaving = False
            self._followed = None
            chain.instances.stop_voting()
            chain.start_instance({})
            if chain.certificate is not None and chain.certificate.instance == chain.instance:
                chain.post(BlockFinalized(chain.certificate))
