"""Finds the requests through which a step or check hides orders from the search.

Each function returns the rest of a sentence about that step or check, or None if it finds nothing.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from shardnet.client.adapters.directory import directory_address
from shardnet.dev.exploring.kit import ShardRequest

_ZERO = re.compile(r"(0x)?0+")
_CLOCK_METHOD = re.compile(r"_(increaseTime|setTime|setNextBlockTimestamp)$")
_STATE_METHOD = re.compile(r"_(getBalance|setBalance|setCode|setNonce|setStorageAt)$")


def own_delivery(requests: Sequence[ShardRequest]) -> str | None:
    """Find a request that takes messages or jobs away from the search."""
    for _, method, params, _ in requests:
        is_release = method == "dev_holdMessages" and params[0] is False
        if method.endswith("_setStorageAt") and str(params[0]).lower() == directory_address():
            is_release = all(_ZERO.fullmatch(str(word)) for word in params[1:])
        if is_release or method in ("dev_deliverMessage", "dev_failMessage"):
            return "delivers or releases messages, so their other orders never run: leave the deliveries to explore"
    return None


def broken_promise(requests: Sequence[ShardRequest], own_shard: int, adapters: Collection[str]) -> str | None:
    """Find a request that reaches beyond the shard that a step names. Looking up an adapter reads all shards, and is harmless."""
    ending = "so orders that differ were skipped as equivalent: omit its shard"
    for shard, method, params, _ in requests:
        if _CLOCK_METHOD.search(method):
            return f"moves the clock of all shards, {ending}"
        target = params[0] if params and _STATE_METHOD.search(method) else None
        if method == "eth_call" and params and isinstance(params[0], dict) and "from" in params[0]:
            target = params[0].get("to")
        if shard != own_shard and target and str(target).lower() not in adapters:
            return f"also uses shard {shard}, {ending}"
    return None
