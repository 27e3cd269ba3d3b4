"""The node key and its peer id, in libp2p's formats. The key is secp256k1, stored in a file that only its owner can read.

This module avoids importing libp2p, because that import takes a second. So commands can write the keys of a network quickly.
"""

from __future__ import annotations

import contextlib
import fcntl
import hmac
import os
from pathlib import Path

from base58 import b58decode, b58encode
from coincurve import PrivateKey

from p2p.network import PEER_ID_CHARACTERS_MAX, InvalidNodeKey, PeerId
from primitives.errors import EncodingReason, InvalidEncoding

_KEY_PREFIX = bytes.fromhex("08021220")
"""First bytes of a key file, which is a protobuf message. They encode the key type and key length."""
_SECRET_BYTES = 32
_OTHER_KEY_PREFIXES = (b"\x08\x00\x12", b"\x08\x01\x12", b"\x08\x03\x12")
"""First bytes of libp2p's RSA, Ed25519 and ECDSA key files."""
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
    try:
        with os.fdopen(descriptor, "wb") as file:
            file.write(_KEY_PREFIX + PrivateKey().secret)
            file.flush()
            os.fsync(file.fileno())
            if full := getattr(fcntl, "F_FULLFSYNC", None):
                with contextlib.suppress(OSError):  # macOS needs it to empty the drive's cache; network file systems refuse it
                    fcntl.fcntl(file, full)
    except OSError:
        path.unlink()  # an empty file would be refused at every later start
        raise
    return peer_id_of(path)


def peer_id_of(path: Path) -> PeerId:
    """Return the peer id of the node key at `path`.

    Raises:
        InvalidNodeKey: the file is missing or is not a node key.
    """
    return PeerId(b58encode(_ID_PREFIX + load_key(path).public_key.format(compressed=True)).decode())


def operator_secret(path: Path) -> str:
    """Return the secret behind the proofs of an operator's requests. It is derived from the node key, and is never sent."""
    # Releases before 0.11.0 sent the secret of the label "shardnet operator" in the clear, so that label must not return.
    return hmac.new(load_key(path).secret, b"shardnet operator proofs", "sha256").hexdigest()


def load_key(path: Path) -> PrivateKey:
    """Load the node key at `path`.

    Raises:
        InvalidNodeKey: the file is missing or is not a node key.
    """
    try:
        content = path.read_bytes()
    except FileNotFoundError as error:
        raise InvalidNodeKey(f"there is no node key at {path}: create one, or correct the path") from error
    if content.startswith(_OTHER_KEY_PREFIXES):
        raise InvalidNodeKey(f"{path} does not hold a secp256k1 key: move it aside to generate a new node key")
    if content.startswith(_KEY_PREFIX) and len(content) == len(_KEY_PREFIX) + _SECRET_BYTES:
        with contextlib.suppress(ValueError):
            return PrivateKey(content.removeprefix(_KEY_PREFIX))
    raise InvalidNodeKey(f"{path} does not hold a node key: restore the file, or move it aside to generate a new key")


def embeds_node_key(peer_id: bytes) -> bool:
    """Return whether a binary peer id embeds a secp256k1 key, as those of shardnet nodes do."""
    return len(peer_id) == _ID_BYTES and peer_id.startswith(_ID_PREFIX)


def check_peer_id(text: str) -> PeerId:
    """Validate a peer id that came from a peer or an operator.

    Raises:
        InvalidEncoding: it is not the peer id of a shardnet node.
    """
    try:
        decoded = b58decode(text) if len(text) <= PEER_ID_CHARACTERS_MAX else b""
    except ValueError:
        decoded = b""
    if not embeds_node_key(decoded):
        raise InvalidEncoding(EncodingReason.MALFORMED, "the peer id is invalid: expected 16Uiu2HA followed by 45 letters and digits")
    return PeerId(b58encode(decoded).decode())
