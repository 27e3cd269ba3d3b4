"""The reference of limits: the table of `tools.limits`, with the values of its constants."""

from __future__ import annotations

from tools.limits import rates
from tools.limits.rows import SECTIONS, number, section, size, with_values
from tools.references.markdown import page, table

_INTRO = """\
A node counts each time that it reaches a limit, in `shardnet_limit_hits_total{limit="LABEL"}`. Search this page for the label.
This query shows the labels that grew in the last ten minutes:

```text
sum by (limit) (increase(shardnet_limit_hits_total[10m])) > 0
```

A hit need not be a fault: caches evict and queues fill under load. The last column says whether anything is lost.
The values are fixed, unless a row says otherwise. A row without a value counts a failure, or has several limits.
"Busy" is the JSON-RPC error -32005, after which a client can try again. [Settings](settings.md) has the limits that you can change."""


def _kinds() -> list[str]:
    rows = []
    for limit in rates.kinds():
        messages = f"{number(limit.messages.per_second)} ({number(limit.messages.burst)})"
        sizes = f"{size(limit.bytes.per_second)} ({size(limit.bytes.burst)})" if limit.bytes.burst > 1 else ""
        rows.append((rates.TRAFFIC[limit.name], messages, sizes, ", ".join(f"`{label}`" for label in rates.labels_of(limit))))
    spared = ", ".join(f"`{limit.name}`" for limit in rates.kinds() if not limit.is_blamed)
    titles = ("kind of traffic", "number per second (burst)", "size per second (burst)", "labels")
    return [f"These kinds cost no penalty: {spared}.", table(titles, rows)]


def render() -> str:
    """Return the page."""
    blocks = ["# Limits", _INTRO]
    for name in SECTIONS:
        title, intro, rows = section(name)
        cells = ((f"`{label}`", *map(with_values, (row.value, row.bounds, row.beyond))) for label, row in rows.items())
        blocks += [f"## {title}", with_values(intro), table(("label", "value", "applies to", "beyond it"), cells)]
        if name == "peer_rates":
            blocks += _kinds()
    return page(*blocks)
