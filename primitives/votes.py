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
"""Hard size limit of an encoded block. The parameter `block_bytes_max` may set a lower one."""
EMPTY_SIGNATURE = b"\0" * 96


class VoteKind(IntEnum):
    """The kinds of consensus votes and certificates."""

    BASE = 0
    """Not a real vote. It marks the unsigned placeholder that serves as the parent certificate in a new committee's first block."""
    NOTARIZE = 1
    NULLIFY = 2
    FINALIZE = 3


@dataclass(frozen=True, slots=True, order=True)
class Instance(Container):
    """Identifies one run of consensus: one committee on one chain. Each run has its own view numbers."""

    chain: Uint32
    """Number of the chain. Shards count from 0, and the beacon chain has the number `shard_count`."""
    epoch: Uint64
    """The first epoch in which this committee served on the chain. A committee may serve for several epochs."""


@dataclass(frozen=True, slots=True)
class Vote(Container):
    """One validator's signed vote in one view."""

    encoded_bytes_max: ClassVar[int] = 153

    instance: Instance
    view: Uint64
    kind: Uint8
    """A `VoteKind` value. It is never `VoteKind.BASE`, which only certificates use."""
    root: Bytes32
    """Root of the block voted for. It is zero in a `NULLIFY` vote, which is a vote to skip the view."""
    validator: Uint32
    """The signing validator's index in the beacon chain's registry."""
    signature: Bytes96
    """BLS signature of `vote_signing_root`."""


@dataclass(frozen=True, slots=True)
class Certificate(Container):
    """An aggregate of identical votes in one view, from more than two thirds of a committee's voting weight."""

    encoded_bytes_max: ClassVar[int] = 512
    caches_decoding: ClassVar[bool] = True

    instance: Instance
    view: Uint64
    kind: Uint8
    root: Bytes32
    """Root of the certified block. It is zero in a `NULLIFY` certificate, which skips the view without a block."""
    participation: Annotated[tuple[bool, ...], Bits(COMMITTEE_SIZE_MAX)]
    """One bit per committee member, in committee order, set for those who signed."""
    signature: Bytes96
    """Aggregate BLS signature of the members who voted. It is zero in the unsigned `VoteKind.BASE` certificate."""


def base_certificate(instance: Instance, root: Root) -> Certificate:
    """Return a placeholder certificate, without signatures, for the block that a new committee first builds on."""
    return Certificate(instance, 0, VoteKind.BASE, root, (), EMPTY_SIGNATURE)


@dataclass(frozen=True, slots=True)
class Proposal(Container):
    """A leader's block for a view, with its parent's certificate and the leader's own notarize vote."""

    encoded_bytes_max: ClassVar[int] = BLOCK_BYTES_MAX + 4096

    block: Annotated[bytes, ByteList(BLOCK_BYTES_MAX)]
    """The encoded block. Empty if it is too large to gossip; peers then fetch it by `vote.root`."""
    parent: Certificate
    """Certificate of the parent block. Exception: when a notarized block is proposed again, this is the block's own certificate."""
    vote: Vote
    """The leader's vote to notarize its own block. The vote also identifies the proposal's committee, view, block root and leader."""


@dataclass(frozen=True, slots=True)
class Wake(Container):
    """A message that asks an idle leader to propose a block now. It is unsigned, because a forgery can only make a block come sooner."""

    encoded_bytes_max: ClassVar[int] = 20

    instance: Instance
    view: Uint64


@dataclass(frozen=True, slots=True)
class SigningData(Container):
    """The data that a validator signs in consensus. The signature is made over this container's hash tree root."""

    domain: Bytes32
    """ASCII tag, padded with zeros, that names the signature's purpose. A signature made for one purpose is then invalid for any other."""
    fork_version: Uint32
    genesis_root: Bytes32
    chain: Uint32
    epoch: Uint64
    """Identifies the signer's committee by its first epoch, so that the signature cannot be replayed in another committee."""
    view: Uint64
    kind: Uint8
    root: Bytes32


VOTE_DOMAIN = b"shardnet.vote".ljust(32, b"\0")
RANDAO_DOMAIN = b"shardnet.randao".ljust(32, b"\0")


SIGNING_ROOT_CACHE_ENTRIES_MAX = 4096
"""Maximum number of cached vote signing roots. Caching pays because all committee members sign the same root for a block."""


@functools.lru_cache(SIGNING_ROOT_CACHE_ENTRIES_MAX)
def vote_signing_root(fork_version: int, genesis_root: Root, instance: Instance, view: int, kind: int, root: bytes) -> Root:
    """Return the hash that a validator signs to cast a vote. It ties the vote to one network, chain, committee and view."""
    return SigningData(
        domain=VOTE_DOMAIN,
        fork_version=fork_version,
        genesis_root=genesis_root,
        chain=instance.chain,
        epoch=instance.epoch,
        view=view,
        kind=kind,
        root=root,
    ).hash_tree_root()


def randao_signing_root(fork_version: int, genesis_root: Root, beacon: int, height: int) -> Root:
    """Return the message that the proposer of the beacon block at `height` signs. The signature is its RANDAO reveal."""
    return SigningData(
        domain=RANDAO_DOMAIN,
        fork_version=fork_version,
        genesis_root=genesis_root,
        chain=beacon,
        epoch=0,
        view=height,
        kind=0,
        root=ZERO_ROOT,
    ).hash_tree_root()
