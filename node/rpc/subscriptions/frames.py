"""Encodes server-side WebSocket frames, which are unfragmented and unmasked (RFC 6455)."""

from __future__ import annotations

# WebSocket frame opcodes (RFC 6455).
TEXT = 0x1
_CLOSE = 0x8
_PING = 0x9
_PONG = 0xA

HEAD_BYTES_MAX = 10
_CLOSE_NO_CODE = 1005
_REASON_BYTES_MAX = 123


def frame_head(opcode: int, size: int) -> bytes:
    """Return the header of an unfragmented, unmasked frame with a payload of `size` bytes (RFC 6455, section 5.2)."""
    if size < 126:
        return bytes((0x80 | opcode, size))
    if size < 1 << 16:
        return bytes((0x80 | opcode, 126)) + size.to_bytes(2, "big")
    return bytes((0x80 | opcode, 127)) + size.to_bytes(8, "big")


def _frame(opcode: int, payload: bytes) -> bytes:
    return frame_head(opcode, len(payload)) + payload


def close_frame(code: int, reason: str) -> bytes:
    """Return a WebSocket close frame. For code 1005 ("no status received") the payload is empty, as RFC 6455 forbids sending that code."""
    if code == _CLOSE_NO_CODE:
        return _frame(_CLOSE, b"")
    text = reason.encode()[:_REASON_BYTES_MAX].decode(errors="ignore").encode()
    return _frame(_CLOSE, code.to_bytes(2, "big") + text)


def ping_frame() -> bytes:
    """Return an empty ping frame."""
    return _frame(_PING, b"")


def pong_frame(payload: bytes) -> bytes:
    """Return the pong frame that echoes a ping's payload."""
    return _frame(_PONG, payload)
