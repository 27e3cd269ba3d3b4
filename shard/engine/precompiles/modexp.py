"""The precompiled contract 0x05, modular exponentiation (EIP-198), in interruptible steps.

py-evm uses one call of `pow`. With a block's gas that can take many seconds, during which it cannot be interrupted and no other thread
runs. GMP is at least ten times faster, and each step here takes a few milliseconds.
"""

from __future__ import annotations

from gmpy2 import mpz, powmod

from shard.engine.interface import Meter
from shard.engine.precompiles.contract import InvalidInput, Precompile

_WORD = 32
_LENGTHS = 96
_OSAKA_NUMBER_BYTES_MAX = 1024
"""Maximum length of the base, the exponent and the modulus since Osaka (EIP-7823)."""
_STEP_BYTES_MAX = 1 << 13
"""Maximum number of exponent bytes processed between two interrupt checks. With the smallest modulus, they take about 1 ms."""
_STEP_WORK = 1 << 17
"""Maximum work between two interrupt checks, measured as exponent bytes * (modulus length in 64-bit words) ** 2."""


def _run(data: bytes, meter: Meter) -> bytes:
    base_size, exponent_size, modulus_size, _ = _head(data)
    if modulus_size == 0:
        # With an empty base and modulus, an exponent of any length costs no extra gas, so it must not be read.
        return b""
    exponent_place = _LENGTHS + base_size
    modulus = mpz(_number(data, exponent_place + exponent_size, modulus_size))
    result = mpz(0)
    if modulus > 1:
        base = mpz(_number(data, _LENGTHS, base_size)) % modulus
        result = mpz(1)
        words = modulus.bit_length() // 64 + 1
        step = max(1, min(_STEP_BYTES_MAX, _STEP_WORK // (words * words)))
        for done in range(0, exponent_size, step):
            meter()
            size = min(step, exponent_size - done)
            digits = mpz(_number(data, exponent_place + done, size))
            if result != 1:
                result = powmod(result, mpz(1) << 8 * size, modulus)
            result = result * powmod(base, digits, modulus) % modulus
    return int(result).to_bytes(modulus_size, "big")


def _head(data: bytes) -> tuple[int, int, int, int]:
    """Return the byte lengths of base, exponent and modulus, and the first word of the exponent."""
    base_size, exponent_size, modulus_size = (_number(data, place, _WORD) for place in (0, _WORD, 2 * _WORD))
    return base_size, exponent_size, modulus_size, _number(data, _LENGTHS + base_size, min(exponent_size, _WORD))


def _number(data: bytes, place: int, size: int) -> int:
    """Read a big-endian integer of `size` bytes at offset `place` of the zero-padded input."""
    held = data[place : place + size]
    return int.from_bytes(held, "big") << 8 * (size - len(held))


def _gas(data: bytes) -> int:
    """Return the gas cost of a modular exponentiation under the Prague rules (EIP-2565)."""
    base_size, exponent_size, modulus_size, head = _head(data)
    words = (max(base_size, modulus_size) + 7) // 8
    iterations = max(head.bit_length() - 1, 0) + 8 * max(exponent_size - _WORD, 0)
    return max(200, words * words * max(iterations, 1) // 3)


def _osaka_gas(data: bytes) -> int:
    """Return the gas cost of a modular exponentiation under the Osaka rules (EIP-7883)."""
    base_size, exponent_size, modulus_size, head = _head(data)
    words = (max(base_size, modulus_size) + 7) // 8
    complexity = 16 if max(base_size, modulus_size) <= _WORD else 2 * words * words
    iterations = max(head.bit_length() - 1, 0) + 16 * max(exponent_size - _WORD, 0)
    return max(500, complexity * max(iterations, 1))


def _osaka_run(data: bytes, meter: Meter) -> bytes:
    if max(_head(data)[:3]) > _OSAKA_NUMBER_BYTES_MAX:
        raise InvalidInput(f"the base, exponent or modulus is longer than {_OSAKA_NUMBER_BYTES_MAX} bytes")
    return _run(data, meter)


MODEXP = Precompile("modular exponentiation", _gas, _run)
OSAKA_MODEXP = Precompile(MODEXP.name, _osaka_gas, _osaka_run)
