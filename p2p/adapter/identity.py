"""The node key and its peer id. The key is secp256k1, stored in a file that only its owner can read."""

from __future__ import annotations

import contextlib
import fcntl
import os
from functools import lru_cache
from pathlib import Path

from libp2p.crypto.keys import KeyPair
from libp2p.crypto.secp256k1 import Secp256k1PrivateKey, create_new_key_pair
from libp2p.identity_utils import load_identity
from libp2p.peer.id import ID

from p2p.network import PEER_ID_CHARACTERS_MAX, InvalidNodeKey, PeerId
from primitives.errors import EncodingReason, InvalidEncoding

_ID_PREFIX = bytes.fromhex("002508021221")
"""First bytes of every peer id that embeds a compressed secp256k1 key. They encode the multihash header, key type and key length."""
_ID_BYTES = 39


def load_or_create_identity(path: Path) -> PeerId:
    """Return the peer id of the node key at `path`. Create the key, with mode 0600, if the file does not exist.

    Raises:
        InvalidNodeKey: the file is not a node key.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    try:
        descriptor = os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o600)
    except FileExistsError:
        return peer_id_of(path)
    with os.fdopen(descriptor, "wb") as file:
        file.write(create_new_key_pair().private_key.serialize())
        file.flush()
        os.fsync(file.fileno())
        if full := getattr(fcntl, "F_FULLFSYNC", None):
            with contextlib.suppress(OSError):  # macOS needs it to empty the drive's cache; network file systems refuse it
                fcntl.fcntl(file, full)
    return peer_id_of(path)


def peer_id_of(path: Path) -> PeerId:
    """Return the peer id of the node key at `path`.

    Raises:
        InvalidNodeKey: the file is missing or is not a node key.
    """
    return peer_id_from(ID.from_pubkey(load_key_pair(path).public_key))


def load_key_pair(path: Path) -> KeyPair:
    """Load the node key at `path`.

    Raises:
        InvalidNodeKey: the file is missing or is not a node key.
    """
    try:
        pair = load_identity(path)
    except FileNotFoundError as error:
        raise InvalidNodeKey(f"there is no node key at {path}: create one, or correct the path") from error
    except ValueError as error:
        raise InvalidNodeKey(f"{path} does not hold a node key: restore it, or remove it to get a new one") from error
    if not isinstance(pair.private_key, Secp256k1PrivateKey):
        raise InvalidNodeKey(f"{path} holds a key of another kind than secp256k1: remove it to get a new one")
    return pair


def is_node_id(identity: ID) -> bool:
    """Return whether a libp2p peer id embeds a secp256k1 key, as those of shardnet nodes do."""
    name = identity.to_bytes()
    return len(name) == _ID_BYTES and name.startswith(_ID_PREFIX)


def check_peer_id(text: str) -> PeerId:
    """Validate a peer id that came from a peer or an operator.

    Raises:
        InvalidEncoding: it is not the peer id of a shardnet node.
    """
    try:
        identity = ID.from_base58(text) if len(text) <= PEER_ID_CHARACTERS_MAX else None
    except ValueError:
        identity = None
    if identity is None or not is_node_id(identity):
        raise InvalidEncoding(EncodingReason.MALFORMED, "not a peer id: a peer id is 16Uiu2HA and 45 letters and digits")
    return peer_id_from(identity)


def peer_id_from(identity: ID) -> PeerId:
    """Convert a libp2p `ID` to our `PeerId`."""
    return PeerId(identity.to_base58())


@lru_cache(maxsize=1024)
def identity_of(peer: PeerId) -> ID:
    """Convert our `PeerId` to a libp2p `ID`."""
    return ID.from_base58(peer)
