"""The labels of `shardnet_limit_hits_total`, and the log events with their fields. Both are read from the source."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from tools.limits.labels import reported
from tools.limits.rows import section


def describe(tree: Path) -> dict[str, Any]:
    """Return both records by file name. Observations count as log events if they are logged above the level debug."""
    from node.monitoring.logs import _OBSERVATION_LEVELS  # Imported late, so that it comes from the tree that is being recorded.

    found = reported(tree)
    events: dict[str, list[str]] = {}
    for event in (*found.log_events, *(each for each in found.observations if each.name in _OBSERVATION_LEVELS)):
        events[event.name] = sorted({*events.get(event.name, ()), *event.fields})
    labels = sorted(found.labels.keys() - section("uncounted").rows.keys())
    return {"limits": {"labels": labels, "peer_kinds": sorted(found.peer_kinds)}, "logs": events}
