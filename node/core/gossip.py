"""Packing of outgoing consensus messages and transactions into as few gossip messages as the size limits allow."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from p2p.messages import GOSSIP_BYTES_MAX, PROPOSAL_INLINE_BYTES_MAX, TRANSACTIONS_PER_BATCH_MAX, ConsensusBatch, TransactionBatch
from p2p.transfers import BULK_BYTES_MIN
from primitives.blocks import EVIDENCE_PER_BLOCK_MAX, Evidence
from primitives.votes import Certificate, Proposal, Vote, Wake

_CERTIFICATES_MAX = 64
_PROPOSALS_MAX = 1
_VOTES_MAX = 512
_WAKES_MAX = 16
_ROOM_BYTES = GOSSIP_BYTES_MAX - 16 * 1024
_SMALL_BLOCK_BYTES_MAX = BULK_BYTES_MIN - 2 * 1024
"""With its certificates and votes, the proposal of such a block still overtakes bulk messages."""


def consensus_batches(
    messages: Iterable[Proposal | Vote | Certificate | Wake | Evidence], *, is_limited: bool = False
) -> Iterator[ConsensusBatch]:
    """Pack a chain's consensus messages into gossip batches, without duplicates. Large blocks are omitted, and peers fetch them.

    `is_limited` means that links limit this node's blocks. All but small ones are then fetched. Voters wait longer for a block whose
    proposal they have, and a download is neither relayed nor retransmitted.
    """
    inline_bytes_max = _SMALL_BLOCK_BYTES_MAX if is_limited else PROPOSAL_INLINE_BYTES_MAX
    certificates: list[Certificate] = []
    proposals: list[Proposal] = []
    votes: list[Vote] = []
    wakes: list[Wake] = []
    evidence: list[Evidence] = []
    size = 0

    def flush() -> ConsensusBatch:
        batch = ConsensusBatch(
            certificates=tuple(certificates), proposals=tuple(proposals), votes=tuple(votes), wakes=tuple(wakes), evidence=tuple(evidence)
        )
        for group in (certificates, proposals, votes, wakes, evidence):
            group.clear()
        return batch

    for message in dict.fromkeys(messages):
        if isinstance(message, Proposal) and len(message.block) > inline_bytes_max:
            message = Proposal(b"", message.parent, message.vote)
        weight = (len(message.block) if isinstance(message, Proposal) else 0) + 1024
        full = (
            size + weight > _ROOM_BYTES
            or len(certificates) >= _CERTIFICATES_MAX
            or len(votes) >= _VOTES_MAX
            or len(wakes) >= _WAKES_MAX
            or len(evidence) >= EVIDENCE_PER_BLOCK_MAX
            or (isinstance(message, Proposal) and len(proposals) >= _PROPOSALS_MAX)
        )
        if full:
            yield flush()
            size = 0
        size += weight
        match message:
            case Certificate():
                certificates.append(message)
            case Proposal():
                proposals.append(message)
            case Vote():
                votes.append(message)
            case Wake():
                wakes.append(message)
            case Evidence():
                evidence.append(message)
    if certificates or proposals or votes or wakes or evidence:
        yield flush()


def transaction_batches(raws: Iterable[bytes]) -> Iterator[TransactionBatch]:
    """Yield raw transactions in batches that each fit into one gossip message."""
    group: list[bytes] = []
    size = 0
    for raw in raws:
        if group and (size + len(raw) + 4 > _ROOM_BYTES or len(group) >= TRANSACTIONS_PER_BATCH_MAX):
            yield TransactionBatch(tuple(group))
            group = []
            size = 0
        group.append(raw)
        size += len(raw) + 4
    if group:
        yield TransactionBatch(tuple(group))
