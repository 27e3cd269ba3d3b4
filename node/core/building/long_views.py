"""Long views: the consensus views in which a shard's leader may execute slow transactions (docs/decisions/0027-slow-transactions.md).

The schedule depends only on the view number, so a leader cannot claim extra time, and no message announces a long view.
"""

from __future__ import annotations

from collections.abc import Callable

from consensus.committee import Committee
from node.core.context import Context
from primitives.parameters import Parameters
from shard.pool import Pool
from shard.time_limits import cpu_limit_ms, wall_allowance_ms

PERIOD_MS = 6_000
"""Time from one long view to the next on a shard that produces blocks at its block time. The views in between serve ordinary traffic."""
PERIOD_VIEWS_MIN = 4
"""Minimum number of views from one long view to the next, for networks with long block times."""
WAIT_MARGIN_MS = 500
"""Time that validators wait for a slow block beyond the leader's own deadline, because the EVM checks that deadline only periodically."""


def period_views(parameters: Parameters) -> int:
    """Return the number of views from one long view to the next."""
    return max(PERIOD_VIEWS_MIN, -(-PERIOD_MS // parameters.block_time_ms))


def is_scheduled(parameters: Parameters, epoch: int, view: int) -> bool:
    """Return whether a view of the committee that started in `epoch` is long.

    Each committee counts its views from 1. Adding the epoch ensures that long views occur even if every committee serves only a few views.
    """
    return (epoch + view) % period_views(parameters) == 0


class LongViews:
    """Decides how much time one shard gives slow transactions in each view.

    `stakers` returns the beacon chain's committee. `is_closing` returns whether the shard is changing committees. No view is long during
    such a change, because the change has a deadline.
    """

    def __init__(self, context: Context, pool: Pool, stakers: Callable[[], Committee], is_closing: Callable[[], bool]) -> None:
        self._context, self._pool, self._stakers, self._is_closing = context, pool, stakers, is_closing
        self._extended: tuple[int, int] | None = None
        """The (epoch, view) whose timers were last extended. The extension lasts even if the slow transaction leaves the pool."""

    @property
    def _has_all_stake(self) -> bool:
        members, local = self._stakers().members, self._context.local
        return len(members) <= len(local) and {member.index for member in members}.issubset(local)

    @property
    def cpu_limit_ms(self) -> int:
        """The CPU time up to which this node mines a transaction."""
        return cpu_limit_ms(self._context.parameters, has_all_stake=self._has_all_stake)

    def is_long(self, epoch: int, view: int) -> bool:
        """Return whether the view's block may contain slow transactions. On a node that has all the stake, every block may."""
        return (is_scheduled(self._context.parameters, epoch, view) or self._has_all_stake) and not self._is_closing()

    def extra_wait_ms(self, epoch: int, view: int) -> int:
        """Return the extra time that this node allows for building the view's block, and again for validating that block.

        The result is 0 unless the view is long and the pool has a transaction that could be slow. Otherwise a crashed leader would delay
        even a shard that carries only transfers.
        """
        if self._pool.may_have_slow and self.is_long(epoch, view):
            self._extended = (epoch, view)
        return wall_allowance_ms(self.cpu_limit_ms) + WAIT_MARGIN_MS if self._extended == (epoch, view) else 0
