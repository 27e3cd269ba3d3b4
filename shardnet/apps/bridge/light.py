"""Converts results of `beacon_getFinality` to arguments for the light client contract, `shard/contracts/kit/beacon_light.vy`."""

from __future__ import annotations

from eth_abi import encode

from consensus.beacon.lineage import BeaconHeader, SetProof
from primitives.api.committees import FinalityProof
from primitives.api.parameters import NetworkParameters
from primitives.hashing import keccak256, sha256
from primitives.merkle import field_roots
from primitives.votes import VOTE_DOMAIN

MEMBERS_MAX = 128
"""Largest committee whose signatures the light client contract can verify."""
MEMBERS_ON_SHARDS_MAX = 60
"""Maximum beacon committee size for a light client contract on a shard. With more members, a committee change is a slow transaction."""


def _padded(coordinates: bytes) -> list[bytes]:
    """Split bytes into 48-byte field elements and pad each to 64 bytes, as EIP-2537 requires."""
    return [bytes(16) + coordinates[at : at + 48] for at in range(0, len(coordinates), 48)]


def point(public_key: bytes) -> bytes:
    """Return a compressed BLS public key as an uncompressed EIP-2537 point."""
    from py_arkworks_bls12381 import G1Point

    return b"".join(_padded(bytes(G1Point.from_compressed_bytes(public_key).to_xy_bytes_be())))


def _signature(signature: bytes) -> bytes:
    from py_arkworks_bls12381 import G2Point

    return b"".join(_padded(bytes(G2Point.from_compressed_bytes(signature).to_xy_bytes_be())))


class Finality:
    """A final beacon block with the signatures and Merkle proofs that a light client needs to verify it."""

    def __init__(self, proof: FinalityProof) -> None:
        self._proof = proof
        self.header = BeaconHeader.decode(bytes.fromhex(proof.header[2:]))
        self.height = self.header.height
        self.instance = int(proof.finalization.epoch)
        self.stakes = [int(member.stake) for member in proof.members]
        self.committee = b"".join(point(bytes.fromhex(member.public_key[2:])) for member in proof.members), self.stakes
        """The committee's public keys and stakes, in the light client contract's argument format."""
        successor = proof.successor
        self.successor = None if successor is None else SetProof.decode(bytes.fromhex(successor[2:]))
        self.shard = proof.shard

    @property
    def final(self) -> tuple[object, ...]:
        """The block's header fields, signers and signature, in the light client contract's argument format."""
        finalization = self._proof.finalization
        signers = sum(1 << place for place, member in enumerate(self._proof.members) if member.signed)
        signature = _signature(bytes.fromhex(finalization.signature[2:]))
        return list(field_roots(self.header).values()), self.instance, int(finalization.view), signers, signature

    @property
    def branch(self) -> list[bytes]:
        """The Merkle branch from the shard block's hash to the beacon state root."""
        assert self.shard is not None
        return [bytes.fromhex(node[2:]) for node in self.shard.branch]


def change_arguments(proof: SetProof) -> tuple[object, ...]:
    """Return the arguments of the light client contract's `change` function, which switches it to the next beacon committee."""
    members = proof.members.members
    committee = b"".join(point(member.public_key) for member in members), [member.stake for member in members]
    indices = [member.index for member in members]
    return committee, indices, proof.members.epoch, proof.members.seed, list(proof.members.runs), proof.position, list(proof.branch)


def creation_arguments(parameters: NetworkParameters, epoch: int, committee: tuple[bytes, list[int]]) -> tuple[object, ...]:
    """Return the constructor arguments of a light client that starts with `committee`."""
    keys, stakes = committee
    version = parameters.fork_version.to_bytes(4, "little").ljust(32, b"\0")
    named = keccak256(keccak256(keys) + keccak256(encode(["uint256[]"], [stakes])))
    numbers = [int(parameters.shard_count), int(parameters.epoch_length), int(parameters.chain_id_base)]
    return sha256(VOTE_DOMAIN + version), bytes.fromhex(parameters.genesis_root[2:]), *numbers, epoch, named, sum(stakes)
