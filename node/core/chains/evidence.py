"""Evidence on its way to the beacon chain: found here or told by peers, kept until it is final there (PROTOCOL 2, Evidence)."""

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
"""Pieces from peers whose signatures are checked per second, and as many from clients. Peers repeat what is dropped; clients get "busy"."""

CLIENT = "client"
"""In place of a peer: evidence that somebody sent by JSON-RPC, which is checked as a peer's."""


class EvidencePool:
    """At most one piece a validator: a second would change nothing."""

    def __init__(self, context: Context) -> None:
        self._context = context
        stored = (Evidence.decode(record) for record in context.scan(evidence_key()).values())
        self._by_validator = {evidence.first.validator: evidence for evidence in stored}
        self._checked = {is_client: deque[int](maxlen=EVIDENCE_CHECKED_PER_SECOND_MAX) for is_client in (False, True)}
        """When the last pieces of peers and of clients were checked, monotonic ms."""

    def add(self, state: BeaconState, evidence: Evidence, peer: Peer | None) -> bool:
        """Takes evidence in and passes it on, unless it is no news; True if it was. From a peer it is checked first.

        Args:
            state: the beacon chain's final one.
            evidence: from an engine here, or a peer.
            peer: who wrote it; None if it was found here.

        Raises:
            InvalidBlock: BAD_EVIDENCE.
            Busy: clients have sent too much evidence in this second.
        """
        validator = evidence.first.validator
        if validator in self._by_validator or not can_slash(state, validator):
            return False
        if peer is not None:
            check_form(evidence)
            if not self._may_check(self._checked[peer == CLIENT]):
                if peer == CLIENT:
                    raise Busy("evidence_checked_per_second_max", "busy: too much evidence arrives, send it again in a second")
                return False
            parameters, genesis_root = self._context.parameters, self._context.genesis.root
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
        """What a block on top of `state` should carry, by rising validator."""
        slashable = [evidence for validator, evidence in sorted(self._by_validator.items()) if can_slash(state, validator)]
        return tuple(slashable[:EVIDENCE_PER_BLOCK_MAX])

    def prune(self, state: BeaconState) -> None:
        """Forgets what the final state has taken in."""
        for validator in [validator for validator in self._by_validator if not can_slash(state, validator)]:
            del self._by_validator[validator]
            self._context.persist(evidence_key(validator), None)
