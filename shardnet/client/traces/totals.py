"""The totals of a call tree: the gas by shard, and who has paid what."""

from __future__ import annotations

from collections.abc import Iterator

from primitives.api.outcomes import Outcome
from shardnet.client.format import coins_text, with_checksum
from shardnet.client.traces.tree import Json, Node


def totals_of(outcome: Outcome) -> Json:
    """Return the field `totals` of a tree's root. Amounts are decimal strings in wei, as elsewhere in the tree."""
    shards = [{"shard": int(each.shard), "gas_used": int(each.gas_used), "cost": str(each.cost)} for each in outcome.shards]
    payers = [{"account": each.account, "paid": str(each.paid), "refunded": str(each.refunded)} for each in outcome.payers or ()]
    return {
        "status": outcome.status,
        "truncated": outcome.truncated,
        "gas_used": int(outcome.gas_used),
        "cost": str(outcome.cost),
        "shards": shards,
        "payers": None if outcome.payers is None else payers,
    }


def total_lines(tree: Node) -> Iterator[str]:
    """Yield the lines that follow a tree. There are none if nothing in it has been mined."""
    totals = tree.fields.get("totals")
    if not totals or not totals["shards"]:
        return
    shards = totals["shards"]
    label = {"pending": "total so far", "unknown": "total of the known part"}.get(totals["status"], "total")
    places = " (" + ", ".join(f"{each['gas_used']:,} on shard {each['shard']}" for each in shards) + ")" if len(shards) > 1 else ""
    yield f"{label}: {totals['gas_used']:,} gas{places} for {coins_text(int(totals['cost']))}"
    for payer in totals["payers"] or ():
        amounts = {"paid": int(payer["paid"]), "was refunded": int(payer["refunded"])}
        if parts := [f"{verb} {coins_text(wei)}" for verb, wei in amounts.items() if wei]:
            yield f"{with_checksum(payer['account'])} {' and '.join(parts)}"
    if any(node.fields.get("later") and node.fields["type"] != "message" and not node.fields.get("repeated") for node in tree.walk()):
        yield "later transactions that attempt a job are not counted"
