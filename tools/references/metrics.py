"""The reference of metrics: the families in the registry of a node at genesis."""

from __future__ import annotations

from node.monitoring.metrics import NodeMetrics
from tests.node.support import make_core
from tools.references.markdown import page, table


def render() -> str:
    """Return the page."""
    registry = NodeMetrics(make_core()).registry
    rows = []
    for family in registry.collect():
        if family.name.startswith("shardnet_"):
            # A family without samples has no public list of its labels. Either the family or its collector has a private one.
            owner = family if hasattr(family, "_labelnames") else registry._names_to_collectors[family.name]
            name = family.name + ("_total" if family.type == "counter" else "")
            rows.append((f"`{name}`", family.type, ", ".join(f"`{label}`" for label in owner._labelnames), family.documentation))
    intro = "[Monitoring](../guide/monitoring.md#metrics) explains the endpoint, the labels and the alerts."
    intro += "\n[Limits](limits.md) explains each value of the label `limit`."
    return page("# Metrics", intro, table(("metric", "type", "labels", "meaning"), sorted(rows)))
