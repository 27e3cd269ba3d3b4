"""Reports the progress of replays, and the history that a node has skipped (docs/reference/configuration.md#checkpoint-start)."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from dataclasses import asdict

import trio

from node.backend.values import Replay
from node.core.core import Core
from node.core.history.bounds import beacon_begins
from primitives.support.log_events import LogEvent

POLL_SECONDS = 2.0
PROGRESS_INTERVAL_SECONDS = 30.0
"""Minimum time between two reports of a replay's progress."""
_LOG = logging.getLogger("shardnet.node")


def oldest_blocks(core: Core, pruned_below: Mapping[str, int]) -> dict[int, int]:
    """Return the height from which each followed chain's blocks are stored. `pruned_below` has the results of this run's pruning."""
    shards = {shard: max(chain.began, pruned_below.get(str(shard), 0)) for shard, chain in sorted(core.shards.items())}
    return shards | {core.beacon.number: beacon_begins(core.context.read)}


async def log_replays(replays: Callable[[], list[Replay]]) -> None:
    """Log each chain's replay at a bounded rate, and once how to skip a long one."""
    has_advised = False
    while True:
        found = replays()
        for replay in found:
            left = "unknown" if replay.seconds_left is None else replay.seconds_left
            _LOG.info(LogEvent("replaying", chain=replay.chain, height=replay.height, target=replay.target, seconds_left=left))
            if replay.advice is not None and not has_advised:
                has_advised = True
                _LOG.warning(LogEvent("replay_is_long", advice=replay.advice))
        await trio.sleep(PROGRESS_INTERVAL_SECONDS if found else POLL_SECONDS)


async def log_skipped_history(core: Core) -> None:
    """Log where a chain's history begins, at the start and after each skip. Pruning has its own event."""
    logged: dict[int, int] = {}
    while True:
        begins = {shard: chain.began for shard, chain in core.shards.items()} | {core.beacon.number: core.gaps.skipped_below}
        for chain, height in begins.items():
            if height > 1 and logged.get(chain) != height:
                logged[chain] = height
                _LOG.info(LogEvent("history_begins", chain=chain, height=height))
        await trio.sleep(POLL_SECONDS)


def catching_up_fields(core: Core, pruned_below: Mapping[str, int], replays: list[Replay]) -> dict[str, object]:
    """Return the `/health` fields `history_begins`, which lists the chains that lack old blocks, `replaying` and `verified_height`."""

    def named(chain: int) -> dict[str, object]:
        return {"chain": chain, "name": "beacon" if chain == core.beacon.number else f"shard {chain}"}

    oldest = oldest_blocks(core, pruned_below)
    verified = core.beacon.lineage_height
    return {
        "history_begins": [named(chain) | {"height": height} for chain, height in oldest.items() if height > 1],
        "replaying": [named(replay.chain) | asdict(replay) for replay in replays],
        "verified_height": verified if verified > core.beacon.tree.head.info.height else None,
    }
