"""Finds blocks that are final enough for an application to act on."""

from __future__ import annotations

from typing import NamedTuple

from primitives.errors import UserError
from shardnet.client.rpc import ShardClient, protocol_tags


class Block(NamedTuple):
    """The parts of a block header that identify the block."""

    number: int
    hash: str
    timestamp: int

    @property
    def tag(self) -> str:
        """The block's number in hex, for use as the block parameter of a JSON-RPC call."""
        return hex(self.number)


def block_at(rpc: ShardClient, which: int | str) -> Block | None:
    """Return the block identified by `which`, a number or a tag such as "latest". Return None if the chain has no such block."""
    with protocol_tags():
        found = rpc.call("eth_getBlockByNumber", hex(which) if isinstance(which, int) else which, False)
    return None if found is None else Block(int(found["number"], 16), found["hash"], int(found["timestamp"], 16))


def final_block(rpc: ShardClient, confirmations: int | None = None) -> Block:
    """Return the newest block with the given number of confirmations, or by default the chain's `finalized` block."""
    which: int | str = "finalized" if confirmations is None else "latest"
    if confirmations:
        which = max(0, int(rpc.call("eth_blockNumber"), 16) - confirmations)
    block = block_at(rpc, which)
    if block is None:
        raise UserError("the node has no final block yet: wait until it has caught up")
    return block
