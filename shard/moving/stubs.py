"""Stub code that stands in for a contract during and after its move to another shard.

Calls to the stub revert with `Moving(uint32 shard)` or `Moved(uint32 shard)`. The one exception is the Mover system contract, which can
make calls through the stub in the contract's name. The stub keeps a copy of the original code in case the move fails.
"""

from __future__ import annotations

from typing import NamedTuple

from primitives.hashing import keccak256

ACCOUNTS_OPCODE = 0x0C
"""Custom opcode that changes another account, for use by the Mover contract. Only the `ACCOUNTS` system account may execute it."""
MOVING, MOVED = (keccak256(f"{name}(uint32)".encode())[:4] for name in ("Moving", "Moved"))

_HEAD = bytes.fromhex(
    "33615a0614601e57"  # CALLER, Mover's address, EQ, to the JUMPDEST if so
    "63"  # PUSH4 the error's selector
)
_MIDDLE = bytes.fromhex(
    "60e01b5f52"  # as the first bytes of memory
    "63"  # PUSH4 the shard
)
_TAIL = bytes.fromhex(
    "60045260245ffd"  # REVERT with both
    "5b5f5f60403603806040"  # JUMPDEST; the input is whom to call, the wei, and the data
    "5f375f6020355f355af1"  # CALL
    "3d5f5f3e603c573d5ffd"  # REVERT with what it returned, or
    "5b3d5ff3"  # RETURN it
)
_SELECTOR_AT = len(_HEAD)
_SHARD_AT = _SELECTOR_AT + 4 + len(_MIDDLE)
STUB_BYTES = _SHARD_AT + 4 + len(_TAIL)


class Stub(NamedTuple):
    """The fields of a stub. A stub is the placeholder code left behind by a contract that moves to another shard."""

    error: bytes
    """Selector of the error with which the stub reverts: `MOVING` or `MOVED`."""
    shard: int
    behind: bytes
    """The contract's original code, appended to the stub so that it can be restored if the move fails. Empty once it cannot fail."""


def encode_stub(error: bytes, shard: int, behind: bytes = b"") -> bytes:
    """Return stub code that reverts with the selector `error` and the number `shard`. `behind` is the original code to keep after it."""
    return b"".join((_HEAD, error, _MIDDLE, shard.to_bytes(4, "big"), _TAIL, behind))


def decode_stub(code: bytes) -> Stub | None:
    """Decode the placeholder code of a contract that is moving or has moved to another shard. Return None for any other code."""
    error = code[_SELECTOR_AT : _SELECTOR_AT + 4]
    shard = code[_SHARD_AT : _SHARD_AT + 4]
    if not code.startswith(_HEAD) or code[:STUB_BYTES] != encode_stub(error, int.from_bytes(shard, "big")):
        return None
    return Stub(error, int.from_bytes(shard, "big"), code[STUB_BYTES:])
