"""Functions that implement the complex EVM instructions ("steps"), such as SLOAD. They mirror py-evm's opcodes, on plain integers.

Most take the call frame and the gas left after the instruction's static cost. They return the new gas left, with the result word if there
is one. Checks run in py-evm's order wherever the order is observable from outside the frame.
"""

from __future__ import annotations

import functools
from typing import Any

from eth.exceptions import InvalidInstruction, InvalidJumpDestination, OutOfBoundsRead, OutOfGas, Revert, WriteProtection

from primitives.hashing import keccak256
from shard.engine.interface import MEMORY_BYTES_MAX
from shard.views import Log

_COLD_SLOAD_GAS = 2100
_WARM_GAS = 100
_SSTORE_SENTRY_GAS = 2300
_SET_GAS = 20_000
_RESET_GAS = 2900
_CLEARED_REFUND = 4800
_COPY_WORD_GAS = 3
_HASH_WORD_GAS = 6
_LOG_BYTE_GAS = 8
_EXPONENT_BYTE_GAS = 50
_LOG_TOPIC_GAS = 375
_JUMPDEST = 0x5B
SMALL_HASHES_MAX = 16_384
"""Number of entries in the cache of KECCAK256 results for inputs of one or two words. An entry takes about 250 bytes."""


def _word_count(size: int) -> int:
    return (size + 31) >> 5


def grow(memory: bytearray, gas: int, end: int) -> int:
    """Extend the frame's memory in place to at least `end` bytes, which must exceed its current size. Return the gas left."""
    before = len(memory) >> 5
    after = (end + 31) >> 5
    gas -= 3 * (after - before) + (after * after >> 9) - (before * before >> 9)
    if gas < 0 or end > MEMORY_BYTES_MAX:
        raise OutOfGas
    memory += bytes((after - before) << 5)
    return gas


def touch(computation: Any, gas: int, start: int, size: int) -> int:
    """Extend memory to cover a range, unless the range is empty. Return the gas left."""
    if size and start + size > len(computation.memory):
        return grow(computation.memory, gas, start + size)
    return gas


def store_byte(computation: Any, gas: int, offset: int, word: int) -> int:
    """Execute MSTORE8. Return the gas left."""
    gas = touch(computation, gas, offset, 1)
    computation.memory[offset] = word & 0xFF
    return gas


def load_data(computation: Any, gas: int, start: int) -> tuple[int, int]:
    """Execute CALLDATALOAD. Return the gas left and the word."""
    return gas, int.from_bytes(computation.padded_data[start : start + 32])


def read_gas(computation: Any, gas: int) -> tuple[int, int]:
    """Execute GAS. Return the gas left and the word to push, which are the same number."""
    return gas, gas


def sload(computation: Any, gas: int, slot: int) -> tuple[int, int]:
    """Execute SLOAD with the warm and cold prices of EIP-2929. Return the gas left and the word."""
    storage = computation.storage
    if slot in storage.warm:
        gas -= _WARM_GAS
    else:
        computation.accounts.mark_slot_warm(storage, slot)
        gas -= _COLD_SLOAD_GAS
    if gas < 0:
        raise OutOfGas
    word = storage.words.get(slot)
    if word is None:
        # Only a read from the trie is slow enough to need a check for an interrupt.
        if computation.meter is not None:
            computation.meter()
        word = storage.get(slot)
    return gas, word


def sstore(computation: Any, gas: int, slot: int, value: int) -> int:
    """Execute SSTORE (EIP-2200, EIP-2929, EIP-3529). Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    if computation.msg.is_static:
        raise _write_protection()
    if gas <= _SSTORE_SENTRY_GAS:
        raise OutOfGas
    computation.gas_at_store = gas
    accounts = computation.accounts
    storage = computation.storage
    current = storage.get(slot)
    if current == value:
        gas -= _WARM_GAS
        if gas < 0:
            raise OutOfGas
    else:
        original = storage.originals.get(slot, current)
        if original == current and original and value:
            gas -= _RESET_GAS
        else:
            price, refund = _price_of_change(original, current, value)
            gas -= price
            computation._gas_meter.gas_refunded += refund
        if gas < 0:
            raise OutOfGas
        accounts.change_word(storage, slot, current, value)
    if slot not in storage.warm:
        accounts.mark_slot_warm(storage, slot)
        gas -= _COLD_SLOAD_GAS
        if gas < 0:
            raise OutOfGas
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


def tload(computation: Any, gas: int, slot: int) -> tuple[int, int]:
    """Execute TLOAD (EIP-1153). Return the gas left and the word."""
    return gas, int.from_bytes(computation.accounts.get_transient_storage(computation.here, slot))


def tstore(computation: Any, gas: int, slot: int, value: int) -> int:
    """Execute TSTORE (EIP-1153). Return the gas left."""
    if computation.msg.is_static:
        raise _write_protection()
    computation.accounts.set_transient_storage(computation.here, slot, value.to_bytes(32))
    return gas


def _write_protection() -> WriteProtection:
    """Return the error for a state change inside STATICCALL (EIP-214)."""
    return WriteProtection("Cannot modify state while inside of a STATICCALL context")


def log(computation: Any, gas: int, start: int, size: int, *topics: int) -> int:
    """Execute one of LOG0 to LOG4 on a range of memory. Return the gas left."""
    if computation.msg.is_static:
        raise _write_protection()
    if gas < _LOG_BYTE_GAS * size:
        raise OutOfGas
    gas = touch(computation, gas, start, size)
    return log_data(computation, gas, bytes(computation.memory[start : start + size]), tuple([topic.to_bytes(32) for topic in topics]))


def log_data(computation: Any, gas: int, data: bytes, topics: tuple[bytes, ...]) -> int:
    """Emit a log, and charge for its data and topics. Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    if computation.msg.is_static:
        raise _write_protection()
    gas -= _LOG_BYTE_GAS * len(data) + _LOG_TOPIC_GAS * len(topics)
    if gas < 0:
        raise OutOfGas
    computation._log_entries.append((next(computation.transaction_context._log_counter), Log(computation.here, topics, data)))
    return gas


def hash_memory(computation: Any, gas: int, start: int, size: int) -> tuple[int, int]:
    """Execute KECCAK256 on a range of memory. Return the gas left and the hash."""
    if computation.meter is not None:
        computation.meter()
    gas = touch(computation, gas, start, size) - _HASH_WORD_GAS * _word_count(size)
    if gas < 0:
        raise OutOfGas
    return gas, int.from_bytes(keccak256(bytes(computation.memory[start : start + size])), "big")


@functools.lru_cache(maxsize=SMALL_HASHES_MAX)
def hash_words(*words: int) -> int:
    """Return the keccak of a few words as an integer. Cached, because contracts hash the same mapping keys repeatedly."""
    return int.from_bytes(keccak256(b"".join([word.to_bytes(32, "big") for word in words])))


def exponentiate(computation: Any, gas: int, base: int, exponent: int) -> tuple[int, int]:
    """Execute EXP. Return the gas left and the result."""
    if computation.meter is not None:
        computation.meter()
    gas -= _EXPONENT_BYTE_GAS * ((exponent.bit_length() + 7) >> 3)
    if gas < 0:
        raise OutOfGas
    return gas, pow(base, exponent, 2**256)


def _copy(computation: Any, gas: int, source: bytes, to: int, start: int, size: int) -> int:
    """Copy from `source` to memory, zero-padded. Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    gas = touch(computation, gas, to, size) - _COPY_WORD_GAS * _word_count(size)
    if gas < 0:
        raise OutOfGas
    if size:
        computation.memory[to : to + size] = bytes(source[start : start + size]).ljust(size, b"\0")
    return gas


def copy_data(computation: Any, gas: int, to: int, start: int, size: int) -> int:
    """Execute CALLDATACOPY. Return the gas left."""
    return _copy(computation, gas, computation.msg.data, to, start, size)


def copy_code(computation: Any, gas: int, to: int, start: int, size: int) -> int:
    """Execute CODECOPY. Return the gas left."""
    return _copy(computation, gas, computation.msg.code, to, start, size)


def copy_returned(computation: Any, gas: int, to: int, start: int, size: int) -> int:
    """Execute RETURNDATACOPY. Return the gas left."""
    if start + size > len(computation.return_data):
        raise OutOfBoundsRead("return data out of bounds")
    return _copy(computation, gas, computation.return_data, to, start, size)


def copy_memory(computation: Any, gas: int, to: int, start: int, size: int) -> int:
    """Execute MCOPY (EIP-5656). Return the gas left."""
    if computation.meter is not None:
        computation.meter()
    gas = touch(computation, gas, max(to, start), size) - _COPY_WORD_GAS * _word_count(size)
    if gas < 0:
        raise OutOfGas
    if size:
        memory = computation.memory
        memory[to : to + size] = memory[start : start + size]
    return gas


def finish(computation: Any, gas: int, start: int, size: int) -> int:
    """Execute RETURN: make a range of memory the frame's output. Return the gas left."""
    gas = touch(computation, gas, start, size)
    computation._output = bytes(computation.memory[start : start + size])
    return gas


def revert(computation: Any, gas: int, start: int, size: int) -> None:
    """Execute REVERT with a range of memory as the revert data."""
    computation._gas_meter.gas_remaining = finish(computation, gas, start, size)
    raise Revert(computation._output)


def by_library(computation: Any, gas: int, opcode: int, operands: tuple[int, ...], *, has_result: bool = True) -> tuple[int, int]:
    """Run one opcode on `operands` using py-evm. Return the remaining gas and the opcode's result, or 0 if it has none."""
    stack = computation.stack
    gas_meter = computation._gas_meter
    # Translated code leaves outdated items on the stack. One is set aside, so that they cannot make the result overflow the stack.
    set_aside = stack[-1:]
    stack[-1:] = operands[::-1]
    gas_meter.gas_remaining = gas
    computation.opcodes[opcode](computation)
    word = stack.pop() if has_result else 0
    stack += set_aside
    return gas_meter.gas_remaining, word if isinstance(word, int) else int.from_bytes(word)


def is_destination(marks: bytes, to: int) -> bool:
    """Return whether `to` is a valid jump destination. `marks` is the code with PUSH data zeroed."""
    return to < len(marks) and marks[to] == _JUMPDEST


def checked_destination(code: bytes, marks: bytes, to: int) -> int:
    """Validate a jump destination and return it. Raise an EVM error if it is not a JUMPDEST, or lies inside PUSH data."""
    if to >= len(code) or code[to] != _JUMPDEST:
        raise InvalidJumpDestination("Invalid Jump Destination")
    if marks[to] != _JUMPDEST:
        raise InvalidInstruction("Jump resulted in invalid instruction")
    return to
