"""Whole results of shard_getCrossShardTransaction for fake nodes, as release 0.1.0 returns them. A test passes the fields that matter."""

from typing import Any

Json = dict[str, Any]
HASH = "0x" + "aa" * 32
_STEP = {"block": {"number": "0x6", "hash": HASH}, "timestamp": "0x1", "final": None}


def transaction(*messages: Json) -> Json:
    return {"transactionHash": HASH, "receipts": list(messages)}


def message(**fields: Any) -> Json:
    usual: Json = {"id": HASH, "destination": "0x1", "data": "0x", "state": "sent"}
    usual |= dict.fromkeys(("source", "nonce", "kind", "amount", "gasLimit", "fee"), "0x0")
    usual |= dict.fromkeys(("sender", "to", "refundTo"), "0x" + "cd" * 20)
    usual |= dict.fromkeys(("outcome", "queued", "crosslink", "bundle", "delivery", "returned", "callback"))
    return usual | {"sent": _STEP | {"transactionHash": HASH, "finalized": True}} | fields


def outcome(*messages: Json) -> Json:
    """Return a result of shard_getOutcome that starts at the first of these delivered messages."""
    listed = [each | {"sourceBlock": None, "beacon": None, "cost": "0x0", "status": "success"} for each in messages]
    sums = {"gasUsed": "0x0", "cost": "0x0", "shards": [], "payers": None}
    return {"status": "success", "finalized": True, "truncated": False, "origin": None, "messages": listed} | sums


def crosslink(number: int) -> Json:
    return _STEP | {"block": {"number": hex(number), "hash": HASH}}


def delivery(**fields: Any) -> Json:
    """Return a delivery, which by default has succeeded in the finalized block 6."""
    return _STEP | {"transactionHash": HASH, "status": "0x1", "gasUsed": "0x5208", "finalized": True} | fields


def callback() -> Json:
    return {"gas": "0x5208"} | dict.fromkeys(("callSucceeded", "returnData", "outcome", "block", "transactionHash"))
