"""Recognizes a failed Solidity `assert` in what a step has sent. The step itself may catch the error, or never read its receipt."""

from __future__ import annotations

from typing import Any

from node.rpc.errors import RpcError

FAILED_ASSERT = bytes.fromhex("4e487b71") + (1).to_bytes(32)
"""The revert data of a failed Solidity `assert`, which is `Panic(1)`."""
_IN_HEX = "0x" + FAILED_ASSERT.hex()


def error_shows_assert(error: Exception) -> bool:
    """Return whether a call, a gas estimate or a transaction was rejected because an `assert` failed."""
    return isinstance(error, RpcError) and error.data == _IN_HEX


def trace_shows_assert(frame: dict[str, Any]) -> bool:
    """Return whether the transaction with this `callTracer` frame has reverted because an `assert` failed."""
    return "error" in frame and frame.get("output") == _IN_HEX
