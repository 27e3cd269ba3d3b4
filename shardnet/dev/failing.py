"""Refuses the failures that a message cannot have on a real network (docs/contributing/decisions/explore.md)."""

from __future__ import annotations

from node.backend.interface import ShardBackend
from node.executors.requests.reads import Code
from primitives.errors import ControlReason, InvalidControl
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.engine.state.account import DELEGATION_PREFIX, is_delegation
from shard.failures import Failure, can_fail

_STOP = b"\0"


async def check_failure(destination: ShardBackend, receipt: CrossShardReceipt, failure: Failure) -> None:
    """Raise InvalidControl unless a real network could fail `receipt` in this way."""
    subject = f"the oldest held message from shard {receipt.source} to shard {receipt.destination}"
    if not can_fail(receipt):
        kind = "a credit of coins" if receipt.kind == ReceiptKind.CREDIT else "part of a contract's move"
        raise InvalidControl(ControlReason.IMPOSSIBLE, f"{subject} is {kind}, which is never skipped and cannot lack gas: deliver it first")
    if failure is Failure.OUT_OF_GAS and not await uses_gas(destination, receipt.to):
        problem = f"{subject} runs no code at 0x{receipt.to.hex()}, so it cannot run out of gas: skip it, or deliver it"
        raise InvalidControl(ControlReason.IMPOSSIBLE, problem)


async def uses_gas(shard: ShardBackend, address: bytes) -> bool:
    """Return whether a call of `address` runs any code, and so can run out of gas."""
    code = await shard.request(Code("latest", address))
    if code and is_delegation(code):
        code = await shard.request(Code("latest", code[len(DELEGATION_PREFIX) :]))
    return (code or _STOP)[:1] != _STOP
