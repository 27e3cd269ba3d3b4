"""Gauges for two mistakes of operators: a restore that one node missed, and one key on two machines."""

from __future__ import annotations

from collections.abc import Iterator

from prometheus_client.core import GaugeMetricFamily

from node.core.context import KeyUse
from node.core.core import Core


def conflict_families(core: Core) -> Iterator[GaugeMetricFamily]:
    """Yield the gauges for conflicting histories and withheld validators."""
    conflicts = GaugeMetricFamily(
        "shardnet_history_conflict", "1 while two finalized histories hold a chain up at this node, otherwise 0.", labels=("chain",)
    )
    for chain in core.chains:
        conflicts.add_metric((str(chain.number),), chain.has_conflict)
    yield conflicts
    yield GaugeMetricFamily(
        "shardnet_validators_withheld",
        "Validators of this node that do not vote, because one of their keys votes on another node.",
        value=len(core.context.local) * (core.context.keys is KeyUse.IN_USE),
    )
