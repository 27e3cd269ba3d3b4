"""Slashing evidence, kept until a final beacon block includes it (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from collections import deque

from consensus.beacon.slashing import can_slash
from consensus.beacon.state import BeaconState
from consensus.evidence import check_form, verify_evidence
from node.core.context import Context
from node.core.effects import Peer
from node.core.records import evidence_key
from primitives.blocks import EVIDENCE_PER_BLOCK_MAX, Evidence
from primitives.errors import Busy

EVIDENCE_CHECKED_PER_SECOND_MAX = 16
"""Maximum number of pieces of slashing evidence verified per second, counted separately for all peers and for all RPC clients.

Above the limit, evidence from peers is dropped, and clients get a `Busy` error.
"""

CLIENT = "client"
"""Stand-in peer ID for slashing evidence submitted over JSON-RPC, so that it is verified like evidence from a peer."""


class EvidencePool:
    """Pending slashing evidence, at most one piece per validator, because a validator can be slashed only once."""

    def __init__(self, context: Context) -> None:
        self._context = context
        stored = (Evidence.decode(record) for record in context.scan(evidence_key()).values())
        self._by_validator = {evidence.first.validator: evidence for evidence in stored}
        self._checked = {is_client: deque[int](maxlen=EVIDENCE_CHECKED_PER_SECOND_MAX) for is_client in (False, True)}
        """Monotonic times in ms of recent evidence checks, for two rate limits: one for RPC clients (key True) and one for peers."""

    def add(self, state: BeaconState, evidence: Evidence, peer: Peer | None) -> bool:
        """Store and gossip slashing evidence. Return False if it is a duplicate, or if the validator cannot be slashed.

        `peer` is the sender: a network peer, `CLIENT` for an RPC client, or None for this node. Invalid evidence raises `InvalidBlock`.
        If evidence arrives too fast to verify, an RPC client gets a `Busy` error. A peer's evidence is dropped, and the result is False.
        """
        validator = evidence.first.validator
        if validator in self._by_validator or not can_slash(state, validator):
            return False
        if peer is not None:
            check_form(evidence)
            if not self._may_check(self._checked[peer == CLIENT]):
                if peer == CLIENT:
                    raise Busy("evidence_checked_per_second_max", "busy: evidence arrives too fast, try again in a second")
                return False
            parameters = self._context.parameters
            genesis_root = self._context.genesis.root
            key = state.validators[validator].public_key
            verify_evidence(evidence, key, self._context.scheme, parameters.fork_version, genesis_root)
        self._by_validator[validator] = evidence
        self._context.persist(evidence_key(validator), evidence.encode())
        self._context.broadcast(self._context.parameters.beacon, evidence)
        return True

    def _may_check(self, checked: deque[int]) -> bool:
        now_ms = self._context.now.monotonic_ms
        if len(checked) == EVIDENCE_CHECKED_PER_SECOND_MAX and now_ms - checked[0] < 1000:
            self._context.observe("limit_hits", limit="evidence_checked_per_second_max")
            return False
        checked.append(now_ms)
        return True

    def pending(self, state: BeaconState) -> tuple[Evidence, ...]:
        """Return the evidence to include in a block on top of `state`, ordered by validator index."""
        slashable = [evidence for validator, evidence in sorted(self._by_validator.items()) if can_slash(state, validator)]
        return tuple(slashable[:EVIDENCE_PER_BLOCK_MAX])

    def prune(self, state: BeaconState) -> None:
        """Delete evidence against validators that can no longer be slashed, according to the finalized beacon state."""
        for validator in [validator for validator in self._by_validator if not can_slash(state, validator)]:
            del self._by_validator[validator]
            self._context.persist(evidence_key(validator), None)
