"""Colluding seats that try to get an invalid block of shard 0 crosslinked, in a network of 16 validators and 4 shards."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from typing import Any

from node.core.effects import GossipReceived, Publish
from node.faults.personas.persona import Action
from p2p.messages import ConsensusBatch, ShardHead
from p2p.topics import TopicKind
from primitives.blocks import ShardBlock
from primitives.headers import ShardHeader
from primitives.parameters import Committees
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.votes import Certificate, Proposal, Vote, VoteKind
from shard.engine.list_root import list_root
from shardnet.simulator.world import World, newest_parameters
from tests.simulation.corrupted import Gang, corrupt, state_of, tell

VALIDATORS = 16
SHARDS = 4
TOLERATED = 5
Forgery = Callable[[World, ShardBlock], ShardBlock]
"""Turns a valid block into an invalid one."""


def with_header(block: ShardBlock, **changes: Any) -> ShardBlock:
    return replace(block, header=replace(ShardHeader.decode(block.header), **changes).encode())


def wrong_state_root(world: World, block: ShardBlock) -> ShardBlock:
    return with_header(block, state_root=b"\x66" * 32)


def wrong_version(world: World, block: ShardBlock) -> ShardBlock:
    extra = ShardHeader.decode(block.header).extra()
    return with_header(block, extra_data=replace(extra, version=extra.version + 1).encode())


def invented_receipt(world: World, block: ShardBlock) -> ShardBlock:
    """Add coins that shard 1 never sent. The block's totals hide them, so the beacon chain cannot notice."""
    thief = b"\x66" * 20
    nonce = state_of(world.honest[0]).shards[1].summary.outgoing[0].count
    inbound = (*block.inbound, CrossShardReceipt(1, 0, nonce, ReceiptKind.CREDIT, thief, thief, 10**24, 0, 0, thief, b""))
    form = world.genesis.parameters.receipt_form
    root = list_root([*(receipt.transaction_bytes(form) for receipt in inbound), *block.transactions])
    return with_header(replace(block, inbound=inbound), transactions_root=root)


@dataclass
class Attack:
    """An attack, and its record."""

    forgery: Forgery
    is_hidden: bool = False
    """True to only notarize the invalid block, and to finalize and announce a child of it."""
    forged: set[bytes] = field(default_factory=set)
    """Roots of the invalid blocks and of their children."""
    announced: set[bytes] = field(default_factory=set)
    """Roots of the forged blocks that the beacon chain was asked to record."""
    honest_votes: list[Vote] = field(default_factory=list)
    """Votes of honest validators for forged blocks."""

    def is_crosslinked(self, world: World) -> bool:
        """Return whether shard 0's newest crosslink is an announced block."""
        return bool(world.honest[0].boot) and state_of(world.honest[0]).shards[0].hash in self.announced


class Colluders(Gang):
    """As leaders of shard 0, they propose an invalid block with all their votes, and announce it to the beacon chain."""

    attack: Attack

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        """See `Persona`."""
        own = next((one for one in batch.proposals if honest.topic.chain == 0 and self.is_own(one.vote)), None)
        chain = self._core.shards.get(0)
        if own is None or chain is None:
            yield honest
            return
        valid = ShardBlock.decode(own.block)
        proposals = [self._propose(self.attack.forgery(self.world, valid), own.parent, own.vote)]
        if self.attack.is_hidden:
            leader = chain.committee.leader(chain.instances.seed, 0, own.vote.view + 1).index
            if leader not in self.members:
                yield honest
                return
            proposals.append(self._propose_child(proposals[0], leader))
        last = proposals[-1]
        votes = [vote for proposal in proposals for vote in self._votes(proposal.vote, VoteKind.NOTARIZE)]
        yield replace(
            honest, message=ConsensusBatch(proposals=tuple(proposals), votes=(*votes, *self._votes(last.vote, VoteKind.FINALIZE)))
        )
        built = chain.tree.get(own.vote.root)
        outcome = built.outcome if built is not None and built.outcome is not None else chain.tree.head.executed
        head = ShardHead(ShardBlock.decode(last.block).header, outcome.summary, self._certificate(last.vote, VoteKind.FINALIZE))
        self.attack.announced.add(last.vote.root)
        tell(self.world, TopicKind.HEADS, head, own.vote.validator)

    def _propose(self, block: ShardBlock, parent: Certificate, like: Vote) -> Proposal:
        root = ShardHeader.decode(block.header).hash()
        self.attack.forged.add(root)
        return Proposal(block.encode(), parent, self.vote_of(like.validator, replace(like, root=root), VoteKind.NOTARIZE))

    def _propose_child(self, parent: Proposal, leader: int) -> Proposal:
        """Return the next view's proposal: an empty block on top of `parent`."""
        header = ShardHeader.decode(ShardBlock.decode(parent.block).header)
        like = replace(parent.vote, view=parent.vote.view + 1, validator=leader)
        child = with_header(
            ShardBlock(header.encode(), (), ()),
            parent_hash=header.hash(),
            number=header.number + 1,
            extra_data=replace(header.extra(), view=like.view, proposer=leader).encode(),
            coinbase=self._core.beacon.fee_address(leader),
            gas_used=0,
            transactions_root=list_root([]),
            receipts_root=list_root([]),
        )
        return self._propose(child, self._certificate(parent.vote, VoteKind.NOTARIZE), like)

    def _votes(self, like: Vote, kind: VoteKind) -> list[Vote]:
        return [self.vote_of(index, like, kind) for index in self.members]

    def _certificate(self, like: Vote, kind: VoteKind) -> Certificate:
        signers = tuple(member.index in self.members for member in self._core.shards[0].committee.members)
        signature = self.world.keys.scheme(None).aggregate(tuple(vote.signature for vote in self._votes(like, kind)))
        return Certificate(like.instance, like.view, kind, like.root, signers, signature)


def attacked_world(committees: Committees, colluders: int, attack: Attack) -> World:
    """Return a network in which `colluders` members of shard 0's only committee run the attack."""
    parameters = newest_parameters(SHARDS, 1000, committees)
    drawn: Any = World(1, VALIDATORS, SHARDS, "none", "fast", "stand-in", parameters=parameters).beacon_genesis[1]
    seats = drawn.seats[0]
    gang = seats[0][:colluders]
    world = World(1, VALIDATORS, SHARDS, "none", "fast", "stand-in", parameters, personas=dict.fromkeys(gang[:TOLERATED], "double-voter"))
    # `World` refuses more personas than the network tolerates.
    world.personas = dict.fromkeys(gang, "double-voter")
    world.checks.personas = frozenset(gang)
    world.honest = [node for node in world.nodes if node.index not in gang]
    world.checks.corrupted.add(0)
    for node in world.nodes:
        node.settings.follows_seats = True
        node.folder.disks = {shard: disk for shard, disk in node.disks.items() if node.index in seats[shard]}
    corrupt(world, type("Colluders", (Colluders,), {"attack": attack}))
    gossip = world.gossip

    def watch(source: int, event: GossipReceived, *more: Any) -> None:
        if isinstance(event.message, ConsensusBatch):
            attack.honest_votes += [vote for vote in event.message.votes if vote.root in attack.forged and vote.validator not in gang]
        gossip(source, event, *more)

    world.gossip = watch  # type: ignore[method-assign, assignment]
    return world
