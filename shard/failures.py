"""Failures that a developer forces on a message (docs/contributing/decisions/explore.md).

An edit marks the message in the developer account's storage. So every later execution of its block, such as a trace, fails it too.
"""

from __future__ import annotations

from enum import IntEnum

from primitives.parameters import Parameters
from primitives.receipts import CALL_KINDS, CrossShardReceipt, ReceiptKind
from shard.contracts import DEVELOPER
from shard.operations import Operation, OperationKind, failure_slot
from shard.system import ReadWord


class Failure(IntEnum):
    """The ways in which a real network can fail a call or callback that would otherwise succeed."""

    SKIP = 1
    """It does not run. Before rules 5, that happens when the base fee has risen far above its prepaid price."""
    OUT_OF_GAS = 2
    """Its code uses all its gas."""


FAILURES = {"skip": Failure.SKIP, "out-of-gas": Failure.OUT_OF_GAS}
"""The failures by their names in JSON-RPC and the kits."""


def can_fail(receipt: CrossShardReceipt) -> bool:
    """Return whether a shard's message is a call, or a result with its callback. Nothing else depends on gas."""
    return receipt.kind in CALL_KINDS or receipt.kind == ReceiptKind.RESULT


def failure_edit(receipt: CrossShardReceipt, failure: Failure) -> Operation:
    """Return the edit that marks a message for `failure`. It replaces the mark of any other message from the same source."""
    return Operation(OperationKind.FAILURE, DEVELOPER, _mark(receipt, failure), slot=receipt.source)


def forced_failure(read: ReadWord, receipt: CrossShardReceipt, parameters: Parameters) -> Failure | None:
    """Return the failure for which a developer has marked this message, or None."""
    word = read(DEVELOPER, failure_slot(receipt.source)) if parameters.has_edits else 0
    return next((failure for failure in Failure if word == _mark(receipt, failure)), None) if word else None


def _mark(receipt: CrossShardReceipt, failure: Failure) -> int:
    # A channel never repeats a nonce, so a mark need not be removed.
    return receipt.nonce << 8 | failure
