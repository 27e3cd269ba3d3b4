"""The beacon_* methods for blocks, validators, committees, crosslinks and evidence. Every endpoint serves them."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterable
from typing import Any

import trio
from pydantic.alias_generators import to_camel

from node.backend.beacon_interface import BeaconBlockView, VersionView
from node.backend.values import BlockRef
from node.rpc.context import Context
from node.rpc.declarations import Cost, Forwarding, network_method
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.limits import BEACON_BLOCKS_DEFAULT, BEACON_BLOCKS_MAX
from node.rpc.params.forms import data, parse_block, parse_quantity
from node.rpc.render import Json
from primitives.blocks import Crosslink, Evidence
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.votes import Certificate, Vote, VoteKind


def ref(block: BlockRef) -> Json:
    """Return a block's number and hash as a JSON object."""
    return {"number": hex(block.number), "hash": data(block.hash)}


@network_method("beacon_getHead() -> object")
async def get_head(context: Context, arguments: list[object]) -> object:
    """Newest final beacon block."""
    head = context.backend.beacon_head()
    return ref(head.block) | {
        "epoch": hex(head.epoch),
        "view": hex(head.view),
        "timestamp": hex(head.timestamp),
        "proposer": hex(head.proposer),
        "parentRoot": data(head.parent_root),
        "stateRoot": data(head.state_root),
        "crosslinks": [
            {"shard": hex(shard)} | ref(crosslink.block) | {"baseFeePerGas": hex(crosslink.base_fee)}
            for shard, crosslink in enumerate(head.crosslinks)
        ],
    }


def _crosslink(link: Crosslink) -> Json:
    header = ShardHeader.decode(link.header)
    return {
        "shard": hex(link.shard),
        "number": hex(header.number),
        "hash": data(keccak256(link.header)),
        "timestamp": hex(header.timestamp),
        "baseFeePerGas": hex(header.base_fee_per_gas),
        "gasUsed": hex(header.gas_used),
        "burned": hex(link.burned),
        "fees": hex(link.fees),
        "finalization": _certificate(link.finalization),
    }


def _certificate(certificate: Certificate) -> Json:
    return {
        "chain": hex(certificate.instance.chain),
        "epoch": hex(certificate.instance.epoch),
        "view": hex(certificate.view),
        "kind": VoteKind(certificate.kind).name.lower(),
        "root": data(certificate.root),
        "positions": [hex(position) for position, is_in in enumerate(certificate.participation) if is_in],
    }


def _vote(vote: Vote) -> Json:
    return {
        "chain": hex(vote.instance.chain),
        "epoch": hex(vote.instance.epoch),
        "view": hex(vote.view),
        "kind": VoteKind(vote.kind).name.lower(),
        "root": data(vote.root),
        "validator": hex(vote.validator),
        "signature": data(vote.signature),
    }


def _evidence(evidence: Evidence) -> Json:
    return {"validator": hex(evidence.first.validator), "votes": [_vote(evidence.first), _vote(evidence.second)]}


@network_method("beacon_getBlock(beaconBlock) -> object|null", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_block(context: Context, arguments: list[object]) -> object:
    """Final beacon block by number, tag or root, with crosslinks and evidence."""
    view = context.backend.beacon.block(parse_block(arguments[0], "argument 0"))
    if view is None:
        return None
    block = view.block
    return {
        "number": hex(block.height),
        "hash": data(view.root),
        "epoch": hex(block.epoch),
        "view": hex(block.view),
        "timestamp": hex(block.timestamp),
        "proposer": hex(block.proposer),
        "parentRoot": data(block.parent_root),
        "stateRoot": data(block.state_root),
        "randaoReveal": data(block.randao_reveal),
        "parentCertificate": _certificate(block.parent_certificate),
        "crosslinks": [_crosslink(link) for link in block.crosslinks],
        "evidence": [_evidence(evidence) for evidence in block.evidence],
        "size": hex(view.size),
    }


@network_method("beacon_getValidators() -> array")
async def get_validators(context: Context, arguments: list[object]) -> object:
    """All registered validators, each with its stake and its vote counts in the current epoch."""
    return [
        {
            "index": hex(index),
            "publicKey": data(validator.public_key),
            "stake": hex(validator.stake),
            "feeAddress": data(validator.fee_address),
            "active": validator.is_active,
            "slashedAt": hex(validator.slashed_at) if validator.slashed_at else None,
            "votesDue": hex(validator.votes_due),
            "votesSeen": hex(validator.votes_seen),
        }
        for index, validator in enumerate(context.backend.beacon.validators())
    ]


@network_method("beacon_getCommittees(epoch?) -> object|null")
async def get_committees(context: Context, arguments: list[object]) -> object:
    """Committee of each chain in an epoch."""
    epoch = None if arguments[0] is None else parse_quantity(arguments[0], "argument 0", 64)
    found = context.backend.beacon.committees(epoch)
    if found is None:
        known_epochs = ", ".join(str(held) for held in context.backend.beacon.epochs_known())
        raise RpcError(SERVER, f"the committees of epoch {epoch} are not available: this node has only epochs {known_epochs}")
    parameters = context.backend.genesis.parameters
    return {
        "epoch": hex(found.epoch),
        "seed": data(found.seed),
        "committees": [
            {
                "chain": hex(chain),
                "chainId": hex(parameters.chain_id(chain)),
                "instanceEpoch": hex(committee.instance_epoch),
                "members": [{"validator": hex(index), "stake": hex(stake)} for index, stake in committee.members],
            }
            for chain, committee in enumerate(found.committees)
        ],
    }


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
        view = context.backend.beacon.block(height)
        if view is not None:
            yield view
        await trio.lowlevel.checkpoint()


def _shard(context: Context, argument: object) -> int:
    shard = parse_quantity(argument, "argument 0", 32)
    shard_count = context.backend.genesis.parameters.shard_count
    if shard >= shard_count:
        raise invalid_params(f"invalid argument 0: no such shard, this network has shards 0 to {shard_count - 1}")
    return shard


@network_method("beacon_getFinality(shard, epoch?) -> object|null", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_finality(context: Context, arguments: list[object]) -> object:
    """Newest final beacon block, with the data that a light client needs to verify it."""
    epoch = None if arguments[1] is None else parse_quantity(arguments[1], "argument 1", 64)
    found = await context.backend.finality(_shard(context, arguments[0]), epoch)
    if found is None:
        return None
    return {
        "number": hex(found.header.height),
        "hash": data(found.header.hash_tree_root()),
        "header": data(found.header.encode()),
        "finalization": _certificate(found.finalization) | {"signature": data(found.finalization.signature)},
        "members": [
            {"validator": hex(member.index), "publicKey": data(member.public_key), "stake": hex(member.stake), "signed": has_signed}
            for member, has_signed in zip(found.members, found.signers, strict=True)
        ],
        "shard": None if found.shard is None else ref(found.shard) | {"branch": [data(node) for node in found.branch]},
        "successor": None if found.successor is None else data(found.successor.encode()),
    }


@network_method("beacon_getCrosslinks(shard, from?, count?) -> array", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_crosslinks(context: Context, arguments: list[object]) -> object:
    """Crosslinks of one shard that are recorded in a range of beacon blocks."""
    shard = _shard(context, arguments[0])
    found: list[Json] = []
    async for view in _blocks(context, _range(context, arguments[1], arguments[2], 1)):
        place: Json = {"beacon": ref(BlockRef(view.block.height, view.root)) | {"timestamp": hex(view.block.timestamp)}}
        found += [_crosslink(link) | place for link in view.block.crosslinks if link.shard == shard]
    return found


def _slashings(context: Context, count: int) -> list[int]:
    """Return the heights of the last `count` stored beacon blocks that slashed a validator. Only such blocks contain evidence."""
    beacon = context.backend.beacon
    heights = {validator.slashed_at for validator in beacon.validators() if validator.slashed_at >= max(1, beacon.begins())}
    return sorted(heights)[-count:]


@network_method("beacon_getEvidence(from?, count?) -> array", cost=Cost.HEAVY, forwarding=Forwarding.IF_PRUNED)
async def get_evidence(context: Context, arguments: list[object]) -> object:
    """Conflicting votes of slashed validators."""
    found: list[Json] = []
    first, count = arguments
    async for view in _blocks(context, _slashings(context, _count(count, 1)) if first is None else _range(context, first, count, 0)):
        place: Json = {"beacon": ref(BlockRef(view.block.height, view.root))}
        found += [_evidence(evidence) | place for evidence in view.block.evidence]
    return found


@network_method("beacon_getParameters() -> object")
async def get_parameters(context: Context, arguments: list[object]) -> object:
    """Network parameters from genesis, the active, accepted and available versions of the rules, and the active limits on messages."""
    genesis = context.backend.genesis
    answer: Json = {"genesisRoot": data(genesis.root), "genesisTimestamp": hex(genesis.timestamp)}
    answer |= _shown(genesis.parameters.model_dump())
    if (versions := context.backend.versions()) is not None:
        answer["activeVersion"] = _version(versions.active)
        answer["acceptedVersion"] = None if versions.accepted is None else _version(versions.accepted)
        answer["availableVersions"] = [_version(each) for each in versions.available]
        answer["activeLimits"] = _shown(genesis.parameters.limits(versions.active.number)._asdict())
    return answer


def _version(version: VersionView) -> Json:
    rules_version, fork = version.meaning
    return {"number": hex(version.number), "rules": hex(rules_version), "hardfork": fork.name, "provisional": fork.is_provisional}


def _shown(values: dict[str, Any]) -> Json:
    """Return parameters as JSON, recursively, with camelCase keys and integers in hex."""
    return {
        to_camel(name): _shown(value)
        if isinstance(value, dict)
        else hex(value)
        if isinstance(value, int) and not isinstance(value, bool)
        else value
        for name, value in values.items()
    }
