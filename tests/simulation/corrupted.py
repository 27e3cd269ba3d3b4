"""Networks in which a shard's committee has more Byzantine members than it tolerates, while the beacon chain does not."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Any

from node.core.effects import Effect, GossipReceived, Publish
from node.faults.personas.persona import Action, Send
from node.faults.personas.proposers import EquivocatingProposer
from p2p.messages import Blocks, ConsensusBatch, OperationBatch, ShardHead, decode_request
from p2p.topics import Topic, TopicKind
from primitives.blocks import ExtraData, ShardBlock
from primitives.headers import EMPTY_TRIE_ROOT, ShardHeader
from primitives.operations import Ready, encode_operation, ready_signing_root
from primitives.votes import Certificate, Vote, VoteKind, vote_signing_root
from shard.views import small
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.world import World, newest_parameters


def make_world(
    seed: int,
    nodes: int,
    shards: int,
    *,
    liars: int = 0,
    faults: str = "none",
    observers: Sequence[Collection[int]] = (),
    epoch_length: int,
) -> World:
    """Return a network with sampled committees, in which `liars` members of shard 0's first committee collude."""
    parameters = newest_parameters(shards, epoch_length)
    drawn: Any = World(seed, nodes, shards, faults, "fast", "stand-in", parameters=parameters).beacon_genesis[1]
    chosen = drawn.seats[0][0][:liars]
    personas = dict.fromkeys(chosen, "double-voter")
    world = World(seed, nodes, shards, faults, "fast", "stand-in", parameters=parameters, personas=personas, observers=observers)
    if liars:
        world.checks.corrupted.add(0)
    for node in world.nodes[:nodes]:
        node.settings.follows_seats = True
    return world


class Gang(EquivocatingProposer):
    """Proposes a different block of shard 0 to each half of the honest members. All colluding validators vote for both."""

    world: World
    members: tuple[int, ...] = ()
    """The colluding validators."""

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        """See `Persona`."""
        seconds = [second for one in batch.proposals if honest.topic.chain == 0 and (second := self._second(one)) is not None]
        if not seconds:
            yield honest
            return
        victims = self.victims()
        for proposal, targets in ((batch.proposals[0], victims[::2]), (seconds[0], victims[1::2])):
            votes = tuple(
                self.vote_of(index, proposal.vote, kind) for index in self.members for kind in (VoteKind.NOTARIZE, VoteKind.FINALIZE)
            )
            said = replace(honest, message=ConsensusBatch(proposals=(proposal,), votes=votes))
            yield Send(said, withheld=frozenset(range(len(self.world.nodes))) - frozenset(targets))

    def victims(self) -> list[int]:
        """Return the honest members of the committee."""
        return [member.index for member in self._core.shards[0].committee.members if member.index not in self.members]

    def vote_of(self, index: int, like: Vote, kind: VoteKind) -> Vote:
        """Return a colluding validator's vote for a block."""
        genesis = self._genesis
        message = vote_signing_root(genesis.parameters.fork_version, genesis.root, like.instance, like.view, kind, like.root)
        return Vote(like.instance, like.view, kind, like.root, index, self.world.keys.scheme(index).sign(index, message))


def corrupt(world: World, kind: type[Gang]) -> None:
    """Make the network's Byzantine validators collude, with the given behavior."""
    gang = type(kind.__name__, (kind,), {"world": world, "members": tuple(world.personas)})
    for index in world.personas:
        world.nodes[index].settings.persona_type = gang


def state_of(node: SimulatedNode) -> Any:
    """Return a node's finalized beacon state."""
    return node.core.beacon.final_state


class Forgers(Gang):
    """Validators that behave honestly until a test forges a block with their keys. They then serve that block."""

    forged: dict[bytes, bytes] = {}  # noqa: RUF012 - the gang shares it
    """Encoded blocks by root."""
    is_quiet = False
    """Whether they say no more about shard 0, which then stands still."""

    def say(self, honest: Publish, batch: ConsensusBatch) -> Iterator[Action]:
        """See `Persona`."""
        if honest.topic.chain or not Forgers.is_quiet:
            yield honest

    def answer(self, request: bytes, honest: bytes) -> bytes:
        """See `Persona`."""
        wanted = decode_request(request)
        found = [self.forged[root] for root in getattr(wanted, "roots", ()) if root in self.forged]
        return Blocks(tuple(found), ()).encode() if found else honest


def forge(world: World, **changes: Any) -> ShardHead:
    """Finalize a block of shard 0 that differs from an honest one by `changes`, with over two thirds of the committee. Return its head."""
    gang = world.nodes[next(iter(world.personas))]
    record, chain = state_of(world.honest[0]).shards[0], gang.core.shards[0]
    parent = chain.tree.head.outcome
    assert parent is not None
    before = ShardHeader.decode(parent.result.header)
    view = chain.engine.view + 1
    extra = ExtraData(1, chain.instance.epoch, view, chain.committee.leader(chain.instances.seed, 0, view).index, 0)
    values: dict[str, Any] = {
        "parent_hash": before.hash(),
        "number": before.number + 1,
        "extra_data": extra.encode(),
        "gas_used": 0,
        "parent_beacon_block_root": gang.core.beacon.tree.head.info.root,
        "prev_randao": state_of(gang).mix,
        "coinbase": state_of(gang).validators[extra.proposer].fee_address,
        "base_fee_per_gas": small(parent.result.next_base_fee),
        "transactions_root": EMPTY_TRIE_ROOT,
        "receipts_root": EMPTY_TRIE_ROOT,
    }
    header = replace(before, **values | changes)
    assert header.number > record.height
    genesis, instance = world.genesis, chain.instance
    message = vote_signing_root(genesis.parameters.fork_version, genesis.root, instance, view, VoteKind.FINALIZE, header.hash())
    signers = [member.index in world.personas for member in chain.committee.members]
    scheme = world.keys.scheme(None)
    votes = tuple(
        world.keys.scheme(member.index).sign(member.index, message) for member in chain.committee.members if member.index in world.personas
    )
    finalization = Certificate(instance, view, VoteKind.FINALIZE, header.hash(), tuple(signers), scheme.aggregate(votes))
    Forgers.forged[header.hash()] = ShardBlock(header.encode(), (), ()).encode()
    return ShardHead(header.encode(), parent.summary, finalization)


def tell(world: World, topic: TopicKind, message: Any, source: int | None = None) -> None:
    """Gossip a message from a Byzantine validator on the beacon chain's topics."""
    source = next(iter(world.personas)) if source is None else source
    world.gossip(source, GossipReceived(f"node-{source}", Topic(topic, world.genesis.parameters.beacon), message))


class Withholders(Gang):
    """Validators that withhold all blocks and crosslinks of shard 0 once their handover has started."""

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        crosslinks = self._core.contents.crosslinks
        self._core.contents.crosslinks = lambda state: [link for link in crosslinks(state) if link.shard or not self.withholds]

    @property
    def withholds(self) -> bool:
        """Return whether the handover of the colluding committee has started."""
        state: Any = self._core.beacon.final_state
        return state is not None and state.shards[0].instance_epoch == 0 and state.shards[0].closes_from > 0

    def alter(self, effect: Effect) -> Iterator[Action]:
        """See `Persona`."""
        if isinstance(effect, Publish) and self.withholds:
            if effect.topic.kind is TopicKind.HEADS:
                return
            if effect.topic == Topic(TopicKind.CONSENSUS, 0):
                yield Send(effect, withheld=frozenset(range(len(self.world.nodes))) - frozenset(self.members))
                return
        yield effect

    def answer(self, request: bytes, honest: bytes) -> bytes:
        """See `Persona`."""
        return b"" if self.withholds and getattr(decode_request(request), "chain", None) == 0 else honest


class FalselyReady(Gang):
    """Validators that repeatedly announce readiness for all their seats without syncing, also in the name of others."""

    def alter(self, effect: Effect) -> Iterator[Action]:
        """See `Persona`."""
        yield effect
        state: Any = self._core.beacon.final_state
        if isinstance(effect, Publish) and effect.topic.kind is TopicKind.CONSENSUS and state is not None:
            epoch, topic = state.epoch_sets[-1].epoch, Topic(TopicKind.OPERATIONS, state.beacon)
            own = self._core.context.local[0]
            seats = [(shard, index) for shard, members in enumerate(state.seats[-1]) for index in members]
            true = [self._ready(own, shard, epoch, own) for shard, index in seats if index == own]
            if true:
                yield Publish(topic, OperationBatch(tuple(map(encode_operation, [*true, *true]))))
            victim = self._chance.choice([seat for seat in seats if seat[1] not in self.members])
            yield Publish(topic, OperationBatch((encode_operation(self._ready(victim[1], victim[0], epoch, own)),)))

    def _ready(self, validator: int, shard: int, epoch: int, signer: int) -> Ready:
        genesis = self._genesis
        message = ready_signing_root(genesis.parameters.fork_version, genesis.root, shard, epoch)
        return Ready(validator, shard, epoch, self._scheme.sign(signer, message))
