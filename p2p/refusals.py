"""The reasons for which a node refuses or drops a peer (docs/reference/protocol/wire.md#why-a-node-refuses-a-peer)."""

from __future__ import annotations

from enum import Enum, unique


@unique
class Refusal(Enum):
    """Why this node ends a connection. The log shows the name in lower case, and the value as its explanation."""

    CONNECTION_RATE = "the address connects too often, and must pause between attempts"
    FULL = "this node has no free connection, so the peer must use another node"
    HANDSHAKE = "the peer did not complete the handshake, which must use /noise"
    MULTIPLEXER = "the peer did not agree on a multiplexer, which must be /yamux/1.0.0"
    KEY_TYPE = "the peer's key has the wrong type, and must be secp256k1"
    OWN_KEY = "the peer uses this node's key, and needs one of its own"
    STRANGERS = "the free connections are reserved, so the peer must be added to this node's peers"
    STRANGERS_PER_ADDRESS = "too many peers share the address, so the peer must be added to this node's peers"
    CLOSING = "the peer's previous connection is still closing, so it must try again"
    BANNED = "the peer is banned, and must wait until the ban ends"
    VIOLATION = "the peer sent invalid data or exceeded a rate limit, and is banned if it continues"
    SILENT = "the peer is unreachable, or does not respond to the empty request on /shardnet/sync/1"
    SURPLUS_CONNECTION = "the peer has too many connections to this node, and needs only one"
    BAD_PACKET = "the peer sent a Noise packet that is empty or does not decrypt"
    FLOW_CONTROL = "the peer sent more data than its Yamux window allows"
    INCOMPLETE_FRAME = "the rest of the peer's Yamux frame did not arrive in time"
    NOT_READING = "the peer does not read what this node sends, or its link is down"

    @property
    def code(self) -> str:
        return self.name.lower()
