"""Writes the tables that the native interpreter only reads into an arena."""

from __future__ import annotations

import functools
import secrets
from mmap import mmap

from primitives.evm.instructions import Instruction
from primitives.evm.opcodes import Op
from primitives.forks import Fork
from primitives.prices import Prices
from shard.engine.native.machine import layout
from shard.engine.native.machine.keccak import ROUNDS
from shard.engine.native.machine.layout import STACK_ITEMS_MAX, WORD_BYTES
from shard.engine.native.machine.records import PriceTable, Registers, Rule

_UNDEFINED = Instruction(0, 0, 0, Op.INVALID)
_RULE = Rule.layout(*Rule.FIELDS)
_PRICE_TABLE = PriceTable.layout(*PriceTable.FIELDS)
_PUSH_MASKS = b"".join((b"\xff" * size).ljust(WORD_BYTES, b"\0") for size in range(WORD_BYTES + 1))


def write(memory: mmap, at: int, data: bytes) -> None:
    """Copy bytes into an arena."""
    memory[at : at + len(data)] = data


def write_constants(memory: mmap) -> None:
    """Prepare a new arena."""
    write(memory, layout.PUSH_MASKS, _PUSH_MASKS)
    write(memory, layout.ROUND_CONSTANTS, _round_constants())
    # The seed of the hash tables must be odd. No result depends on it.
    seed = secrets.randbits(256) | 1
    write(memory, layout.REGISTERS.at + Registers.FIELDS["hash_seed"].offset, seed.to_bytes(WORD_BYTES, "little"))


def write_fork(memory: mmap, fork: Fork, prices: Prices) -> None:
    """Give an arena the instructions and precompiles of a fork, and the prices of a message."""
    for at, data in _fork_tables(fork, prices):
        write(memory, at, data)


@functools.cache
def _fork_tables(fork: Fork, prices: Prices) -> tuple[tuple[int, bytes], ...]:
    rules = b"".join(_rule(opcode, fork.instructions.get(opcode, _UNDEFINED)) for opcode in range(256))
    price_table = _PRICE_TABLE.pack(*(getattr(prices, name) for name in PriceTable.FIELDS))
    warm = bytearray(layout.PRECOMPILE_ADDRESS_END)
    for address in fork.precompiles:
        warm[int.from_bytes(address)] = 1
    return (layout.RULES, rules), (layout.PRICES.at, price_table), (layout.WARM_PRECOMPILES, bytes(warm))


def _rule(opcode: int, instruction: Instruction) -> bytes:
    action = opcode if instruction.family is None else instruction.family
    items_max = STACK_ITEMS_MAX - max(0, instruction.outputs - instruction.inputs)
    return _RULE.pack(action, instruction.gas, WORD_BYTES * instruction.inputs, WORD_BYTES * items_max)


@functools.cache
def _round_constants() -> bytes:
    """Return Keccak's round constants. A linear feedback shift register generates their bits (FIPS 202, section 3.2.5)."""
    constants = b""
    register = 1
    for _ in range(ROUNDS):
        constant = 0
        for bit in range(7):
            constant |= (register & 1) << (2**bit - 1)
            register = (register << 1 ^ (register >> 7) * 0x71) & 0xFF
        constants += constant.to_bytes(8, "little")
    return constants
