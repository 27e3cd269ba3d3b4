"""The informational fields of the `/health` response, and the logging of its problems (docs/guide/monitoring.md#health)."""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Mapping
from typing import Any

import msgspec
import trio

from node.core.chains.beacon.lineage import provable_block
from node.core.core import Core
from node.driver.loop import clocks
from node.driver.state_sync import Progress
from node.faults.bundle_gate import BundleGate
from node.faults.chaos import ActiveChaos
from node.monitoring.collectors import floods, size_limits
from node.monitoring.quorum import quorum_report
from primitives.support.log_events import LogEvent

POLL_SECONDS = 5.0
REPEAT_SECONDS = 60.0
"""Interval at which an ongoing problem is logged again."""
_LOG = logging.getLogger("shardnet.node")
_DURATION = re.compile(r"\d+ s\b")


def public_health_fields(core: Core, keep: str | None) -> dict[str, Any]:
    """Return the `/health` fields that both the metrics and JSON-RPC ports serve. `keep` is the setting for how long history is kept."""
    trusted_root = provable_block(core.beacon).text() if core.has_caught_up(()) and not core.beacon.halted else None
    return {
        "keep": keep,
        "quorum": msgspec.to_builtins(quorum_report(core)),
        "floods": floods(core),
        "block_size_limits": size_limits(core),
        "trusted_root": trusted_root,
    }


def health_fields(
    core: Core, gate: BundleGate | None, active: ActiveChaos, joining: Mapping[int, Progress], keep: str | None
) -> dict[str, Any]:
    """Return the metrics port's `/health` fields: the public ones, injected faults, missing receipts and state syncs (`joining`)."""
    return public_health_fields(core, keep) | {
        "joining": [
            {"shard": shard, "height": progress.height, "percent": int(100 * progress.share), "nodes": progress.nodes}
            for shard, progress in sorted(joining.items())
        ],
        "faults": [*([] if gate is None else gate.report()), *active.report(trio.current_time())],
        "waiting": [
            {
                "channel": f"{missing.source}:{missing.destination}",
                "nonces": [missing.first_nonce, missing.end_nonce - 1],
                "seconds": round(missing.for_ms / 1000, 1),
            }
            for missing in core.bundles.missing(clocks().monotonic_ms)
        ],
    }


async def log_problems(health: Callable[[], list[str]]) -> None:
    """Log each health problem when it starts, once a minute while it lasts, and when it ends."""
    logged: dict[str, float] = {}
    """Maps each ongoing health problem to the time when it was last logged."""
    last: dict[str, str] = {}
    while True:
        await trio.sleep(POLL_SECONDS)
        now = trio.current_time()
        found = {_kind(problem): problem for problem in health()}
        for over in logged.keys() - found.keys():
            del logged[over]
            _LOG.info(LogEvent("problem_over", "problem_over {problem}", problem=last[over]))
        last = found
        for kind, problem in found.items():
            if kind not in logged or now - logged[kind] >= REPEAT_SECONDS:
                logged[kind] = now
                _LOG.warning(LogEvent("problem", "problem {problem}", problem=problem))


def _kind(problem: str) -> str:
    """Reduce a health problem's message to a key that stays the same when details, such as durations, change."""
    return _DURATION.sub("", problem).partition(";")[0]
