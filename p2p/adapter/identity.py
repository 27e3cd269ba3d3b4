"""Converts node keys and peer ids (`p2p.node_key`) to and from libp2p's types."""

from __future__ import annotations

from functools import lru_cache
from pathlib import Path

from libp2p.crypto.keys import KeyPair
from libp2p.crypto.secp256k1 import create_new_key_pair
from libp2p.peer.id import ID

from p2p.network import PeerId
from p2p.node_key import embeds_node_key, load_key


def load_key_pair(path: Path) -> KeyPair:
    """Load the node key at `path`.

    Raises:
        InvalidNodeKey: the file is missing or is not a node key.
    """
    return create_new_key_pair(load_key(path).secret)


def is_node_id(identity: ID) -> bool:
    """Return whether a libp2p peer id embeds a secp256k1 key, as those of shardnet nodes do."""
    return embeds_node_key(identity.to_bytes())


def peer_id_from(identity: ID) -> PeerId:
    """Convert a libp2p `ID` to our `PeerId`."""
    return PeerId(identity.to_base58())


@lru_cache(maxsize=1024)
def identity_of(peer: PeerId) -> ID:
    """Convert our `PeerId` to a libp2p `ID`."""
    return ID.from_base58(peer)
