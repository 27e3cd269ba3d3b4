"""Metrics and log events on the gas use and cross-shard traffic of final shard blocks."""

from __future__ import annotations

from collections.abc import Iterator

from node.core.effects import Observe
from primitives.receipts import ReceiptKind
from primitives.support.texts import printable
from shard.results import BlockResult, FinalizedBlock, NotedDelivery
from shard.reverts import revert_reason

ORIGINS = ("users", "credits", "calls")
"""Metric labels for what used a block's gas: user transactions, incoming cross-shard transfers, and incoming cross-shard calls."""
LIMITS = ("load_entries_max", "load_record_max")
"""Metric labels for the counters in `FinalizedBlock.load_dropped`. Each names a size limit that truncates a block's gas statistics."""


def block_labels(shard: int, result: BlockResult) -> dict[str, str]:
    """Return the labels that describe a final block in metrics and the log."""
    return {
        "chain": str(shard),
        "height": str(result.number),
        "transactions": str(len(result.transaction_hashes)),
        "timestamp": str(result.timestamp),
        "execution_ms": str(result.execution_ms),
        "hash": result.hash.hex(),
    }


def observed_load(shard: int, block: FinalizedBlock) -> Iterator[Observe]:
    """Yield a final block's metrics: gas used, cross-shard transactions, contracts moved between shards, and limits reached."""
    name = str(shard)
    for origin, gas in zip(ORIGINS, block.gas, strict=True):
        if gas:
            yield Observe("shard_gas", {"shard": name, "origin": origin}, gas)
    crossing, split = block.crossing
    for is_split, count in (("no", crossing - split), ("yes", split)):
        if count:
            yield Observe("crossing_transactions", {"shard": name, "split": is_split}, count)
    for move in block.moves:
        yield Observe("moves", {"source": str(move.source), "destination": str(move.target), "outcome": move.outcome})
    for delivery in block.noted:
        yield _observed_delivery(name, delivery)
    if block.noted_dropped:
        yield Observe("limit_hits", {"limit": "logged_deliveries_max"}, block.noted_dropped)
    of_execution = (
        ("pending_ms_max", block.pending_cuts),
        ("read_cache_entries_max", block.read_evictions),
        ("summaries_bytes_max", block.summary_evictions),
        ("native_arena_bytes_max", block.native_reruns),
        ("recent_states_max", block.state_rebuilds),
    )
    for limit, count in (*zip(LIMITS, block.load_dropped, strict=True), *of_execution):
        if count:
            yield Observe("limit_hits", {"limit": limit}, count)
    if block.programs_forgotten:
        yield Observe("programs_forgotten", {"shard": name}, block.programs_forgotten)
    if block.senders_recovered:
        yield Observe("signature_recoveries", {"process": "executor"}, block.senders_recovered)


def _observed_delivery(shard: str, delivery: NotedDelivery) -> Observe:
    note = delivery.note
    kind = {ReceiptKind.RESULT.value: "callback", ReceiptKind.MOVE.value: "move"}.get(delivery.kind, "call")
    labels = {"shard": shard, "source": str(delivery.source), "kind": kind, "id": "0x" + delivery.id.hex(), "to": "0x" + delivery.to.hex()}
    if note.has_no_code:
        return Observe("delivery_without_code", labels)
    labels["error"] = note.error
    if reason := revert_reason(note.revert_data):
        labels["reason"] = printable(reason)
    if note.revert_data:
        labels["data"] = "0x" + note.revert_data.hex()
    return Observe("delivery_failed", labels)
