"""Proves which transaction has used a nonce of the faucet on a shard that only peers run.

This node's beacon chain has the hash of the shard's newest finalized block. That hash commits to the block's transactions and to its
parent. So peers can withhold these blocks, but cannot forge them.
"""

from __future__ import annotations

from contextlib import suppress
from typing import NamedTuple

import trio

from node.backend.values import BlockRef
from node.executors.requests.base import Request, Result
from node.executors.requests.reads import Block
from node.rpc.errors import BUSY, PeerBusy, RpcError, Unhosted
from node.rpc.limits import FAUCET_PROOF_BLOCKS_MAX
from node.rpc.remote_shards import RemoteShards, request_remote
from primitives.errors import InvalidEncoding, InvalidQuery, InvalidTransaction
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard.engine.list_root import list_root
from shard.transactions import read_transaction, recover_sender
from shard.views import BlockView


class _Verified(NamedTuple):
    parent_hash: bytes
    transfers: dict[int, bytes]
    """The hashes of the block's transactions from the faucet's account, by nonce."""


class FinalBlocks:
    """Fetches a shard's finalized blocks from peers, and verifies them. The grants that wait for the same blocks share them."""

    def __init__(self, peers: RemoteShards, number: int, payer: bytes) -> None:
        self._peers = peers
        self._number = number
        self._payer = payer
        self._lock = trio.Lock()
        self._blocks: dict[int, _Verified] = {}
        """The verified blocks among the last `FAUCET_PROOF_BLOCKS_MAX`, by height."""

    async def find(self, nonce: int, finalized: BlockRef) -> bytes | None:
        """Return the hash of the faucet's transaction with `nonce`, or None if the last blocks up to `finalized` do not show one.

        Raise `PeerBusy` or `Unhosted` if peers do not supply the blocks.
        """
        heights = range(finalized.number, max(0, finalized.number - FAUCET_PROOF_BLOCKS_MAX), -1)
        block_hash = finalized.hash
        async with self._lock:
            self._blocks = {height: block for height, block in self._blocks.items() if height > heights.stop}
            for height in heights:
                if height not in self._blocks:
                    self._blocks[height] = await self._fetch(block_hash)
                block = self._blocks[height]
                if nonce in block.transfers:
                    return block.transfers[nonce]
                block_hash = block.parent_hash
        return None

    async def _fetch(self, block_hash: bytes) -> _Verified:
        block = await read_from_peer(self._peers, self._number, Block(block_hash))
        if keccak256(block.header) == block_hash:
            with suppress(InvalidEncoding):
                if (verified := await trio.to_thread.run_sync(self._verify, block)) is not None:
                    return verified
        raise invalid_response(self._number)

    def _verify(self, block: BlockView) -> _Verified | None:
        """Return the faucet's transactions in a block with a genuine header, or None if the peer has altered the transactions."""
        header = ShardHeader.decode(block.header)
        if list_root([each.raw for each in block.transactions]) != header.transactions_root:
            return None
        transfers: dict[int, bytes] = {}
        # The root does not cover the peer's `sender`, so recover every signer. The result then serves the grants of all nonces.
        for each in block.transactions:
            with suppress(InvalidTransaction):  # A cross-shard transfer has no signature.
                transaction = read_transaction(each.raw)
                if recover_sender(transaction) == self._payer:
                    transfers[transaction.nonce] = keccak256(each.raw)
        return _Verified(header.parent_hash, transfers)


async def read_from_peer(peers: RemoteShards, shard: int, request: Request[Result | None]) -> Result:
    """Return the result of a read of a block that is known to exist. Raise `Unhosted` without a peer, and `PeerBusy` for other failures."""
    try:
        result = await request_remote(peers, shard, request, is_pruned_here=True)
    except Unhosted:
        raise
    except (RpcError, InvalidQuery) as error:
        raise invalid_response(shard) from error
    if result is None:
        raise invalid_response(shard)
    return result


def invalid_response(shard: int) -> PeerBusy:
    """Return the error for a peer's response that the faucet cannot use."""
    return PeerBusy(RpcError(BUSY, f"busy: a peer for shard {shard} did not supply what the faucet needs, try again"))
