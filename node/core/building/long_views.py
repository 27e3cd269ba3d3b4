"""Long views: the consensus views in which a shard's leader may execute slow transactions.

See docs/contributing/decisions/slow-transactions.md.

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
"""Target time in ms between long views (consensus rounds with extra time for slow transactions). Other views serve ordinary traffic."""
PERIOD_VIEWS_MIN = 4
"""At most one consensus view in this many gets extra time for slow transactions, however long the block time is."""
WAIT_MARGIN_MS = 500
"""Extra ms that validators wait for a slow block. The leader may overrun its deadline, as the EVM checks the time only periodically."""


def period_views(parameters: Parameters) -> int:
    """Return the number of views from one long view to the next. A long view has extra time to execute slow transactions."""
    return max(PERIOD_VIEWS_MIN, -(-PERIOD_MS // parameters.block_time_ms))


def is_scheduled(parameters: Parameters, epoch: int, view: int) -> bool:
    """Return whether this is one of the periodic long views, which have extra time for slow transactions."""
    # Each committee counts its views from 1. Adding the epoch ensures long views even if every committee serves only a few views.
    return (epoch + view) % period_views(parameters) == 0


class LongViews:
    """Decides which of a shard's consensus views get extra time for slow transactions. These are called long views.

    No view is long while the shard changes committees, because that change has a deadline.
    """

    def __init__(self, context: Context, pool: Pool, stakers: Callable[[], Committee], is_closing: Callable[[], bool]) -> None:
        self._context = context
        self._pool = pool
        self._stakers = stakers
        self._is_closing = is_closing
        self._extended: tuple[int, int] | None = None
        """The last (epoch, view) that got longer timeouts for a slow transaction. It keeps them even if the transaction is dropped."""

    @property
    def has_all_stake(self) -> bool:
        """True if every validator with stake runs on this node, so that no other node's speed matters."""
        members = self._stakers().members
        local = self._context.local
        return len(members) <= len(local) and {member.index for member in members}.issubset(local)

    @property
    def cpu_limit_ms(self) -> int:
        """Maximum CPU time in ms that one transaction may take for this node to include it in a block."""
        return cpu_limit_ms(self._context.parameters, has_all_stake=self.has_all_stake)

    def is_long(self, epoch: int, view: int) -> bool:
        """Return whether this is a long view: one whose block may include transactions that are slow to execute."""
        return (is_scheduled(self._context.parameters, epoch, view) or self.has_all_stake) and not self._is_closing()

    def extra_wait_ms(self, epoch: int, view: int) -> int:
        """Return how many ms to add to a view's timeouts, so that there is time to build and validate a block with slow transactions.

        Return 0 if no slow transaction is expected in this view, because longer timeouts delay replacing a crashed leader.
        """
        if self._pool.may_have_slow and self.is_long(epoch, view):
            self._extended = (epoch, view)
        return wall_allowance_ms(self.cpu_limit_ms) + WAIT_MARGIN_MS if self._extended == (epoch, view) else 0
