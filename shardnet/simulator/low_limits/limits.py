"""The limits that a simulation can lower, and the means to lower them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import NamedTuple
from unittest import mock


class Limit(NamedTuple):
    """The low values of a constant, and all modules that define it or import it by name."""

    values: tuple[int, ...]
    modules: tuple[str, ...]


_CHAINS = "node.core.chains"
_SIMPLEX = "consensus.simplex"
_CHANNELS = "node.core.receipts.channels"

LIMITS = {
    "BLOCKS_HELD_MAX": Limit((1, 3, 8, 20), (f"{_CHAINS}.tree",)),
    "BLOCK_BYTES_HELD_MAX": Limit((1, 4000, 16_000), (f"{_CHAINS}.tree",)),
    "CHECKS_WAITING_MAX": Limit((1, 3), (f"{_CHAINS}.blocks",)),
    "REQUIRED_BLOCKS_MAX": Limit((1, 3), (f"{_CHAINS}.blocks",)),
    "EARLY_MESSAGES_MAX": Limit((0, 4), (f"{_CHAINS}.instances",)),
    "EARLY_BYTES_MAX": Limit((0,), (f"{_CHAINS}.instances",)),
    "OPENINGS_PER_READ_MAX": Limit((1,), (f"{_CHAINS}.instances",)),
    "ROOTS_MAX": Limit((2,), (f"{_CHAINS}.shard.branch",)),
    "RUN_BLOCKS_MAX": Limit((4, 16), ("node.core.sync.runs",)),
    "RUN_BYTES_MAX": Limit((1, 8000), ("node.core.sync.runs",)),
    "SCAN_BLOCKS_MAX": Limit((8,), ("node.core.sync.range_requests",)),
    "RANGES_HELD_MAX": Limit((1,), ("node.core.sync.ranges",)),
    "BLOCKS_RESPONSE_BYTES_MAX": Limit((1, 8000), ("node.peers.serving", "node.core.sync.planner")),
    "GAPS_MAX": Limit((1,), ("node.core.history.gaps",)),
    "VIEWS_AHEAD_MAX": Limit((2,), (f"{_SIMPLEX}.limits", f"{_SIMPLEX}.intake", f"{_SIMPLEX}.duties")),
    "VOTE_VIEWS_BEHIND_MAX": Limit((9,), (f"{_SIMPLEX}.limits", f"{_SIMPLEX}.state")),
    "RESEND_VIEWS_MAX": Limit((1, 4), (f"{_SIMPLEX}.voting",)),
    "CERTIFIED_VIEWS_MAX": Limit((4, 16), (f"{_SIMPLEX}.limits", f"{_SIMPLEX}.certificates")),
    "CERTIFICATES_PER_RESPONSE_MAX": Limit((9, 17), (f"{_SIMPLEX}.engine",)),
    "PROPOSAL_BYTES_HELD_MAX": Limit((0,), (f"{_SIMPLEX}.limits", f"{_SIMPLEX}.proposals")),
    "PENDING_BUNDLES_MAX": Limit((0, 1), (_CHANNELS,)),
    "PENDING_BYTES_MAX": Limit((0,), (_CHANNELS,)),
    "CHECKPOINTS_MAX": Limit((1,), (_CHANNELS,)),
    "UNPROVEN_PAGES_MAX": Limit((1,), ("node.core.receipts.downloads",)),
    "DOWNLOADS_MAX": Limit((1,), ("node.core.history.joiners",)),
}
"""The limits of stores and queues, by the name of their constant."""

DELTA_MAX_MS = 500
"""Upper limit of the assumed network delay. Votes that are a few seconds late then stay late, and a failed view is short."""
LONG_BRANCH_BLOCK_MS = 3_000
"""Block time above a branch that fills the tree."""


@contextmanager
def lowered(values: Mapping[str, int]) -> Iterator[None]:
    """Give the named constants of `LIMITS` these values, for all nodes in this process, until the context ends."""
    with ExitStack() as stack:
        stack.enter_context(mock.patch(f"{_SIMPLEX}.pacing.DELTA_MAX_MS", DELTA_MAX_MS))
        stack.enter_context(mock.patch(f"{_CHAINS}.long_branch.LONG_BRANCH_BLOCK_MS", LONG_BRANCH_BLOCK_MS))
        if "CERTIFICATES_PER_RESPONSE_MAX" in values:
            stack.enter_context(mock.patch(f"{_SIMPLEX}.state.VIEWS_PER_REQUEST_MAX", (values["CERTIFICATES_PER_RESPONSE_MAX"] - 1) // 2))
        for name, value in values.items():
            for module in LIMITS[name].modules:
                stack.enter_context(mock.patch(f"{module}.{name}", value))
        yield
