"""The changes that `shardnet restore` makes to a stopped node's store (docs/contributing/decisions/recovery.md)."""

from __future__ import annotations

from consensus.simplex import journal
from node.core import records
from node.core.context import Scan
from node.core.sync.vote_recovery import EMPTY_START_KEY, EPOCH_KEY, KNOWN_LOSS
from p2p.messages import CHAINS_MAX
from primitives.votes import Certificate, VoteKind

Changes = dict[bytes, bytes | None]
"""New values by store key. None deletes the key."""


def mark_restore(restore_id: str) -> Changes:
    """Return the change after which the node refuses peers that missed this restore."""
    return {records.RESTORE_KEY: restore_id.encode()}


def mark_lost_votes(scan: Scan) -> Changes:
    """Return the changes after which the node's validators abstain until peers have shown that voting is safe."""
    return {EMPTY_START_KEY: KNOWN_LOSS, EPOCH_KEY: None} | dict.fromkeys(scan(records.CAREFUL_PREFIX))


def has_conflict(scan: Scan) -> bool:
    """Return whether the node has seen a finalization that contradicts one of its chains."""
    return any(scan(records.conflict_key(chain)) for chain in range(CHAINS_MAX))


def clear_conflicts(scan: Scan) -> Changes:
    """Return the changes that drop all that another history may have left: votes, certificates and pending evidence. Final blocks stay."""
    changes: Changes = dict.fromkeys(scan(records.evidence_key()))
    for chain in range(CHAINS_MAX):
        engine = scan(records.engine_key(chain))
        changes |= dict.fromkeys([*engine, *scan(records.conflict_key(chain)), *scan(records.silent_key(chain))])
        start = len(records.engine_key(chain, 0))
        certificates = [Certificate.decode(value) for key, value in engine.items() if key[start:].startswith(journal.CERTIFICATE_PREFIX)]
        # A shard's database may already hold a block as final that the node has voted for. Such a block is of this history.
        kept = [one for one in certificates if one.kind == VoteKind.FINALIZE and scan(records.body_key(chain, one.root))]
        kept += [records.HeadRecord.decode(head).certificate for head in scan(records.head_key(chain)).values()]
        for certificate in kept:
            changes[records.engine_key(chain, certificate.instance.epoch, journal.certificate_key(certificate))] = certificate.encode()
    return changes
