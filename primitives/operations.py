"""Operations that beacon blocks carry besides crosslinks and evidence (docs/reference/protocol/beacon.md#beacon-blocks).

An operation is encoded as one byte for its kind, followed by SSZ.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, ClassVar

from primitives.blocks import BLOCK_OPERATION_BYTES_MAX
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.hashing import sha256
from primitives.instructions import Instruction
from primitives.receipts import BUNDLE_RECEIPTS_MAX, CrossShardReceipt
from primitives.ssz import Bytes32, Bytes96, Container, Repeated, Uint32, Uint64
from primitives.types import ZERO_ROOT, Root
from primitives.votes import SigningData

DEPOSIT_DOMAIN = b"shardnet.deposit".ljust(32, b"\0")
FOLLOWING_MAX = 2048
"""Size limit of the list `Inbound.following`, in receipt ids. The backlog of receipts to the beacon chain stays far below this limit."""
READY_DOMAIN = b"shardnet.ready".ljust(32, b"\0")


@dataclass(frozen=True, slots=True)
class Ready(Container):
    """A validator's signed statement that it has synced a shard's state, and so is ready to take a seat on the shard's committee."""

    encoded_bytes_max: ClassVar[int] = 112

    validator: Uint32
    """The signing validator's index in the beacon chain's registry."""
    shard: Uint32
    epoch: Uint64
    """The epoch in which the validator is scheduled to be a member of the shard's committee."""
    signature: Bytes96
    """BLS signature of `ready_signing_root`."""


def ready_signing_root(fork_version: int, genesis_root: Root, shard: int, epoch: int) -> Root:
    """Return the hash that a validator signs in a `Ready` operation. It has its own signing domain, so it cannot pass as a vote."""
    return SigningData(
        domain=READY_DOMAIN, fork_version=fork_version, genesis_root=genesis_root, chain=shard, epoch=epoch, view=0, kind=0, root=ZERO_ROOT
    ).hash_tree_root()


@dataclass(frozen=True, slots=True)
class Inbound(Container):
    """An operation that delivers a shard's receipts to the beacon chain. It is unsigned, because the shard's crosslink proves them."""

    encoded_bytes_max: ClassVar[int] = BLOCK_OPERATION_BYTES_MAX

    source: Uint32
    receipts: Annotated[tuple[CrossShardReceipt, ...], Repeated(BUNDLE_RECEIPTS_MAX)]
    following: Annotated[tuple[Bytes32, ...], Repeated(FOLLOWING_MAX)]
    """Ids of the shard's remaining receipts up to its crosslink, after `receipts`. Needed to recompute the crosslink's receipt hash."""


def deposit_message(public_key: bytes, shard: int, owner: bytes) -> bytes:
    """Return the message that a new validator signs for its deposit. It includes `owner`, so other accounts cannot reuse the signature."""
    return sha256(DEPOSIT_DOMAIN + public_key + shard.to_bytes(4, "big") + owner)


Operation = Ready | Inbound | Instruction
_KINDS: dict[int, type[Operation]] = {1: Ready, 2: Inbound, 3: Instruction}
_BYTES = {operation: kind for kind, operation in _KINDS.items()}


def encode_operation(operation: Operation) -> bytes:
    """Return the operation's kind byte followed by its SSZ encoding."""
    return bytes([_BYTES[type(operation)]]) + operation.encode()


def decode_operation(data: bytes) -> Operation:
    """Decode an operation.

    Raises:
        InvalidEncoding: the kind is unknown or the bytes are malformed.
    """
    kind = _KINDS.get(data[0]) if data else None
    if kind is None:
        raise InvalidEncoding(EncodingReason.UNKNOWN_KIND, f"unknown operation kind: {data[:1].hex() or 'missing'}")
    return kind.decode(data[1:])
