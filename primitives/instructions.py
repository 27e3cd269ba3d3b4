"""Instructions: validators' signed staking and governance requests (docs/reference/protocol/economy.md#instructions-and-decisions)."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import ClassVar

from primitives.hashing import sha256
from primitives.ssz import Bytes20, Bytes96, Container, Uint8, Uint32, Uint64, Uint256
from primitives.types import Root

INSTRUCTION_DOMAIN = b"shardnet.instruction".ljust(32, b"\0")


class InstructionKind(IntEnum):
    """The staking and governance actions that a validator can request from the beacon chain."""

    REDUCE = 1
    """Withdraw `value` wei from the stake that the validator's owner has deposited."""
    LEAVE = 2
    """Exit as a validator, and withdraw all of the owner's stake."""
    COMMISSION = 3
    """Set the commission to `value` basis points."""
    PROPOSE = 4
    """Open a governance proposal. It can change a parameter (`target`, `value`) or make a treasury payment (`value`, `to`, `shard`)."""
    VOTE = 5
    """Vote on proposal `target`. `value` is 1 in favour and 0 against."""


@dataclass(frozen=True, slots=True)
class Instruction(Container):
    """A staking or governance request signed with a validator's key. Fields that its kind does not use are zero."""

    encoded_bytes_max: ClassVar[int] = 256

    validator: Uint32
    """The signing validator's index in the beacon chain's registry."""
    number: Uint64
    """The validator's nonce, which prevents replays. It counts the validator's earlier requests on the beacon chain."""
    kind: Uint8
    target: Uint64
    value: Uint256
    shard: Uint32
    to: Bytes20
    signature: Bytes96
    """BLS signature of `instruction_message`."""


def instruction_message(fork_version: int, genesis_root: Root, instruction: Instruction) -> bytes:
    """Return the hash that a validator signs for `instruction`. It covers the network's identity and every field except the signature."""
    unsigned = instruction.encode()[: -len(instruction.signature)]
    return sha256(INSTRUCTION_DOMAIN + fork_version.to_bytes(4, "big") + genesis_root + unsigned)


def instruction_id(instruction: Instruction) -> Root:
    """Return the id of a validator's staking or governance request. Clients pass it to `beacon_getStakingOperation`."""
    return sha256(instruction.encode())
