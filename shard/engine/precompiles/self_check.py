"""Runs every precompile once on a known input, so that a broken native library is reported at startup instead of halting a shard later."""

from __future__ import annotations

import functools
import hashlib

from primitives.errors import StartupRefused
from primitives.forks import FORKS
from shard.engine.precompiles import BY_FORK

PRECOMPILES = BY_FORK[FORKS[-1]]
"""The precompiles to check: those of the newest fork. Older forks use no additional native code."""
P256_SIGNATURE = bytes.fromhex(
    "ebd7b19d36dc3c7d6ce7377453dee4ef5d5316578185a8a26b4335f711e64bb9"
    "e62edf045dffd6e3eb9fb960a05bba1286a1dfbfe00424a66af069b92652978b"
    "8e79dbd2f21fdaa128595170f213c2e8c09a0196e4b95397c35653de187abd34"
    "29a3b4e28bb587505b6cb6443530c5be148ab5561350d3b5842ce2976a9f3f16"
    "57d59f4e03465d2f20432bbd9cd60b52ef1ba38efaa6fa5f25a1efb6a1fd65d1"
)
"""A valid input of the P-256 precompile: the SHA-256 of "shardnet", its signature, and the public half of a discarded key."""


def _words(*numbers: int) -> bytes:
    return b"".join(number.to_bytes(32, "big") for number in numbers)


def _run(address: int, data: bytes) -> bytes:
    precompile = PRECOMPILES[address]
    try:
        output = precompile.run(data, lambda: None)
    except Exception as error:
        raise _broken(address, f"fails ({error})") from error
    if hashlib.sha256(output).hexdigest()[:8] != _OUTPUT_HASHES[list(PRECOMPILES).index(address)]:
        raise _broken(address, "returns a wrong result")
    return output


def _broken(address: int, problem: str) -> StartupRefused:
    name = PRECOMPILES[address].name
    return StartupRefused(f"the precompiled contract {address:#04x} ({name}) {problem} on this machine: install shardnet again")


_OUTPUT_HASHES = (
    "4c797321 4f8b42c2 8ec875de ba7816bf 6eaa28f3 28b9678b af9b5dd8 ec4916dd 033dfd11 "
    "41981f51 a505bbdd 52a380a6 423377d8 da3a16ad 66687aad 0647fec9 c13325ff ec4916dd"
).split()
"""Expected result of each precompile's self-test, in the order of `PRECOMPILES`: the first eight hex digits of the output's SHA-256."""


@functools.cache
def check_precompiles() -> None:
    """Raise StartupRefused if a precompile fails or returns a wrong result. Only the first call in a process does the work."""
    _run(0x01, _words(1, 27, 1, 1))
    for address in (0x02, 0x03, 0x04):
        _run(address, b"abc")
    _run(0x05, _words(32, 32, 32, 3, 2**255, 2**256 - 1))
    point = _run(0x06, _words(1, 2, 1, 2))
    _run(0x07, point + _words(3))
    # A real pairing takes tens of milliseconds. It uses the same integer library as the two precompiles before it.
    _run(0x08, point + bytes(128))
    _run(0x09, (12).to_bytes(4, "big") + bytes(range(208)) + b"\1")
    infinity = b"\xc0" + bytes(47)
    _run(0x0A, b"\1" + hashlib.sha256(infinity).digest()[1:] + _words(1, 0) + infinity * 2)
    g1 = _run(0x10, _words(0, 1))
    g2 = _run(0x11, _words(0, 1, 0, 2))
    for address, data in enumerate((g1 + g1, g1 + _words(3), g2 + g2, g2 + _words(3), g1 + g2), 0x0B):
        _run(address, data)
    _run(0x100, P256_SIGNATURE)
    if PRECOMPILES[0x100].run(bytes(32) + P256_SIGNATURE[32:], lambda: None):
        raise _broken(0x100, "accepts an invalid signature")
