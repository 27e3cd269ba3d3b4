"""Wire formats of consensus votes, certificates and proposals (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

import functools
from dataclasses import dataclass
from enum import IntEnum
from typing import Annotated, ClassVar

from primitives.ssz import Bits, ByteList, Bytes32, Bytes96, Container, Uint8, Uint32, Uint64
from primitives.types import ZERO_ROOT, Root

COMMITTEE_SIZE_MAX = 1024
"""Largest number of validators in one committee."""
BLOCK_BYTES_MAX = 4 * 1024 * 1024
"""Hard size limit of an encoded block. The parameter `block_bytes_max` is lower."""
EMPTY_SIGNATURE = b"\0" * 96


class VoteKind(IntEnum):
    """The kinds of consensus votes and certificates."""

    BASE = 0
    """Marks the unsigned certificate, in view 0, of the finalized block on which a new committee starts. Votes never have this kind."""
    NOTARIZE = 1
    NULLIFY = 2
    FINALIZE = 3


@dataclass(frozen=True, slots=True, order=True)
class Instance(Container):
    """Identifies a consensus instance: the Simplex protocol as run by one committee on one chain. View numbers restart in each instance."""

    chain: Uint32
    """Chain number; `shard_count` is the beacon chain."""
    epoch: Uint64
    """The first of the consecutive epochs in which this committee serves the chain."""


@dataclass(frozen=True, slots=True)
class Vote(Container):
    """One validator's signed vote in one view."""

    encoded_bytes_max: ClassVar[int] = 153

    instance: Instance
    view: Uint64
    kind: Uint8
    """A `VoteKind` other than BASE."""
    root: Bytes32
    """Root of the block voted for. Zero in a `NULLIFY` vote."""
    validator: Uint32
    """Registry index of the signer."""
    signature: Bytes96
    """BLS signature of `vote_signing_root`."""


@dataclass(frozen=True, slots=True)
class Certificate(Container):
    """An aggregate of identical votes in one view, from more than two thirds of a committee's voting weight."""

    encoded_bytes_max: ClassVar[int] = 512

    instance: Instance
    view: Uint64
    kind: Uint8
    root: Bytes32
    """Root of the certified block. Zero in a `NULLIFY` certificate."""
    participation: Annotated[tuple[bool, ...], Bits(COMMITTEE_SIZE_MAX)]
    """One bit per committee member, in committee order, set for those who signed."""
    signature: Bytes96
    """Aggregate of the members' signatures over the same signing root; zero for BASE."""


def base_certificate(instance: Instance, root: Root) -> Certificate:
    """Return the unsigned certificate of the finalized block `root`, from which a consensus instance starts."""
    return Certificate(instance, 0, VoteKind.BASE, root, (), EMPTY_SIGNATURE)


@dataclass(frozen=True, slots=True)
class Proposal(Container):
    """A leader's block for a view, with its parent's certificate and the leader's own notarize vote."""

    encoded_bytes_max: ClassVar[int] = BLOCK_BYTES_MAX + 4096

    block: Annotated[bytes, ByteList(BLOCK_BYTES_MAX)]
    """The encoded block. Empty if it is too large to gossip; peers then fetch it by `vote.root`."""
    parent: Certificate
    """Certificate of the parent block. If the leader re-proposes the committee's last block in a later view, that block's certificate."""
    vote: Vote
    """The leader's notarize vote, which identifies the instance, view, block root and leader."""


@dataclass(frozen=True, slots=True)
class Wake(Container):
    """Tells an idle leader that there is work for a block. It needs no signature: a forged one only makes a valid block come sooner."""

    encoded_bytes_max: ClassVar[int] = 20

    instance: Instance
    view: Uint64


@dataclass(frozen=True, slots=True)
class SigningData(Container):
    """The fields that a consensus signature covers. Their hash tree root is the signed message."""

    domain: Bytes32
    """Purpose of the signature, ASCII padded with zeros, so that no signature serves two purposes."""
    fork_version: Uint32
    genesis_root: Bytes32
    chain: Uint32
    epoch: Uint64
    """First epoch served by the signing committee. It identifies the consensus instance."""
    view: Uint64
    kind: Uint8
    root: Bytes32


VOTE_DOMAIN = b"shardnet.vote".ljust(32, b"\0")
RANDAO_DOMAIN = b"shardnet.randao".ljust(32, b"\0")


SIGNING_ROOT_CACHE_ENTRIES_MAX = 4096
"""Size of the cache of signing roots. Every vote and certificate for the same block needs the same root."""


@functools.lru_cache(SIGNING_ROOT_CACHE_ENTRIES_MAX)
def vote_signing_root(fork_version: int, genesis_root: Root, instance: Instance, view: int, kind: int, root: bytes) -> Root:
    """Return the message that a vote or certificate signs, which binds it to one network, instance and view."""
    return SigningData(VOTE_DOMAIN, fork_version, genesis_root, instance.chain, instance.epoch, view, kind, root).hash_tree_root()


def randao_signing_root(fork_version: int, genesis_root: Root, beacon: int, height: int) -> Root:
    """Return the message for a block height that a beacon proposer signs as its RANDAO reveal."""
    return SigningData(RANDAO_DOMAIN, fork_version, genesis_root, beacon, 0, height, 0, ZERO_ROOT).hash_tree_root()
