"""Messages of the greeting protocol, which two nodes speak when they connect (docs/contributing/decisions/recovery.md).

It has its own protocol name, so that a peer can do without it, as an observer in another language may. The encoding is that of
`p2p.messages`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, ClassVar

from p2p.limits import GREETING_LIMIT
from p2p.network import PEER_ID_CHARACTERS_MAX
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.hashing import sha256
from primitives.settings.restore_ids import RESTORE_ID_CHARACTERS, restore_timestamp
from primitives.ssz import ByteList, Bytes32, Bytes96, Container, Repeated, Uint8, Uint32, Uint64

VALIDATORS_MAX = GREETING_LIMIT.count_max
"""Maximum number of validators that one message names. A node with more names the first ones."""
PROOFS_MAX = 8
"""Maximum number of proofs in one response."""
_CHALLENGE_DOMAIN = b"shardnet.key-in-use".ljust(32, b"\0")


@dataclass(frozen=True, slots=True)
class Hello(Container):
    """Request and response in which two nodes say which history their data belongs to, and which validators they run."""

    encoded_bytes_max: ClassVar[int] = GREETING_LIMIT.bytes_max

    genesis_root: Bytes32
    restore_id: Annotated[bytes, ByteList(RESTORE_ID_CHARACTERS)]
    """The newest restore of the network that the node took part in or joined. Empty if there is none."""
    is_empty: Uint8
    """1 if the node holds no beacon block or certificate, and has not chosen a history yet."""
    is_refusing: Uint8
    """1 if the node takes the receiver's data for stale."""
    height: Uint64
    """Height of the node's newest final beacon block. `root` and `timestamp` are that block's too."""
    root: Bytes32
    timestamp: Uint64
    validators: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]


@dataclass(frozen=True, slots=True)
class Challenge(Container):
    """Request of a starting node: whoever votes with one of these validators' keys is to sign the nonce."""

    encoded_bytes_max: ClassVar[int] = GREETING_LIMIT.bytes_max

    nonce: Bytes32
    is_relayed: Uint8
    """0 if the receiver is to pass the challenge on to its peers that run one of the validators."""
    validators: Annotated[tuple[Uint32, ...], Repeated(VALIDATORS_MAX)]


@dataclass(frozen=True, slots=True)
class Proof(Container):
    """A validator's signature of `challenge_root`."""

    validator: Uint32
    peer_id: Annotated[bytes, ByteList(PEER_ID_CHARACTERS_MAX)]
    """The peer id of the node that signed, as base58 text."""
    signature: Bytes96


@dataclass(frozen=True, slots=True)
class Proofs(Container):
    """Response to `Challenge`."""

    encoded_bytes_max: ClassVar[int] = 256 * PROOFS_MAX

    proofs: Annotated[tuple[Proof, ...], Repeated(PROOFS_MAX)]
    is_complete: Uint8
    """0 if a node that may run one of the validators has not answered."""


Greeting = Hello | Challenge
_REQUEST_TYPES: tuple[type[Greeting], ...] = (Hello, Challenge)


def challenge_root(genesis_root: bytes, nonce: bytes, peer_id: bytes) -> bytes:
    """Return the hash that a validator signs in a `Proof`. It has its own domain, so it cannot pass as a vote."""
    return sha256(_CHALLENGE_DOMAIN + genesis_root + nonce + peer_id)


def encode_greeting(request: Greeting) -> bytes:
    """Return the request's type byte followed by its SSZ encoding."""
    return bytes([_REQUEST_TYPES.index(type(request))]) + request.encode()


def decode_greeting(payload: bytes) -> Greeting | None:
    """Decode a request. Return None for a type of a later release. Raise `InvalidEncoding` if it is malformed."""
    if payload[0] >= len(_REQUEST_TYPES):
        return None
    kind = _REQUEST_TYPES[payload[0]]
    return decode_hello(payload[1:]) if kind is Hello else kind.decode(payload[1:])


def decode_hello(payload: bytes) -> Hello:
    """Decode a `Hello`. Raise `InvalidEncoding` if it is malformed. Its restore id is then safe to print."""
    hello = Hello.decode(payload)
    if hello.restore_id and restore_timestamp(hello.restore_id.decode("latin-1")) is None:
        raise InvalidEncoding(EncodingReason.MALFORMED, "the restore id has the wrong form")
    return hello
