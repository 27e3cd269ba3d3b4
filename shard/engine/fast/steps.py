"""Runtime helpers of translated code, for instructions that are more than an expression. They mirror py-evm's opcodes on integers.

Most take the call frame and the gas left after the instruction's static cost. They return the gas then left, with the result word if there
is one. Checks run in py-evm's order wherever the order is observable from outside the frame.
"""

from __future__ import annotations

import functools
from typing import Any

from eth.exceptions import InvalidInstruction, InvalidJumpDestination, OutOfBoundsRead, OutOfGas, Revert, WriteProtection

from primitives.hashing import keccak256
from shard.engine.fast.instructions import NAMES
from shard.engine.interface import Log

_COLD_SLOAD_GAS, _WARM_GAS = 2100, 100
_SSTORE_SENTRY_GAS = 2300
_SET_GAS, _RESET_GAS, _CLEARED_REFUND = 20_000, 2900, 4800
_COPY_WORD_GAS, _HASH_WORD_GAS, _LOG_BYTE_GAS, _EXPONENT_BYTE_GAS = 3, 6, 8, 50
_JUMPDEST = 0x5B
SMALL_HASHES_MAX = 16_384
"""Number of entries in the cache of KECCAK256 results for inputs of one or two words. An entry takes about 250 bytes."""


def _word_count(size: int) -> int:
    return (size + 31) >> 5


def _out_of_gas() -> OutOfGas:
    return OutOfGas("out of gas")


def grow(computation: Any, gas: int, end: int) -> int:
    """Extend memory in place up to byte `end`, which must lie beyond it. Return the gas left."""
    memory = computation._memory._bytes
    before, after = len(memory) >> 5, _word_count(end)
    gas -= 3 * (after - before) + after * after // 512 - before * before // 512
    if gas < 0:
        raise _out_of_gas()
    memory.extend(bytes((after - before) << 5))
    return gas


def touch(computation: Any, gas: int, start: int, size: int) -> int:
    """Extend memory to cover a range, unless the range is empty. Return the gas left."""
    if size and start + size > len(computation._memory._bytes):
        return grow(computation, gas, start + size)
    return gas


def mload(computation: Any, gas: int, start: int) -> tuple[int, int]:
    """Execute MLOAD. Return the gas left and the word."""
    memory = computation._memory._bytes
    if len(memory) < start + 32:
        gas = grow(computation, gas, start + 32)
    return gas, int.from_bytes(memory[start : start + 32], "big")


def sload(computation: Any, gas: int, slot: int) -> tuple[int, int]:
    """Execute SLOAD with the warm and cold prices of EIP-2929. Return the gas left and the word."""
    if computation.meter is not None:
        computation.meter()
    storage = computation.storage
    if slot in storage.warm:
        gas -= _WARM_GAS
    else:
        computation.accounts.mark_slot_warm(storage, slot)
        gas -= _COLD_SLOAD_GAS
    if gas < 0:
        raise _out_of_gas()
    return gas, storage.get(slot)


def sstore(computation: Any, gas: int, slot: int, value: int) -> int:
    """Execute SSTORE (EIP-2200, EIP-2929, EIP-3529). Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    if computation.msg.is_static:
        raise _write_protection()
    if gas <= _SSTORE_SENTRY_GAS:
        raise _out_of_gas()
    accounts, storage = computation.accounts, computation.storage
    current = storage.get(slot)
    if current == value:
        gas -= _WARM_GAS
        if gas < 0:
            raise _out_of_gas()
    else:
        original = storage.originals.get(slot, current)
        if original == current and original and value:
            gas -= _RESET_GAS
        else:
            price, refund = _price_of_change(original, current, value)
            gas -= price
            computation._gas_meter.gas_refunded += refund
        if gas < 0:
            raise _out_of_gas()
        accounts.change_word(storage, slot, current, value)
    if slot not in storage.warm:
        accounts.mark_slot_warm(storage, slot)
        gas -= _COLD_SLOAD_GAS
        if gas < 0:
            raise _out_of_gas()
    return gas


def sstore_warm(computation: Any, gas: int, slot: int, current: int, value: int) -> int:
    """Execute SSTORE on a warm slot whose `current` value is known. Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    if computation.msg.is_static:
        raise _write_protection()
    if gas <= _SSTORE_SENTRY_GAS:
        raise _out_of_gas()
    if current == value:
        return gas - _WARM_GAS
    storage = computation.storage
    original = storage.originals.get(slot, current)
    if original == current and original and value:
        gas -= _RESET_GAS
    else:
        price, refund = _price_of_change(original, current, value)
        gas -= price
        computation._gas_meter.gas_refunded += refund
    if gas < 0:
        raise _out_of_gas()
    computation.accounts.change_word(storage, slot, current, value)
    return gas


def _price_of_change(original: int, current: int, value: int) -> tuple[int, int]:
    """Return the gas cost and refund of an SSTORE that changes a slot's value."""
    if original == current:
        if not original:
            return _SET_GAS, 0
        return _RESET_GAS, 0 if value else _CLEARED_REFUND
    refund = 0
    if original:
        if not current:
            refund -= _CLEARED_REFUND
        if not value:
            refund += _CLEARED_REFUND
    if original == value:
        refund += (_RESET_GAS if original else _SET_GAS) - _WARM_GAS
    return _WARM_GAS, refund


def tload(computation: Any, slot: int) -> int:
    """Execute TLOAD: return a word of transient storage (EIP-1153)."""
    return int.from_bytes(computation.accounts.get_transient_storage(computation.here, slot), "big")


def tstore(computation: Any, slot: int, value: int) -> None:
    """Execute TSTORE: write a word of transient storage (EIP-1153)."""
    if computation.msg.is_static:
        raise _write_protection()
    computation.accounts.set_transient_storage(computation.here, slot, value.to_bytes(32, "big"))


def _write_protection() -> WriteProtection:
    """Return the error for a state change inside STATICCALL (EIP-214)."""
    return WriteProtection("Cannot modify state while inside of a STATICCALL context")


def log(computation: Any, gas: int, start: int, size: int, topics: tuple[bytes, ...]) -> int:
    """Execute one of LOG0 to LOG4 on a range of memory. Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    if computation.msg.is_static:
        raise _write_protection()
    gas -= _LOG_BYTE_GAS * size
    if gas < 0:
        raise _out_of_gas()
    gas = touch(computation, gas, start, size)
    log = Log(computation.here, topics, bytes(computation._memory._bytes[start : start + size]))
    computation._log_entries.append((next(computation.transaction_context._log_counter), log))
    return gas


def log_data(computation: Any, data: bytes, topics: tuple[bytes, ...]) -> None:
    """Emit a log whose data is known and whose gas is already charged."""
    if computation.meter is not None:
        computation.meter()
    if computation.msg.is_static:
        raise _write_protection()
    computation._log_entries.append((next(computation.transaction_context._log_counter), Log(computation.here, topics, data)))


def hash_memory(computation: Any, gas: int, start: int, size: int) -> tuple[int, int]:
    """Execute KECCAK256 on a range of memory. Return the gas left and the hash."""
    if computation.meter is not None:
        computation.meter()
    gas = touch(computation, gas, start, size) - _HASH_WORD_GAS * _word_count(size)
    if gas < 0:
        raise _out_of_gas()
    return gas, int.from_bytes(keccak256(bytes(computation._memory._bytes[start : start + size])), "big")


@functools.lru_cache(maxsize=SMALL_HASHES_MAX)
def hash_words(*words: int) -> int:
    """Return the keccak of a few words as an integer. Cached, because contracts hash the same mapping keys repeatedly."""
    return int.from_bytes(keccak256(b"".join([word.to_bytes(32, "big") for word in words])))


def hash_bytes(data: bytes) -> int:
    """Return the keccak of `data` as an integer."""
    return int.from_bytes(keccak256(data))


def exponentiate(computation: Any, gas: int, base: int, exponent: int) -> tuple[int, int]:
    """Execute EXP. Return the gas left and the result."""
    if computation.meter is not None:
        computation.meter()
    gas -= _EXPONENT_BYTE_GAS * ((exponent.bit_length() + 7) >> 3)
    if gas < 0:
        raise _out_of_gas()
    return gas, pow(base, exponent, 2**256)


def copy(computation: Any, gas: int, source: bytes, to: int, start: int, size: int) -> int:
    """Copy from `source` to memory, zero-padded, as CALLDATACOPY and CODECOPY do. Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    gas = touch(computation, gas, to, size) - _COPY_WORD_GAS * _word_count(size)
    if gas < 0:
        raise _out_of_gas()
    if size:
        computation._memory._bytes[to : to + size] = bytes(source[start : start + size]).ljust(size, b"\0")
    return gas


def copy_returned(computation: Any, gas: int, to: int, start: int, size: int) -> int:
    """Execute RETURNDATACOPY. Return the gas left."""
    if start + size > len(computation.return_data):
        raise OutOfBoundsRead("beyond the return data")
    return copy(computation, gas, computation.return_data, to, start, size)


def copy_memory(computation: Any, gas: int, to: int, start: int, size: int) -> int:
    """Execute MCOPY (EIP-5656). Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    gas = touch(computation, gas, max(to, start), size) - _COPY_WORD_GAS * _word_count(size)
    if gas < 0:
        raise _out_of_gas()
    if size:
        memory = computation._memory._bytes
        memory[to : to + size] = memory[start : start + size]
    return gas


def finish(computation: Any, gas: int, start: int, size: int) -> int:
    """Execute RETURN: make a range of memory the frame's output. Return the gas left."""
    gas = touch(computation, gas, start, size)
    computation._output = bytes(computation._memory._bytes[start : start + size])
    return gas


def revert(computation: Any, gas: int, start: int, size: int) -> None:
    """Execute REVERT with a range of memory as the revert data."""
    computation._gas_meter.gas_remaining = finish(computation, gas, start, size)
    raise Revert(computation._output)


def by_library(computation: Any, gas: int, opcode: int) -> int:
    """Run an opcode with py-evm's implementation, on the real stack. Return the gas left."""
    stack, meter = computation._stack.values, computation._gas_meter
    meter.gas_remaining = gas
    computation.opcodes[opcode](computation)
    if stack and type(stack[-1]) is not int:
        stack[-1] = int.from_bytes(stack[-1], "big")
    left: int = meter.gas_remaining
    return left


def jump(code: bytes, marks: bytes, to: int) -> int:
    """Return `to` if it is a valid jump destination, and raise otherwise. `marks` is the code with PUSH data zeroed."""
    if to >= len(code) or code[to] != _JUMPDEST:
        raise InvalidJumpDestination("Invalid Jump Destination")
    if marks[to] != _JUMPDEST:
        raise InvalidInstruction("Jump resulted in invalid instruction")
    return to


STEP_NAMES: dict[str, Any] = {
    **NAMES,
    "OutOfGas": OutOfGas,
    "grow": grow,
    "mload": mload,
    "sload": sload,
    "sstore": sstore,
    "sstore_warm": sstore_warm,
    "tload": tload,
    "tstore": tstore,
    "log": log,
    "log_data": log_data,
    "hash_memory": hash_memory,
    "hash_bytes": hash_bytes,
    "hash_words": hash_words,
    "exponentiate": exponentiate,
    "copy": copy,
    "copy_returned": copy_returned,
    "copy_memory": copy_memory,
    "finish": finish,
    "revert": revert,
    "by_library": by_library,
    "jump": jump,
}
"""Global namespace of the Python functions that EVM code is translated to."""
