"""The web3_* and net_* methods. Every endpoint serves them."""

from __future__ import annotations

from node.rpc.context import Context, Method
from node.rpc.methods import hardhat
from node.rpc.params.forms import data, parse_data
from primitives.hashing import keccak256


async def client_version(context: Context, arguments: list[object]) -> object:
    """web3_clientVersion: Name and version of the node."""
    return hardhat.client_version(context)


async def sha3(context: Context, arguments: list[object]) -> object:
    """web3_sha3: Keccak-256 of `data`."""
    return data(keccak256(parse_data(arguments[0], "argument 0")))


async def version(context: Context, arguments: list[object]) -> object:
    """net_version: Chain id in decimal."""
    return str(context.chain_id)


async def listening(context: Context, arguments: list[object]) -> object:
    """net_listening: `true`."""
    return True


async def peer_count(context: Context, arguments: list[object]) -> object:
    """net_peerCount: Number of connected peers with the same genesis."""
    return hex(context.backend.peers())


METHODS = {
    "web3_clientVersion": Method(client_version),
    "web3_sha3": Method(sha3, 1),
    "net_version": Method(version),
    "net_listening": Method(listening),
    "net_peerCount": Method(peer_count),
}
