"""Signature checks of the beacon transition with the network they are for."""

from __future__ import annotations

from dataclasses import dataclass

from consensus.committee import Committee
from consensus.evidence import verify_evidence
from consensus.signatures import SignatureScheme, VerifiedCache, verify_certificate
from primitives.blocks import Evidence
from primitives.hashing import sha256
from primitives.instructions import Instruction, instruction_message
from primitives.operations import Ready, ready_signing_root
from primitives.types import Root
from primitives.votes import Certificate, randao_signing_root


@dataclass(frozen=True, slots=True)
class Verifier:
    """Checks signatures of one network, remembering certificates it found good."""

    scheme: SignatureScheme
    genesis_root: Root
    fork_version: int
    verified: VerifiedCache | None = None

    def certificate(self, certificate: Certificate, committee: Committee) -> None:
        """As `consensus.signatures.verify_certificate`.

        Raises:
            InvalidConsensusMessage: BAD_CERTIFICATE or NO_QUORUM.
        """
        verify_certificate(certificate, committee, self.scheme, self.fork_version, self.genesis_root, self.verified)

    def evidence(self, evidence: Evidence, public_key: bytes) -> None:
        """As `consensus.evidence.verify_evidence`.

        Raises:
            InvalidBlock: BAD_EVIDENCE.
        """
        verify_evidence(evidence, public_key, self.scheme, self.fork_version, self.genesis_root)

    def ready(self, ready: Ready, public_key: bytes) -> bool:
        """Whether the key signed a `Ready`. One that was found good is not verified again."""
        message = ready_signing_root(self.fork_version, self.genesis_root, ready.shard, ready.epoch)
        return self._is_signed(public_key, message, ready.signature)

    def instruction(self, instruction: Instruction, public_key: bytes) -> bool:
        """Whether the key signed an instruction, likewise."""
        message = instruction_message(self.fork_version, self.genesis_root, instruction)
        return self._is_signed(public_key, message, instruction.signature)

    def _is_signed(self, public_key: bytes, message: bytes, signature: bytes) -> bool:
        known = sha256(public_key + message + signature)
        if self.verified is not None and known in self.verified:
            return True
        if not self.scheme.verify(public_key, message, signature):
            return False
        if self.verified is not None:
            self.verified.add(known)
        return True

    def reveal(self, public_key: bytes, beacon: int, height: int, reveal: bytes) -> bool:
        """Whether `reveal` is the key's signature over the beacon height (PROTOCOL 3, Randomness)."""
        return self.scheme.verify(public_key, randao_signing_root(self.fork_version, self.genesis_root, beacon, height), reveal)
