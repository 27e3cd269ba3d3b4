"""The beacon_* methods for blocks, validators, committees, crosslinks and evidence. Every endpoint serves them."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable
from typing import Annotated, Any

from msgspec.structs import asdict, replace

from node.backend.beacon_interface import BeaconBlockView, VersionView
from node.backend.turns import take_turn
from node.backend.values import BlockRef
from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, network_method
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.limits import BEACON_BLOCKS_DEFAULT, BEACON_BLOCKS_MAX
from node.rpc.methods.tables import table_json
from node.rpc.params.forms import data, parse_block, parse_quantity
from node.rpc.render import block_id
from primitives import blocks, votes
from primitives.api.beacon import (
    BeaconBlock,
    BeaconHead,
    Certificate,
    Crosslink,
    CrosslinkedBlock,
    Evidence,
    RecordedCrosslink,
    RecordedEvidence,
    TimedBlockId,
    Vote,
)
from primitives.api.committees import (
    ChainCommittee,
    CommitteeMember,
    EpochCommittees,
    FinalityProof,
    KnownMember,
    ProvenBlock,
    RegisteredValidator,
    SignedCertificate,
)
from primitives.api.forms import Quantity, described_by, optional_quantity, to_json
from primitives.api.parameters import BlockVersion, NetworkParameters, UpgradeState
from primitives.hashing import keccak256
from primitives.headers import ShardHeader


@network_method("beacon_getHead() -> object")
async def get_head(context: Context, arguments: list[object]) -> BeaconHead:
    """Newest final beacon block."""
    head = context.backend.beacon_head()
    return BeaconHead(
        number=Quantity(head.block.number),
        hash=data(head.block.hash),
        epoch=Quantity(head.epoch),
        view=Quantity(head.view),
        timestamp=Quantity(head.timestamp),
        proposer=Quantity(head.proposer),
        parent_root=data(head.parent_root),
        state_root=data(head.state_root),
        crosslinks=[
            CrosslinkedBlock(
                shard=Quantity(shard),
                number=Quantity(crosslink.block.number),
                hash=data(crosslink.block.hash),
                base_fee_per_gas=Quantity(crosslink.base_fee),
            )
            for shard, crosslink in enumerate(head.crosslinks)
        ],
    )


def _crosslink(link: blocks.Crosslink) -> Crosslink:
    header = ShardHeader.decode(link.header)
    return Crosslink(
        shard=Quantity(link.shard),
        number=Quantity(header.number),
        hash=data(keccak256(link.header)),
        base_fee_per_gas=Quantity(header.base_fee_per_gas),
        timestamp=Quantity(header.timestamp),
        gas_used=Quantity(header.gas_used),
        burned=Quantity(link.burned),
        fees=Quantity(link.fees),
        finalization=_certificate(link.finalization),
    )


def _certificate(certificate: votes.Certificate) -> Certificate:
    return Certificate(
        chain=Quantity(certificate.instance.chain),
        epoch=Quantity(certificate.instance.epoch),
        view=Quantity(certificate.view),
        kind=votes.VoteKind(certificate.kind).name.lower(),
        root=data(certificate.root),
        positions=[Quantity(position) for position, is_in in enumerate(certificate.participation) if is_in],
    )


def _vote(vote: votes.Vote) -> Vote:
    return Vote(
        chain=Quantity(vote.instance.chain),
        epoch=Quantity(vote.instance.epoch),
        view=Quantity(vote.view),
        kind=votes.VoteKind(vote.kind).name.lower(),
        root=data(vote.root),
        validator=Quantity(vote.validator),
        signature=data(vote.signature),
    )


def _evidence(evidence: blocks.Evidence) -> Evidence:
    return Evidence(validator=Quantity(evidence.first.validator), votes=[_vote(evidence.first), _vote(evidence.second)])


@network_method("beacon_getBlock(beaconBlock) -> object|null", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_block(context: Context, arguments: list[object]) -> BeaconBlock | None:
    """Final beacon block by number, tag or root, with crosslinks and evidence."""
    view = context.backend.beacon.block(parse_block(arguments[0], "argument 0"))
    if view is None:
        return None
    block = view.block
    return BeaconBlock(
        number=Quantity(block.height),
        hash=data(view.root),
        epoch=Quantity(block.epoch),
        view=Quantity(block.view),
        timestamp=Quantity(block.timestamp),
        proposer=Quantity(block.proposer),
        parent_root=data(block.parent_root),
        state_root=data(block.state_root),
        randao_reveal=data(block.randao_reveal),
        parent_certificate=_certificate(block.parent_certificate),
        crosslinks=[_crosslink(link) for link in block.crosslinks],
        evidence=[_evidence(evidence) for evidence in block.evidence],
        size=Quantity(view.size),
    )


@network_method("beacon_getValidators() -> array", cost=Cost.HEAVY)
async def get_validators(context: Context, arguments: list[object]) -> list[RegisteredValidator]:
    """All registered validators, each with its stake and its vote counts in the current epoch."""
    return [
        RegisteredValidator(
            index=Quantity(index),
            public_key=data(validator.public_key),
            stake=Quantity(validator.stake),
            fee_address=data(validator.fee_address),
            active=validator.is_active,
            slashed_at=optional_quantity(validator.slashed_at or None),
            votes_due=Quantity(validator.votes_due),
            votes_seen=Quantity(validator.votes_seen),
        )
        for index, validator in enumerate(context.backend.beacon.validators())
    ]


@network_method("beacon_getCommittees(epoch?) -> object|null", cost=Cost.HEAVY)
async def get_committees(context: Context, arguments: list[object]) -> EpochCommittees:
    """Committee of each chain in an epoch."""
    epoch = None if arguments[0] is None else parse_quantity(arguments[0], "argument 0", 64)
    found = context.backend.beacon.committees(epoch)
    if found is None:
        known_epochs = ", ".join(str(held) for held in context.backend.beacon.epochs_known())
        raise RpcError(SERVER, f"the committees of epoch {epoch} are not available: this node has only epochs {known_epochs}")
    parameters = context.backend.genesis.parameters
    committees = [
        ChainCommittee(
            chain=Quantity(chain),
            chain_id=Quantity(parameters.chain_id(chain)),
            instance_epoch=Quantity(committee.instance_epoch),
            members=[CommitteeMember(validator=Quantity(index), stake=Quantity(stake)) for index, stake in committee.members],
        )
        for chain, committee in enumerate(found.committees)
    ]
    return EpochCommittees(epoch=Quantity(found.epoch), seed=data(found.seed), committees=committees)


def _count(count: object, at: int) -> int:
    """Parse how many beacon blocks to scan, using the default for None. `at` is the argument's position, for error messages."""
    wanted = BEACON_BLOCKS_DEFAULT if count is None else parse_quantity(count, f"argument {at}", 32)
    if not 1 <= wanted <= BEACON_BLOCKS_MAX:
        raise invalid_params(f"invalid argument {at}: the block count is {wanted}, want 1 to {BEACON_BLOCKS_MAX}")
    return wanted


def _range(context: Context, first: object, count: object, at: int) -> range:
    """Return up to `count` beacon heights from `first`, or the newest if it is None. `at` is the position of `first` in the request."""
    head = context.backend.beacon_head().block.number
    wanted = _count(count, at + 1)
    start = max(context.backend.beacon.begins(), head + 1 - wanted) if first is None else parse_quantity(first, f"argument {at}", 64)
    return range(start, min(start + wanted, head + 1))


async def _blocks(context: Context, heights: Iterable[int]) -> AsyncIterator[BeaconBlockView]:
    for height in heights:
        await take_turn(calls=1)
        view = context.backend.beacon.block(height)
        if view is not None:
            yield view


def _shard(context: Context, argument: object) -> int:
    shard = parse_quantity(argument, "argument 0", 32)
    shard_count = context.backend.genesis.parameters.shard_count
    if shard >= shard_count:
        raise invalid_params(f"invalid argument 0: no such shard, this network has shards 0 to {shard_count - 1}")
    return shard


@network_method("beacon_getFinality(shard, epoch?) -> object|null", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_finality(context: Context, arguments: list[object]) -> FinalityProof | None:
    """Newest final beacon block, with the data that a light client needs to verify it."""
    epoch = None if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 64)
    found = await context.backend.finality(_shard(context, arguments[0]), epoch)
    if found is None:
        return None
    shard = None
    if found.shard is not None:
        shard = ProvenBlock(number=Quantity(found.shard.number), hash=data(found.shard.hash), branch=[data(node) for node in found.branch])
    return FinalityProof(
        number=Quantity(found.header.height),
        hash=data(found.header.hash_tree_root()),
        header=data(found.header.encode()),
        finalization=SignedCertificate(**asdict(_certificate(found.finalization)), signature=data(found.finalization.signature)),
        members=[
            KnownMember(validator=Quantity(member.index), public_key=data(member.public_key), stake=Quantity(member.stake), signed=signed)
            for member, signed in zip(found.members, found.signers, strict=True)
        ],
        shard=shard,
        successor=None if found.successor is None else data(found.successor.encode()),
    )


@network_method("beacon_getCrosslinks(shard, from?, count?) -> array", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_crosslinks(context: Context, arguments: list[object]) -> list[RecordedCrosslink]:
    """Crosslinks of one shard that are recorded in a range of beacon blocks."""
    shard = _shard(context, arguments[0])
    found: list[RecordedCrosslink] = []
    async for view in _blocks(context, _range(context, arguments[1], arguments[2], 1)):
        beacon = TimedBlockId(number=Quantity(view.block.height), hash=data(view.root), timestamp=Quantity(view.block.timestamp))
        found += [RecordedCrosslink(**asdict(_crosslink(link)), beacon=beacon) for link in view.block.crosslinks if link.shard == shard]
    return found


def _slashings(context: Context, count: int) -> list[int]:
    """Return the heights of the last `count` stored beacon blocks that slashed a validator. Only such blocks contain evidence."""
    beacon = context.backend.beacon
    heights = {validator.slashed_at for validator in beacon.validators() if validator.slashed_at >= max(1, beacon.begins())}
    return sorted(heights)[-count:]


@network_method("beacon_getEvidence(from?, count?) -> array", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_evidence(context: Context, arguments: list[object]) -> list[RecordedEvidence]:
    """Conflicting votes of slashed validators."""
    found: list[RecordedEvidence] = []
    first, count = arguments
    async for view in _blocks(context, _slashings(context, _count(count, 1)) if first is None else _range(context, first, count, 0)):
        beacon = block_id(BlockRef(view.block.height, view.root))
        found += [RecordedEvidence(**asdict(_evidence(evidence)), beacon=beacon) for evidence in view.block.evidence]
    return found


@network_method("beacon_getParameters() -> object")
async def get_parameters(context: Context, arguments: list[object]) -> Annotated[dict[str, Any], described_by(NetworkParameters)]:
    """Network parameters from genesis, the active, accepted and available versions of the rules, and the active limits on messages."""
    genesis = context.backend.genesis
    state = UpgradeState(genesis_root=data(genesis.root), genesis_timestamp=Quantity(genesis.timestamp))
    if (versions := context.backend.versions()) is not None:
        state = replace(
            state,
            active_version=_version(versions.active),
            accepted_version=None if versions.accepted is None else _version(versions.accepted),
            available_versions=[_version(each) for each in versions.available],
            active_limits=table_json(genesis.parameters.limits(versions.active.number)._asdict()),
        )
    return {**to_json(state), **table_json(genesis.parameters.model_dump())}


def _version(version: VersionView) -> BlockVersion:
    rules_version, fork = version.meaning
    return BlockVersion(number=Quantity(version.number), rules=Quantity(rules_version), hardfork=fork.name, provisional=fork.is_provisional)
