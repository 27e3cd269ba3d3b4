"""Decodes Solidity's standard revert data into the same messages that geth shows."""

from __future__ import annotations

from eth_abi import decode as abi_decode
from eth_abi.exceptions import DecodingError

REVERT_BYTES_MAX = 1024
"""Maximum bytes of a failed delivery's revert data that a node keeps. By default, a callback receives the same amount."""
_PANICS = {
    0x00: "generic panic",
    0x01: "assert(false)",
    0x11: "arithmetic underflow or overflow",
    0x12: "division or modulo by zero",
    0x21: "enum overflow",
    0x22: "invalid encoded storage byte array accessed",
    0x31: "out-of-bounds array access; popping on an empty array",
    0x32: "out-of-bounds access of an array or bytesN",
    0x41: "out of memory",
    0x51: "uninitialized function",
}
_ERROR_SELECTOR = bytes.fromhex("08c379a0")
_PANIC_SELECTOR = bytes.fromhex("4e487b71")


def revert_reason(output: bytes) -> str | None:
    """Return the text of a Solidity `Error(string)` or `Panic(uint256)`, or None for any other output."""
    try:
        if output[:4] == _ERROR_SELECTOR:
            return _decode_text(output[4:])
        if output[:4] == _PANIC_SELECTOR:
            code = int(abi_decode(("uint256",), output[4:])[0])
            return _PANICS.get(code, f"unknown panic code: {code:#x}")
    except (DecodingError, UnicodeDecodeError, OverflowError):
        return None
    return None


def _decode_text(encoded: bytes) -> str | None:
    """Return an ABI-encoded string, or None if it is cut short. Handwritten contracts may leave it unpadded, which geth accepts."""
    text: bytes = abi_decode(("bytes",), encoded, strict=False)[0]
    offset = int.from_bytes(encoded[:32])
    length = int.from_bytes(encoded[offset : offset + 32])
    return text.decode() if len(text) == length else None
