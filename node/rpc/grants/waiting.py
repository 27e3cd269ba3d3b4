"""Follows the faucet's transfers into a block, and decides when a request gets its response (docs/decisions/faucet.md).

All nodes pay from one account, so their transfers compete for nonces. A grant is signed again only after a block has given its nonce to
another transaction. So at most one of its transfers is mined. While blocks come, the response waits for that one.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import trio

from node.backend.call_gate import CallGate
from node.backend.interface import NetworkBackend, ShardBackend
from node.emulation import Earlier, emulates
from node.executors.requests.reads import Account, TransactionAt
from node.rpc.errors import SERVER, RpcError
from node.rpc.grants.transfers import NONCE_TAKEN, Grant, Payer, Transfer
from node.rpc.grants.turns import idle
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, QueryReason, Unavailable
from shard.pool import DropReason

SLOW_BLOCK_MS = 4_000
"""From this block time on, clients may time out before a transfer is mined."""
GOSSIP_SECONDS = 4.0
"""Time within which another node's transaction with the same nonce is expected to arrive here."""
STALL_SECONDS = 6.0
"""Time for which a transfer waits without a new block before the chain counts as stalled. viem gives up after 10 s."""
_PASSING_ERRORS = (Interrupted, InvalidQuery, InvalidTransaction, Unavailable)
_WITHDRAWN = (DropReason.DROPPED, DropReason.OPERATOR, DropReason.REVERTED)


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
        self._awaited: tuple[trio.Event, float] | None = None
        """The event of the next block, and the time at which a transfer first waited for it."""

    async def pay(self, grant: Grant, promise: Callable[[Transfer], bool] | None) -> Transfer:
        """Return the mined transfer of `grant`, or raise `LostTrackError`. The caller limits the time, and checks `grant.has_failed`.

        If the client should not wait for a block, offer the transfer to `promise`. If that returns True, return the transfer unmined.
        """
        while (shard := self._backend.shard(self._number)) is not None:
            if grant.transfer is None:
                await self._send(shard, grant)
            elif await self._follow(shard, grant, grant.transfer, promise):
                return grant.transfer
        raise LostTrackError

    async def complete(self, grant: Grant) -> None:
        """Wait until a grant whose client has its response is mined. Raise `RpcError` if the grant is given up."""
        while True:
            with suppress(*_PASSING_ERRORS):
                async with self._gate.passed():
                    await self.pay(grant, None)
                    return
            await trio.sleep(GOSSIP_SECONDS)

    async def has_lost_nonce(self, transfer: Transfer) -> bool:
        """Return whether a block is known to have given a transfer's nonce to another transaction."""
        with suppress(LostTrackError):
            if (shard := self._backend.shard(self._number)) is not None:
                return await shard.rollbacks.read(partial(self._is_mined, shard, transfer)) is False
        return False

    @property
    def is_stalled(self) -> bool:
        """True if a transfer has waited so long for the next block that requests get their hash at once."""
        shard = self._backend.shard(self._number)
        return shard is not None and self._seconds_until_stall(shard, self._next_head(self._number)) <= 0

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

    async def _follow(self, shard: ShardBackend, grant: Grant, transfer: Transfer, promise: Callable[[Transfer], bool] | None) -> bool:
        """Return True once a transfer is mined or promised. Return False if it has lost its nonce, or the shard's backend is gone."""
        gossiped_at = trio.current_time() + GOSSIP_SECONDS
        while self._backend.shard(self._number) is shard:
            moved = self._next_head(self._number)
            with suppress(*_PASSING_ERRORS):  # The transfer may be mined all the same.
                is_mined = await shard.rollbacks.read(partial(self._is_mined, shard, transfer))
                if is_mined is False:
                    grant.transfer = None
                    self._back_off()
                if is_mined is not None:
                    await grant.read_outcome(shard)
                    return is_mined
                if await shard.pooled_transaction(transfer.hash) is None:
                    if promise is None and (dropped := shard.dropped_transaction(transfer.hash)) and dropped.reason in _WITHDRAWN:
                        raise RpcError(SERVER, "an operator or a developer has removed the transfer from the pool")
                    await shard.submit(transfer.raw)
                    gossiped_at = trio.current_time() + GOSSIP_SECONDS
            seconds = GOSSIP_SECONDS
            if promise is not None and not moved.is_set():
                patience = self._seconds_until_stall(shard, moved)
                is_likely = trio.current_time() >= gossiped_at and self._has_slow_blocks(shard) and shard.is_uncontested(transfer.hash)
                if (patience <= 0 or is_likely or emulates(Earlier.FAUCET_AT_ONCE)) and promise(transfer):
                    return True
                if patience > 0:
                    seconds = min(seconds, patience)
            async with idle(self._gate):
                with trio.move_on_after(seconds):
                    await moved.wait()
        return False

    def _seconds_until_stall(self, shard: ShardBackend, moved: trio.Event) -> float:
        """Return the time left until the shard counts as stalled. Requests share the time, so only a stall's first one waits."""
        if self._awaited is None or self._awaited[0] is not moved:
            self._awaited = moved, trio.current_time()
        by_design_ms = self._backend.genesis.parameters.block_time_ms if self._is_slow_and_on_time(shard) else 0
        return self._awaited[1] + STALL_SECONDS + by_design_ms / 1000 - trio.current_time()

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
        # With development controls, the first node may hold mining.
        return self._backend.peers() > 0 and (self._backend.genesis.parameters.developer_controls or self._is_slow_and_on_time(shard))

    def _is_slow_and_on_time(self, shard: ShardBackend) -> bool:
        parameters = self._backend.genesis.parameters
        is_slow = parameters.block_time_ms >= SLOW_BLOCK_MS
        return is_slow and shard.head_age_ms() <= parameters.idle_block_time_ms + 2 * parameters.block_time_ms
