"""What `beacon_getFinality` answers, as the light client `shard/contracts/kit/beacon_light.vy` takes it."""

from __future__ import annotations

from typing import Any

from eth_abi import encode

from consensus.beacon.lineage import BeaconHeader, SetProof
from primitives.hashing import keccak256, sha256
from primitives.merkle import field_roots
from primitives.votes import VOTE_DOMAIN

MEMBERS_MAX = 128
"""Of a committee that the contract can check."""
MEMBERS_ON_SHARDS_MAX = 60
"""The same on a shard, where a transaction has 125 ms."""


def _padded(coordinates: bytes) -> list[bytes]:
    """Numbers of 48 bytes as EIP-2537 has them."""
    return [bytes(16) + coordinates[at : at + 48] for at in range(0, len(coordinates), 48)]


def point(public_key: bytes) -> bytes:
    """A public key with both coordinates."""
    from py_arkworks_bls12381 import G1Point

    return b"".join(_padded(bytes(G1Point.from_compressed_bytes(public_key).to_xy_bytes_be())))


def _signature(signature: bytes) -> bytes:
    from py_arkworks_bls12381 import G2Point

    return b"".join(_padded(bytes(G2Point.from_compressed_bytes(signature).to_xy_bytes_be())))


class Finality:
    """A final beacon block with its proofs."""

    def __init__(self, result: dict[str, Any]) -> None:
        """`answer` is that of `beacon_getFinality`."""
        self._result = result
        self.header = BeaconHeader.decode(bytes.fromhex(result["header"][2:]))
        self.height, self.instance = self.header.height, int(result["finalization"]["epoch"], 16)
        self.stakes = [int(member["stake"], 16) for member in result["members"]]
        self.committee = b"".join(point(bytes.fromhex(member["publicKey"][2:])) for member in result["members"]), self.stakes
        """As the contract takes it."""
        successor = result["successor"]
        self.successor = None if successor is None else SetProof.decode(bytes.fromhex(successor[2:]))
        self.shard: dict[str, Any] | None = result["shard"]

    @property
    def final(self) -> tuple[object, ...]:
        """The block and its signature."""
        finalization = self._result["finalization"]
        signers = sum(1 << place for place, member in enumerate(self._result["members"]) if member["signed"])
        signature = _signature(bytes.fromhex(finalization["signature"][2:]))
        return list(field_roots(self.header).values()), self.instance, int(finalization["view"], 16), signers, signature

    @property
    def branch(self) -> list[bytes]:
        """From the hash of the shard's block to the state."""
        assert self.shard is not None
        return [bytes.fromhex(node[2:]) for node in self.shard["branch"]]


def change_arguments(proof: SetProof) -> tuple[object, ...]:
    """Of `change`: the committee that follows."""
    members = proof.members.members
    committee = b"".join(point(member.public_key) for member in members), [member.stake for member in members]
    indices = [member.index for member in members]
    return committee, indices, proof.members.epoch, proof.members.seed, list(proof.members.runs), proof.position, list(proof.branch)


def creation_arguments(parameters: dict[str, Any], epoch: int, committee: tuple[bytes, list[int]]) -> tuple[object, ...]:
    """Of a light client that begins with a committee; `parameters` as `beacon_getParameters` answers."""
    keys, stakes = committee
    version = int(parameters["forkVersion"], 16).to_bytes(4, "little").ljust(32, b"\0")
    named = keccak256(keccak256(keys) + keccak256(encode(["uint256[]"], [stakes])))
    numbers = [int(parameters[name], 16) for name in ("shardCount", "epochLength", "chainIdBase")]
    return sha256(VOTE_DOMAIN + version), bytes.fromhex(parameters["genesisRoot"][2:]), *numbers, epoch, named, sum(stakes)
