"""Follows the faucet's transfers into a block, and decides when a request gets its response (docs/decisions/faucet.md).

All nodes pay from one account, so their transfers compete for nonces. A grant is signed again only after a block has given its nonce to
another transaction. So at most one of its transfers is mined. While blocks come, the response waits for that one.
Each step uses this node's copy of the shard if it has one, and else its peers. So a grant outlasts a change of seats.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from contextlib import suppress

import trio

from node.backend.call_gate import CallGate
from node.backend.interface import NetworkBackend
from node.emulation import Earlier, emulates
from node.rpc.errors import SERVER, Rejected, RpcError, Unhosted
from node.rpc.grants.access import Fate, FaucetShard, LostTrackError, Transfer
from node.rpc.grants.local import LocalShard
from node.rpc.grants.transfers import NONCE_TAKEN, Grant, Payer
from node.rpc.grants.turns import idle
from primitives.errors import Interrupted, InvalidQuery, InvalidTransaction, Unavailable
from shard.pool import DropReason

SLOW_BLOCK_MS = 4_000
"""From this block time on, clients may time out before a transfer is mined."""
GOSSIP_SECONDS = 4.0
"""Time within which another node's transaction with the same nonce is expected to arrive here."""
STALL_SECONDS = 6.0
"""Time for which a transfer waits without a new block before the chain counts as stalled. viem gives up after 10 s."""
POLL_SECONDS = 0.5
"""Interval at which a waiting request asks a peer about its transfer. This node may hear of the shard's blocks only from crosslinks."""
_PASSING_ERRORS = (Interrupted, InvalidQuery, InvalidTransaction, Rejected, Unavailable, Unhosted)
_WITHDRAWN = (DropReason.DROPPED, DropReason.OPERATOR, DropReason.REVERTED)


class GrantWaiter:
    """Sends the grants of one shard, and follows their transfers."""

    def __init__(
        self,
        backend: NetworkBackend,
        number: int,
        payer: Payer,
        next_head: Callable[[int], trio.Event],
        gate: CallGate,
        remote: FaucetShard | None,
    ) -> None:
        self._remote = remote
        self._backend = backend
        self._number = number
        self._payer = payer
        self._next_head = next_head
        self._gate = gate
        self._paused_until = trio.current_time()
        self._awaited: tuple[trio.Event, float] | None = None
        """The event of the next block, and the time at which a transfer first waited for it."""

    def shard(self) -> FaucetShard:
        """Return this node's copy of the shard, or else its peers' copies. Raise `LostTrackError` if it has neither."""
        if (own := self._backend.shard(self._number)) is not None:
            return LocalShard(own, self._payer.address)
        if self._remote is None:
            raise LostTrackError
        return self._remote

    async def pay(self, grant: Grant, promise: Callable[[Transfer], bool] | None) -> Transfer:
        """Return the mined transfer of `grant`, or raise `LostTrackError`. The caller limits the time, and checks `grant.has_failed`.

        If the client should not wait for a block, offer the transfer to `promise`. If that returns True, return the transfer unmined.
        """
        while True:
            if grant.transfer is None:
                await self._send(grant)
            elif await self._follow(grant, grant.transfer, promise):
                return grant.transfer

    async def complete(self, grant: Grant) -> None:
        """Wait until a grant whose client has its response is mined. Raise `RpcError` if the grant is given up."""
        while True:
            with suppress(*_PASSING_ERRORS):
                async with self._gate.passed():
                    await self.pay(grant, None)
                    return
            await trio.sleep(GOSSIP_SECONDS)

    async def may_have_lost_nonce(self, transfer: Transfer) -> bool:
        """Return whether a client can have seen that a block gave a transfer's nonce to another transaction, even without a proof."""
        with suppress(LostTrackError):
            return await self._fate(self.shard(), transfer) in (Fate.LOST, Fate.DOUBTFUL)
        return False

    @property
    def is_stalled(self) -> bool:
        """True if a transfer has waited so long for the next block that requests get their hash at once."""
        return self._seconds_until_stall(self.shard(), self._next_head(self._number)) <= 0

    async def _send(self, grant: Grant) -> None:
        if trio.current_time() < self._paused_until:
            async with idle(self._gate):
                await trio.sleep_until(self._paused_until)
        shard = self.shard()
        try:
            await self._payer.send(shard, grant, is_salted=True)
        except InvalidTransaction as error:
            if error.reason not in NONCE_TAKEN:
                raise
            self._back_off()
        except Unavailable:
            # If this node has just lost the shard, its peers take over.
            if shard.is_remote or self._backend.shard(self._number) is not None:
                raise

    def _back_off(self) -> None:
        """Pause all signing for a random time. The nodes that lost a nonce learn it from one block, and would collide again."""
        now = trio.current_time()
        if self._paused_until <= now:
            self._paused_until = now + random.uniform(0, min(self._backend.genesis.parameters.block_time_ms, SLOW_BLOCK_MS) / 1000)

    async def _follow(self, grant: Grant, transfer: Transfer, promise: Callable[[Transfer], bool] | None) -> bool:
        """Return True once a transfer is mined or promised. Return False if it has lost its nonce."""
        gossiped_at = trio.current_time() + GOSSIP_SECONDS
        while True:
            shard = self.shard()
            moved = self._next_head(self._number)
            # A peer may have refused the transfer, or never received it. A client could not look its hash up then.
            is_known = not shard.is_remote
            with suppress(*_PASSING_ERRORS):  # The transfer may be mined all the same.
                fate = await self._fate(shard, transfer)
                if fate is Fate.LOST:
                    grant.transfer = None
                    self._back_off()
                    return False
                if fate in (Fate.PAID, Fate.FAILED):
                    grant.has_failed = fate is Fate.FAILED
                    return True
                if fate is Fate.OPEN:
                    if not await shard.is_pooled(transfer):
                        await _send_again(shard, transfer, is_promised=promise is None)
                        gossiped_at = trio.current_time() + GOSSIP_SECONDS
                    else:
                        is_known = True
            seconds = POLL_SECONDS if shard.is_remote and promise is not None else GOSSIP_SECONDS
            if promise is not None and not moved.is_set():
                patience = self._seconds_until_stall(shard, moved)
                is_likely = trio.current_time() >= gossiped_at and self._has_slow_blocks(shard) and shard.is_uncontested(transfer)
                if is_known and (patience <= 0 or is_likely or emulates(Earlier.FAUCET_AT_ONCE)) and promise(transfer):
                    return True
                if patience > 0:
                    seconds = min(seconds, patience)
            async with idle(self._gate):
                with trio.move_on_after(seconds):
                    await moved.wait()

    async def _fate(self, shard: FaucetShard, transfer: Transfer) -> Fate:
        """Return a transfer's fate. Ask peers if this node has joined the shard after the block that may have the transfer."""
        fate = await shard.fate(transfer)
        if fate is not Fate.UNRECORDED:
            return fate
        if self._remote is None:
            raise LostTrackError
        return await self._remote.fate(transfer)

    def _seconds_until_stall(self, shard: FaucetShard, moved: trio.Event) -> float:
        """Return the time left until the shard counts as stalled. Requests share the time, so only a stall's first one waits."""
        if self._awaited is None or self._awaited[0] is not moved:
            self._awaited = moved, trio.current_time()
        by_design_ms = self._backend.genesis.parameters.block_time_ms if self._is_slow_and_on_time(shard) else 0
        return self._awaited[1] + STALL_SECONDS + by_design_ms / 1000 - trio.current_time()

    def _has_slow_blocks(self, shard: FaucetShard) -> bool:
        """Return whether blocks take long by design, and not because the chain has stalled or this node is cut off."""
        # With development controls, the first node may hold mining.
        return self._backend.peers() > 0 and (self._backend.genesis.parameters.developer_controls or self._is_slow_and_on_time(shard))

    def _is_slow_and_on_time(self, shard: FaucetShard) -> bool:
        parameters = self._backend.genesis.parameters
        is_slow = parameters.block_time_ms >= SLOW_BLOCK_MS
        return is_slow and not shard.is_head_older(parameters.idle_block_time_ms + 2 * parameters.block_time_ms)


async def _send_again(shard: FaucetShard, transfer: Transfer, *, is_promised: bool) -> None:
    """Return a transfer to the pool. Raise `RpcError` if no request waits for it, and a person has removed it."""
    if is_promised and await shard.drop_reason(transfer) in _WITHDRAWN:
        raise RpcError(SERVER, "an operator or a developer has removed the transfer from the pool")
    await shard.submit(transfer.raw)
