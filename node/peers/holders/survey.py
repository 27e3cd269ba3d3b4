"""Asks each peer where its history of each chain begins. It uses ordinary forwarded calls."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

import msgspec
import trio

from node.peers.holders.register import Register
from node.rpc.errors import PRUNED, RpcError, history_start
from primitives.errors import InvalidQuery, QueryReason

REVIEW_SECONDS = 1.0
"""Interval at which a node looks for new peers, for peers that have left, and for requests that are due."""
REFRESH_SECONDS = 30.0
"""Interval at which a peer is asked again, because it may have pruned."""
_NULL = msgspec.Raw(b"null")
_UNKNOWN_ROOT = "0x" + "00" * 32

Ask = Callable[[str, int, str, Sequence[object]], Awaitable[object]]
"""Sends one call to one peer, given the peer, the chain, the method and its arguments. Returns the result, the error, or None."""


@dataclass(slots=True)
class _Schedule:
    """When to repeat a request. After a failure, the pause starts short and doubles."""

    due_at: float = float("-inf")
    pause_seconds: float = REVIEW_SECONDS

    @property
    def is_due(self) -> bool:
        return trio.current_time() >= self.due_at

    def postpone(self, *, has_failed: bool) -> None:
        self.due_at = trio.current_time() + (self.pause_seconds if has_failed else REFRESH_SECONDS)
        self.pause_seconds = min(2 * self.pause_seconds, REFRESH_SECONDS) if has_failed else REVIEW_SECONDS


@dataclass(frozen=True, slots=True, kw_only=True)
class Survey:
    """Keeps a `Register` up to date."""

    register: Register
    beacon: int
    ask: Ask
    validator_of: Callable[[str], Awaitable[int | None]]
    """Returns the index of a validator that a peer runs, or None."""
    is_archived: Callable[[int], bool]
    """Returns whether this node has a chain's whole history and keeps it, so that it never needs a peer's."""

    async def run(self) -> None:
        """Survey each peer for as long as it is connected, until cancelled."""
        scopes: dict[str, trio.CancelScope] = {}
        async with trio.open_nursery() as nursery:
            while True:
                self.register.review()
                connected = set(self.register.connected())
                for peer in scopes.keys() - connected:
                    scopes.pop(peer).cancel()
                for peer in connected - scopes.keys():
                    scopes[peer] = trio.CancelScope()
                    nursery.start_soon(self._watch, peer, scopes[peer])
                await trio.sleep(REVIEW_SECONDS)

    async def _watch(self, peer: str, scope: trio.CancelScope) -> None:
        schedules = {chain: _Schedule() for chain in range(self.beacon + 1)}
        challenge = _Schedule()
        with scope:
            while True:
                if challenge.is_due and not self.register.is_trusted(peer) and not all(map(self.is_archived, schedules)):
                    if (validator := await self.validator_of(peer)) is not None:
                        self.register.trust(peer, validator)
                    challenge.postpone(has_failed=True)
                for chain, schedule in schedules.items():
                    if schedule.is_due and self._is_wanted(peer, chain):
                        begins = await self._begins(peer, chain)
                        is_settled = begins is not None and self.register.record(peer, chain, begins)
                        schedule.postpone(has_failed=not is_settled)
                await trio.sleep(REVIEW_SECONDS)

    def _is_wanted(self, peer: str, chain: int) -> bool:
        """Return whether to ask a peer about a chain. A node with the whole history only needs to know of one second copy."""
        followers = self.register.followers(chain)
        if peer not in followers:
            return False
        second = next((other for other in followers if self.register.begins(other, chain) == 1), peer)
        return second == peer or not self.is_archived(chain)

    async def _begins(self, peer: str, chain: int) -> int | None:
        """Return the height at which a peer's history of a chain begins, or None if the peer does not tell."""
        if chain == self.beacon:
            return await self._beacon_begins(peer)
        result = await self.ask(peer, chain, "eth_getBlockTransactionCountByNumber", ["0x1"])
        return 1 if isinstance(result, msgspec.Raw) and result != _NULL else _pruned_below(result)

    async def _beacon_begins(self, peer: str) -> int | None:
        # Only a peer with the whole history denies an unknown root. Block 1 proves nothing, because a node that has jumped to a
        # checkpoint lacks later blocks.
        result = await self.ask(peer, self.beacon, "beacon_getBlock", [_UNKNOWN_ROOT])
        if not _is_pruned(result):
            return 1 if result == _NULL else None
        begins = _pruned_below(await self.ask(peer, self.beacon, "beacon_getBlock", ["0x1"]))
        if begins is None and self.register.begins(peer, self.beacon) == 1:
            self.register.forget(peer, self.beacon)
        return begins


def _pruned_below(result: object) -> int | None:
    """Return the height of the oldest block according to a "pruned" error, or None for any other result."""
    return history_start(InvalidQuery(QueryReason.HISTORY_BEGINS, str(result))) if _is_pruned(result) else None


def _is_pruned(result: object) -> bool:
    return isinstance(result, RpcError) and result.code == PRUNED
