"""Holds back the faucet's response until its transfer is certain (docs/decisions/0067-faucet-grants.md).

All nodes pay from one account, so their transfers compete for nonces. A grant is signed again only after a block has given its nonce to
another transaction, and never after its response. So at most one of its transfers is mined, and the response names that one.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import trio

from node.backend.call_gate import CallGate
from node.backend.interface import NetworkBackend, ShardBackend
from node.executors.requests.reads import Account, TransactionAt
from node.rpc.errors import SERVER, RpcError
from node.rpc.grants.transfers import NONCE_TAKEN, Grant, Payer, Transfer
from node.rpc.grants.turns import idle
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, QueryReason, Unavailable

SLOW_BLOCK_MS = 4_000
"""From this block time on, clients may time out before a transfer is mined."""
GOSSIP_SECONDS = 4.0
"""Time within which another node's transaction with the same nonce is expected to arrive here."""


class LostTrackError(RpcError):
    """Raised if this node can no longer find out whether a transfer was mined."""

    def __init__(self) -> None:
        super().__init__(SERVER, "this node stopped following the shard's blocks: if the coins do not arrive, request them again")


class GrantWaiter:
    """Sends the grants of one shard, and follows their transfers."""

    def __init__(self, backend: NetworkBackend, number: int, payer: Payer, next_head: Callable[[int], trio.Event], gate: CallGate) -> None:
        self._backend = backend
        self._number = number
        self._payer = payer
        self._next_head = next_head
        self._gate = gate
        self._paused_until = trio.current_time()

    async def pay(self, grant: Grant) -> Transfer:
        """Return the transfer that pays `grant`, or raise `LostTrackError`. The caller limits the time."""
        while (shard := self._backend.shard(self._number)) is not None:
            if grant.transfer is None:
                await self._send(shard, grant)
            elif await self._follow(shard, grant, grant.transfer):
                return grant.transfer
        raise LostTrackError

    async def _send(self, shard: ShardBackend, grant: Grant) -> None:
        if trio.current_time() < self._paused_until:
            async with idle(self._gate):
                await trio.sleep_until(self._paused_until)
        try:
            await self._payer.send(shard, grant, is_salted=True)
        except InvalidTransaction as error:
            if error.reason not in NONCE_TAKEN:
                raise
            self._back_off()

    def _back_off(self) -> None:
        """Pause all signing for a random time. The nodes that lost a nonce learn it from one block, and would collide again."""
        now = trio.current_time()
        if self._paused_until <= now:
            self._paused_until = now + random.uniform(0, min(self._backend.genesis.parameters.block_time_ms, SLOW_BLOCK_MS) / 1000)

    async def _follow(self, shard: ShardBackend, grant: Grant, transfer: Transfer) -> bool:
        """Return True once a transfer is certain. Return False if it has lost its nonce, or the shard's backend is gone."""
        gossiped_at = trio.current_time() + GOSSIP_SECONDS
        while self._backend.shard(self._number) is shard:
            moved = self._next_head(self._number)
            with suppress(Interrupted, InvalidQuery, InvalidTransaction, Unavailable):  # The transfer may be mined all the same.
                is_mined = await shard.rollbacks.read(partial(self._is_mined, shard, transfer))
                if is_mined is False:
                    grant.transfer = None
                    self._back_off()
                if is_mined is not None:
                    return is_mined
                if await shard.pooled_transaction(transfer.hash) is None:
                    await shard.submit(transfer.raw)
                    gossiped_at = trio.current_time() + GOSSIP_SECONDS
                elif trio.current_time() >= gossiped_at and self._has_slow_blocks(shard) and shard.is_uncontested(transfer.hash):
                    return True
            async with idle(self._gate):
                with trio.move_on_after(GOSSIP_SECONDS):
                    await moved.wait()
        return False

    async def _is_mined(self, shard: ShardBackend, transfer: Transfer) -> bool | None:
        """Return whether the transfer or another transaction has used its nonce, or None if the nonce is still unused."""
        if shard.heads().latest.number < transfer.height:  # The chain was rewound, and may never reach this nonce again.
            raise LostTrackError
        # In the other order, a block between the two reads would make a mined transfer look lost.
        account = await shard.request(Account("latest", self._payer.address))
        if account is None or account.nonce <= transfer.nonce:
            return None
        if await shard.receipt(transfer.hash) is not None:
            return True
        try:
            await shard.request(TransactionAt(transfer.height + 1, 0))
        except InvalidQuery as error:
            if error.reason is QueryReason.HISTORY_BEGINS:  # A state sync has skipped blocks that may have the receipt.
                raise LostTrackError from error
            raise
        return False

    def _has_slow_blocks(self, shard: ShardBackend) -> bool:
        """Return whether blocks take long by design, and not because the chain has stalled or this node is cut off."""
        parameters = self._backend.genesis.parameters
        if not self._backend.peers():
            return False
        if parameters.developer_controls:  # The first node may hold mining.
            return True
        is_on_time = shard.head_age_ms() <= parameters.idle_block_time_ms + 2 * parameters.block_time_ms
        return parameters.block_time_ms >= SLOW_BLOCK_MS and is_on_time
