"""Proof that a cross-shard receipt was sent and is final, verifiable from the genesis file (docs/contributing/decisions/bridges.md).

The proof has three steps. The receipt is part of the running hash ("accumulator") of sent receipts in a crosslink. That crosslink is in a
finalized beacon block. The committee that finalized the block descends from the genesis committee.

The first step lists every later receipt of the crosslink. If those are too many, a `LongProof` stops at the end of the receipt's own
block, and covers the rest of the way with shard headers.
"""

from __future__ import annotations

import itertools
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, ClassVar

from consensus.beacon.lineage import BeaconHeader, Handover, check_certificate, check_final, committees_since_genesis, header_of
from consensus.beacon.verifier import Verifier
from consensus.committee import Committee
from consensus.signatures import BlsScheme, SignatureScheme
from primitives.blocks import HEADER_BYTES_MAX, SHARDS_MAX, BeaconBlock, Crosslink
from primitives.errors import InvalidEncoding, InvalidProof, ProofReason
from primitives.genesis import Genesis
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.merkle import element_branch, root_from_branch
from primitives.receipts import ChannelTotals, CrossShardReceipt, Summary
from primitives.ssz import ByteList, Bytes32, Container, Repeated, Uint8
from primitives.types import Root
from primitives.votes import Certificate, Instance

PROOF_BYTES_MAX = 3 * 1024 * 1024
"""Maximum size of an encoded receipt proof, in bytes. It is small enough that a hex-encoded proof fits in one response to a peer."""
PROOF_IDS_MAX = 32_768
"""Maximum number of receipt ids in a proof. It is part of the proof's format. It exceeds what one block can send."""
PROOF_SHARD_HEADERS_MAX = 8192
"""Maximum number of shard headers in a long proof. `PROOF_BYTES_MAX` allows fewer, so this only bounds the work of building one."""
LONG_FORM = 2
"""The first byte of a long proof. That of a `ReceiptProof` is always 61, the offset of its first field."""
PROOF_HEADERS_MAX = 256
"""Maximum length of the chain of beacon headers in a receipt proof."""
PROOF_HANDOVERS_MAX = 128
"""Maximum number of beacon committee changes that a receipt proof may list to get from genesis to the signing committee."""
_CROSSLINK_BRANCH_LENGTH = (SHARDS_MAX - 1).bit_length() + 1
"""Number of hashes in a crosslink's Merkle proof: the tree depth of a beacon block's crosslink list, plus 1 for the list's length."""


@dataclass(frozen=True, slots=True)
class ReceiptProof(Container):
    """Proof that a cross-shard receipt was sent and is final. It is encoded as SSZ, and can be verified with only the genesis file."""

    encoded_bytes_max: ClassVar[int] = PROOF_BYTES_MAX

    receipt: CrossShardReceipt
    accumulator_before: Bytes32
    """Running hash of the ids of all receipts that were sent on the same channel before the proven receipt."""
    following: Annotated[tuple[Bytes32, ...], Repeated(PROOF_IDS_MAX)]
    """Ids of the channel's later receipts, in order. The verifier needs them to recompute the running hash stored in the crosslink."""
    crosslink: Crosslink
    """The first crosslink that records the receipt."""
    position: Uint8
    """Index of the crosslink in its beacon block."""
    branch: Annotated[tuple[Bytes32, ...], Repeated(_CROSSLINK_BRANCH_LENGTH)]
    """Merkle branch from the crosslink to the beacon block's `crosslinks` root."""
    headers: Annotated[tuple[BeaconHeader, ...], Repeated(PROOF_HEADERS_MAX)]
    """A chain of beacon headers, oldest first. The first block contains the crosslink, and `finalization` proves the last one final."""
    finalization: Certificate
    handovers: Annotated[tuple[Handover, ...], Repeated(PROOF_HANDOVERS_MAX)]
    """Committee changes that lead from genesis to the committee that signed `finalization`."""


@dataclass(frozen=True, slots=True)
class LongProof(Container):
    """The form of a proof for a receipt whose `ReceiptProof` would be too large."""

    encoded_bytes_max: ClassVar[int] = PROOF_BYTES_MAX

    form: Uint8
    """Always `LONG_FORM`."""
    base: ReceiptProof
    """The parts that both forms have. Its ids end with the receipt's own block, so it is not valid alone."""
    summary: Summary
    """The shard's totals after the receipt's block."""
    shard_headers: Annotated[tuple[Annotated[bytes, ByteList(HEADER_BYTES_MAX)], ...], Repeated(PROOF_SHARD_HEADERS_MAX)]
    """RLP of the headers from the receipt's block to the parent of the crosslinked block. There is at least one."""


@dataclass(frozen=True, slots=True)
class SentReceipt:
    """The facts that a valid receipt proof establishes."""

    receipt: CrossShardReceipt
    id: Root
    shard_block: ShardHeader
    """Header of the crosslinked block of the sending shard. The receipt was sent in this block or an earlier one."""
    beacon_block: BeaconHeader
    beacon_root: Root
    final_block: BeaconHeader
    """The beacon block that the proof shows to be final. The crosslink is in this block or an earlier one."""
    committees: int
    """Number of beacon committees whose signatures the proof relies on, including the genesis committee."""
    is_long: bool = False
    """True for a `LongProof`. A corrupted source committee could have crosslinked another receipt with the same nonce."""


def build_receipt_proof(
    receipt: CrossShardReceipt,
    accumulator_before: bytes,
    following: Sequence[bytes],
    blocks: Sequence[BeaconBlock],
    finalization: Certificate,
    handovers: Sequence[Handover],
) -> ReceiptProof:
    """Build the proof that a receipt was sent. Raise `InvalidProof` if the proof would be too large.

    `accumulator_before` is the channel's running hash before the receipt. `following` has the ids of the crosslink's later receipts.
    `blocks` are consecutive beacon blocks, from the one with the receipt's crosslink to the one that `finalization` certifies.
    """
    links = blocks[0].crosslinks
    position = next(i for i, link in enumerate(links) if link.shard == receipt.source)
    for part_name, parts, limit in (
        ("ids", following, PROOF_IDS_MAX),
        ("beacon headers", blocks, PROOF_HEADERS_MAX),
        ("handovers", handovers, PROOF_HANDOVERS_MAX),
    ):
        if len(parts) > limit:
            raise InvalidProof(ProofReason.TOO_LARGE, f"the proof has {len(parts)} {part_name}, but the limit is {limit}")
    proof = ReceiptProof(
        receipt=receipt,
        accumulator_before=accumulator_before,
        following=tuple(following),
        crosslink=links[position],
        position=position,
        branch=element_branch(links, SHARDS_MAX, position),
        headers=tuple(header_of(block) for block in blocks),
        finalization=finalization,
        handovers=tuple(handovers),
    )
    _check_size(proof)
    return proof


def build_long_proof(base: ReceiptProof, summary: Summary, shard_headers: Sequence[bytes]) -> LongProof:
    """Build a long proof from the fields of `LongProof`. Raise `InvalidProof` if it would be too large."""
    proof = LongProof(LONG_FORM, base, summary, tuple(shard_headers))
    _check_size(proof)
    return proof


def _check_size(proof: ReceiptProof | LongProof) -> None:
    if len(proof.encode()) > PROOF_BYTES_MAX:
        raise InvalidProof(ProofReason.TOO_LARGE, f"the proof has more than {PROOF_BYTES_MAX} bytes")


def verify_receipt_proof(encoded: bytes, genesis: Genesis, scheme: SignatureScheme | None = None) -> SentReceipt:
    """Verify an encoded receipt proof of either form against a genesis file, and return what it proves.

    This does not protect against long-range attacks, in which a third of a past committee's stake signs conflicting blocks.

    Raises:
        InvalidProof: see `ProofReason`. MALFORMED covers undecodable bytes and non-canonical encodings.
    """
    try:
        long = LongProof.decode(encoded) if encoded[:1] == bytes([LONG_FORM]) else None
        proof = ReceiptProof.decode(encoded) if long is None else long.base
    except InvalidEncoding as error:
        raise InvalidProof(ProofReason.MALFORMED, str(error)) from error
    recorded = _recorded_totals(proof)
    if long is None:
        identity = _check_channel(proof, recorded, "crosslink", genesis)
    else:
        identity = _check_channel(proof, _block_totals(long, recorded), "shard block", genesis)
    shard_block = _check_crosslink(proof)
    if long is not None:
        _check_shard_headers(long, shard_block)
    _check_headers(proof.headers)
    verifier = Verifier(scheme or BlsScheme({}), genesis.root, genesis.parameters.fork_version)
    committees = committees_since_genesis(genesis, proof.handovers, verifier)
    newest = max(committees)
    first = proof.headers[0]
    final = proof.headers[-1]
    check_final(final, proof.finalization, Instance(genesis.parameters.beacon, newest), committees[newest], verifier)
    if not genesis.parameters.rules.has_sampled_committees:
        # With sampled committees, shards have their own, and the proof contains only the beacon chain's.
        _check_shard_committee(proof.crosslink, committees, verifier)
    return SentReceipt(
        receipt=proof.receipt,
        id=identity,
        shard_block=shard_block,
        beacon_block=first,
        beacon_root=first.hash_tree_root(),
        final_block=final,
        committees=len(committees),
        is_long=long is not None,
    )


def _recorded_totals(proof: ReceiptProof) -> ChannelTotals:
    """Return the totals of the receipt's channel in the proof's crosslink, or raise InvalidProof."""
    receipt = proof.receipt
    crosslink = proof.crosslink
    totals = next((change.totals for change in crosslink.outgoing if change.chain == receipt.destination), None)
    if crosslink.shard != receipt.source or totals is None:
        source_to_destination = f"shard {receipt.source} to chain {receipt.destination}"
        raise InvalidProof(ProofReason.NOT_RECORDED, f"the crosslink records no messages from {source_to_destination}")
    return totals


def _block_totals(proof: LongProof, recorded: ChannelTotals) -> ChannelTotals:
    """Return the totals of the receipt's channel in the proof's summary. Raise InvalidProof if they exceed the `recorded` ones."""
    destination = proof.base.receipt.destination
    if destination >= len(proof.summary.outgoing):
        raise InvalidProof(ProofReason.NOT_RECORDED, f"the shard block records no messages to chain {destination}")
    totals = proof.summary.outgoing[destination]
    if totals.count > recorded.count or totals.value > recorded.value:
        raise InvalidProof(ProofReason.NOT_RECORDED, "the shard block has sent more than the crosslink records")
    return totals


def _check_channel(proof: ReceiptProof, totals: ChannelTotals, holder: str, genesis: Genesis) -> Root:
    """Check that the receipt and the ids after it lead to `totals`, which are from `holder`. Return the receipt's id."""
    identity = proof.receipt.identity(genesis.parameters.receipt_form)
    proof_count = proof.receipt.nonce + 1 + len(proof.following)
    if totals.count != proof_count:
        raise InvalidProof(ProofReason.NOT_RECORDED, f"the {holder} records {totals.count} messages, but the proof implies {proof_count}")
    accumulator = proof.accumulator_before
    for one in (identity, *proof.following):
        accumulator = keccak256(accumulator + one)
    if accumulator != totals.accumulator:
        raise InvalidProof(ProofReason.DOES_NOT_FOLD, f"the running hash of the proof's message ids differs from the {holder}'s hash")
    return identity


def _check_crosslink(proof: ReceiptProof) -> ShardHeader:
    """Check that the proof's first beacon block includes the proof's crosslink. Return the crosslinked shard block's header."""
    if len(proof.branch) != _CROSSLINK_BRANCH_LENGTH or proof.position >= SHARDS_MAX or not proof.headers:
        raise InvalidProof(ProofReason.BAD_BRANCH, "the proof has no beacon block, or its crosslink's Merkle branch is malformed")
    if root_from_branch(proof.crosslink.hash_tree_root(), proof.branch, proof.position) != proof.headers[0].crosslinks:
        raise InvalidProof(ProofReason.BAD_BRANCH, f"the crosslink is not in beacon block {proof.headers[0].height}")
    if keccak256(proof.crosslink.header) != proof.crosslink.finalization.root:
        raise InvalidProof(ProofReason.BAD_CERTIFICATE, "the crosslink's certificate and header name different blocks")
    return _decode_header(proof.crosslink.header)


def _check_shard_headers(proof: LongProof, crosslinked: ShardHeader) -> None:
    """Check that the proof's summary is that of an ancestor of the crosslinked block."""
    if not proof.shard_headers:
        raise InvalidProof(ProofReason.MALFORMED, "a long proof needs at least one shard header")
    child = crosslinked
    for encoded in reversed(proof.shard_headers):
        if keccak256(encoded) != child.parent_hash:
            raise InvalidProof(ProofReason.BROKEN_CHAIN, f"the header before shard block {child.number} is not its parent")
        child = _decode_header(encoded)
    if proof.summary.requests_hash() != child.requests_hash:
        raise InvalidProof(ProofReason.NOT_RECORDED, f"the proof's totals are not those of shard block {child.number}")


def _decode_header(encoded: bytes) -> ShardHeader:
    try:
        return ShardHeader.decode(encoded)
    except InvalidEncoding as error:
        raise InvalidProof(ProofReason.MALFORMED, str(error)) from error


def _check_headers(headers: Sequence[BeaconHeader]) -> None:
    for parent, child in itertools.pairwise(headers):
        if child.parent_root != parent.hash_tree_root():
            raise InvalidProof(ProofReason.BROKEN_CHAIN, f"beacon block {child.height} is not a child of block {parent.height}")


def _check_shard_committee(crosslink: Crosslink, committees: Mapping[int, Committee], verifier: Verifier) -> None:
    """Verify the shard committee's signature on a crosslink, in case a dishonest beacon committee accepted a forged one."""
    instance = Instance(crosslink.shard, crosslink.finalization.instance.epoch)
    committee = committees.get(instance.epoch)
    if committee is None:
        raise InvalidProof(ProofReason.BAD_HANDOVER, f"the committee of epoch {instance.epoch} is not in the proof")
    what = f"the crosslinked block of shard {crosslink.shard}"
    check_certificate(crosslink.finalization, crosslink.finalization.root, instance, committee, verifier, what)
