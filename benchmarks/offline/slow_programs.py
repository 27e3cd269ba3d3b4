"""EVM programs that take as much time per gas as possible, in families by the kind of work."""

from __future__ import annotations

import hashlib
import random
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from eth_utils import keccak
from py_ecc import optimized_bls12_381 as bls12_381
from py_ecc import optimized_bn128 as bn128

from benchmarks.parameters import new_network_parameters
from primitives.forks import AMSTERDAM, OSAKA, PRAGUE, Fork, genesis_times
from primitives.parameters import Parameters
from shard.engine.precompiles.self_check import P256_SIGNATURE

TARGET = b"\xa0" * 20
HELPER = b"\xa1" * 20
CODE_BYTES_MAX = 24_576
GAS = 1_000_000
"""Gas limit of one inbound call, equal to the parameter `receipt_gas_max`."""
PUSH0 = 0x5F
PUSH1 = 0x60
PUSH2 = 0x61
POP = 0x50
JUMP = 0x56
JUMPI = 0x57
JUMPDEST = 0x5B
STOP = 0x00
CALL = 0xF1


@dataclass(frozen=True, slots=True)
class Program:
    """A slow test program: the code deployed at `TARGET`, its helper contracts and its gas limit."""

    name: str
    code: bytes
    others: dict[bytes, bytes] = field(default_factory=dict)
    precompile: int = 0
    """Address of the precompile that the program calls, or 0 if it tests none."""
    data: bytes = b""
    """Input that the program passes to its precompile."""
    gas: int = GAS
    fork: Fork = PRAGUE

    @property
    def parameters(self) -> Parameters:
        """The parameters of a new network that follows the program's fork."""
        return new_network_parameters(**genesis_times(self.fork))


def push(value: int) -> bytes:
    """Return the shortest PUSH instruction for a number."""
    width = (value.bit_length() + 7) // 8
    return bytes([PUSH0 + width]) + value.to_bytes(width, "big")


def loop(body: bytes, before: bytes = b"", to_the_end: bool = False) -> bytes:
    """Return bytecode that runs `before` once and then `body` in a loop. `body` must leave the stack height unchanged.

    By default, the loop holds as many copies of `body` as fit in a contract, and runs out of gas.
    With `to_the_end`, it holds one copy and stops just before the gas runs out, so that its state changes persist.
    """
    start = len(before)
    head = bytes([JUMPDEST])
    if to_the_end:
        head += push(40_000) + bytes([0x5A, 0x10, PUSH2]) + (CODE_BYTES_MAX - 2).to_bytes(2, "big") + bytes([JUMPI])
    tail = bytes([PUSH2]) + start.to_bytes(2, "big") + bytes([JUMP])
    room = CODE_BYTES_MAX - start - len(head) - len(tail) - 2
    code = before + head + body * (1 if to_the_end else room // len(body)) + tail
    return code.ljust(CODE_BYTES_MAX - 2, bytes([STOP])) + bytes([JUMPDEST, STOP])


def call(to: int, size: int = 0, gas: int = 0xFFFFFF, opcode: int = CALL, out: int = 0) -> bytes:
    """Return bytecode that calls an account with the first `size` bytes of memory and discards the result."""
    value = bytes([PUSH0]) if opcode in (CALL, 0xF2) else b""
    return push(out) + bytes([PUSH0]) + push(size) + bytes([PUSH0]) + value + push(to) + push(gas) + bytes([opcode, POP])


def calling(name: str, number: int, data: bytes) -> Program:
    """Return a program that calls precompile `number` in a loop. `data` is appended to the code and used as input."""

    def build(offset: int) -> bytes:
        return push(len(data)) + bytes([PUSH2]) + offset.to_bytes(2, "big") + bytes([PUSH0, 0x39, JUMPDEST]) + call(number, len(data))

    start = len(build(0)) - len(call(number, len(data))) - 1
    end = bytes([PUSH2]) + start.to_bytes(2, "big") + bytes([JUMP])
    length = len(build(0)) + len(end)
    return Program(name, build(length) + end + data, precompile=number, data=data)


def _operators() -> list[Program]:
    """Return programs that each repeat one arithmetic, stack, jump or environment opcode, with as few other instructions as possible."""
    largest = push(2**256 - 1)
    programs = [
        Program(f"0x{opcode:02x} on nothing, POP", loop(bytes([opcode, POP])))
        for opcode in bytes.fromhex("30 32 33 34 36 38 3a 3d 41 42 43 44 45 46 47 48 4a 58 59 5a 5f")
    ]
    for opcode in (0x01, 0x02, 0x03, 0x04, 0x05, 0x06, 0x07, 0x0B, 0x10, 0x11, 0x12, 0x13, 0x14, 0x16, 0x17, 0x18, 0x1A, 0x1B, 0x1C, 0x1D):
        programs.append(Program(f"0x{opcode:02x} on large numbers", loop(bytes([0x81, opcode]), largest + largest)))
        programs.append(Program(f"0x{opcode:02x} on a small and a large number", loop(bytes([0x81, 0x81, opcode, POP]), largest + push(3))))
    for opcode in (0x08, 0x09):
        programs.append(Program(f"0x{opcode:02x} on large numbers", loop(bytes([0x82, 0x82, 0x82, opcode, POP]), largest * 3)))
    programs += [
        Program("ISZERO", loop(bytes([0x15]), largest)),
        Program("NOT", loop(bytes([0x19]), largest)),
        Program("EXP of exponent 0", loop(bytes([PUSH0, 0x81, 0x0A, POP]), largest)),
        Program("EXP of 32 bytes", loop(bytes([0x80, 0x80, 0x0A, POP]), largest)),
        Program("JUMPDEST", loop(bytes([JUMPDEST]))),
        Program("PUSH32 POP", loop(largest + bytes([POP]))),
        Program("PUSH1 POP", loop(bytes([PUSH1, 1, POP]))),
        Program("DUP1 POP", loop(bytes([0x80, POP]), largest)),
        Program("DUP16 POP", loop(bytes([0x8F, POP]), bytes([PUSH0] * 16))),
        Program("SWAP1", loop(bytes([0x90]), bytes([PUSH0] * 2))),
        Program("SWAP16", loop(bytes([0x9F]), bytes([PUSH0] * 17))),
        Program("JUMPI not taken", loop(bytes([PUSH0, PUSH0, JUMPI]))),
        Program("JUMP in a tight loop", bytes([JUMPDEST, PUSH0, JUMP])),
        Program("JUMPI in a tight loop", bytes([JUMPDEST, 0x5A, PUSH0, JUMPI])),
    ]
    return programs


def _memory() -> list[Program]:
    full = push(1) + push(250_000) + bytes([0x53])
    programs = [
        Program("MLOAD", loop(bytes([PUSH0, 0x51, POP]))),
        Program("MSTORE", loop(bytes([0x80, PUSH0, 0x52]), push(2**256 - 1))),
        Program("MSTORE8", loop(bytes([0x80, PUSH0, 0x53]), push(255))),
        Program("CALLDATALOAD", loop(bytes([PUSH0, 0x35, POP]))),
        Program("MCOPY of nothing", loop(bytes([PUSH0, PUSH0, PUSH0, 0x5E]))),
        Program("MCOPY of 128 KiB", loop(push(131_072) + bytes([PUSH0, PUSH0, 0x5E]), full)),
        Program("CALLDATACOPY of nothing", loop(bytes([PUSH0, PUSH0, PUSH0, 0x37]))),
        Program("CALLDATACOPY of 32 bytes", loop(push(32) + bytes([PUSH0, PUSH0, 0x37]))),
        Program("CODECOPY of 24 KiB", loop(push(24_576) + bytes([PUSH0, PUSH0, 0x39]), full)),
        Program("RETURNDATACOPY of nothing", loop(bytes([PUSH0, PUSH0, PUSH0, 0x3E]))),
        Program("memory a word at a time", loop(bytes([0x59, 0x51, POP]))),
        Program("KECCAK256 of nothing", loop(bytes([PUSH0, PUSH0, 0x20, POP]))),
        Program("KECCAK256 of 32 bytes", loop(push(32) + bytes([PUSH0, 0x20, POP]))),
        Program("KECCAK256 of 128 KiB", loop(push(131_072) + bytes([PUSH0, 0x20, POP]), full)),
    ]
    for topics in range(5):
        programs.append(Program(f"LOG{topics}", loop(bytes([PUSH0] * (2 + topics) + [0xA0 + topics]), to_the_end=True)))
    programs.append(Program("LOG0 of 4 KiB", loop(push(4096) + bytes([PUSH0, 0xA0]), to_the_end=True)))
    return programs


def _state() -> list[Program]:
    here = 0x30
    gas = 0x5A
    return [
        Program("SLOAD, warm", loop(bytes([PUSH0, 0x54, POP]))),
        Program("SLOAD, cold", loop(bytes([gas, 0x54, POP]))),
        Program("TLOAD", loop(bytes([PUSH0, 0x5C, POP]))),
        Program("TSTORE", loop(bytes([gas, gas, 0x5D]), to_the_end=True)),
        Program("SSTORE of a new slot", loop(bytes([gas, gas, 0x55]), to_the_end=True)),
        Program("SSTORE of a written slot", loop(bytes([gas, PUSH0, 0x55]), to_the_end=True)),
        Program("SSTORE of what is there", loop(bytes([PUSH0, PUSH0, 0x55]))),
        Program("BALANCE, warm", loop(bytes([here, 0x31, POP]))),
        Program("BALANCE, cold", loop(bytes([gas, 0x31, POP]))),
        Program("EXTCODESIZE, warm", loop(bytes([here, 0x3B, POP]))),
        Program("EXTCODEHASH, warm", loop(bytes([here, 0x3F, POP]))),
        Program("EXTCODECOPY of nothing", loop(bytes([PUSH0, PUSH0, PUSH0, here, 0x3C]))),
        Program("EXTCODECOPY of 24 KiB", loop(push(24_576) + bytes([PUSH0, PUSH0, here, 0x3C]))),
        Program("BLOCKHASH", loop(bytes([0x43, push(1)[0], 1, 0x90, 0x03, 0x40, POP]))),
        _many_jumpers(CODE_BYTES_MAX),
    ]


def _many_jumpers(size: int) -> Program:
    cold = [hashlib.sha256(b"%d" % number).digest()[:20] for number in range(380)]
    return Program(
        f"{len(cold)} different contracts of full size that jump",
        b"".join(call(int.from_bytes(a, "big"), gas=100) for a in cold),
        {a: _jumper(n, size) for n, a in enumerate(cold)},
    )


def _jumper(number: int = 0, size: int = CODE_BYTES_MAX) -> bytes:
    """Return a contract of `size` bytes that jumps to its end, past as many PUSH1 instructions as fit."""
    head = push(number) + bytes([POP]) + bytes([PUSH2]) + (size - 1).to_bytes(2, "big") + bytes([JUMP])
    filling = size - len(head) - 1
    return head + bytes([STOP] * (filling % 2)) + bytes([PUSH1] * (filling - filling % 2)) + bytes([JUMPDEST])


def _frames() -> list[Program]:
    helper = int.from_bytes(HELPER, "big")
    full = push(1) + push(400_000) + bytes([0x53])
    returning = push(1) + push(16_384) + bytes([0x53]) + push(16_384) + bytes([PUSH0, 0xF3])
    emitter = bytes([PUSH0, PUSH0, 0xA0, STOP])
    programs = [Program(f"0x{opcode:02x} of an empty account", loop(call(helper, opcode=opcode))) for opcode in (CALL, 0xF2, 0xF4, 0xFA)]
    programs += [
        Program("CALL with gas 0 of a contract", loop(call(helper, gas=0)), {HELPER: b"\0"}),
        Program("CALL of a contract that jumps to its end", loop(call(helper, gas=50)), {HELPER: _jumper()}),
        Program("CALL with 390 KiB of data", loop(call(helper, 400_000), full), {HELPER: b"\0"}),
        Program("DELEGATECALL with 390 KiB of data", loop(call(helper, 400_000, opcode=0xF4), full), {HELPER: b"\0"}),
        Program("CALL that returns 16 KiB", loop(call(helper)), {HELPER: returning}),
        Program("CALL that fails", loop(call(helper, gas=3)), {HELPER: b"\xfe"}),
        Program(
            "CALL with value",
            loop(bytes([PUSH0, PUSH0, PUSH0, PUSH0, PUSH1, 1]) + push(helper) + bytes([0x5A, CALL, POP]), to_the_end=True),
        ),
        Program("CALL of oneself as deep as it goes", call(int.from_bytes(TARGET, "big")) * 3),
        Program("CALL of a contract that logs", loop(call(helper), to_the_end=True), {HELPER: emitter}),
        Program("CREATE of nothing", loop(bytes([PUSH0, PUSH0, PUSH0, 0xF0, POP]), to_the_end=True)),
        Program("CREATE with 48 KiB of init code", loop(push(49_152) + bytes([PUSH0, PUSH0, 0xF0, POP]), _init_code(), to_the_end=True)),
        Program("CREATE2 of nothing", loop(bytes([0x5A, PUSH0, PUSH0, PUSH0, 0xF5, POP]), to_the_end=True)),
        Program(
            "CREATE that destroys itself",
            loop(push(2) + push(30) + bytes([PUSH0, 0xF0, POP]), push(0x30FF) + bytes([PUSH0, 0x52]), to_the_end=True),
        ),
    ]
    return programs


def _init_code() -> bytes:
    """Return bytecode that fills memory with init code: a jump over 48 KiB of PUSH1 instructions."""
    return (
        push(1)
        + bytes([PUSH0, 0x52])
        + push(int.from_bytes(bytes([PUSH2]) + (49_151).to_bytes(2, "big") + bytes([JUMP] + [PUSH1] * 28), "big"))
        + bytes([PUSH0, 0x52])
        + push(int.from_bytes(bytes([PUSH1] * 32), "big"))
        + push(32)
        + bytes([0x52])
        + push(49_152 - 64)
        + push(32)
        + push(64)
        + bytes([0x5E])
        + push(JUMPDEST)
        + push(49_151)
        + bytes([0x53])
    )


def _word(value: int, size: int = 32) -> bytes:
    return value.to_bytes(size, "big")


def _modexp(base: int, exponent: int, modulus: int) -> Program:
    """Return a program that calls MODEXP with numbers of the given lengths in bytes."""
    # Use random numbers: if the base is 0 or 1 modulo the modulus, every power is trivial.
    chance = random.Random(base << 40 | exponent << 20 | modulus)
    odd = chance.randbytes(modulus - 1) + bytes([chance.randrange(128, 256) | 1])
    data = _word(base) + _word(exponent) + _word(modulus) + chance.randbytes(base) + b"\xff" * exponent + odd
    return calling(f"modexp {base} ^ {exponent} mod {modulus} bytes", 5, data)


def _precompiles() -> list[Program]:
    n1 = tuple(int(c) for c in bn128.normalize(bn128.G1))
    n2 = bn128.normalize(bn128.G2)
    bn_g1 = b"".join(map(_word, n1))
    bn_g2 = b"".join(_word(int(c)) for point in n2 for c in reversed(point.coeffs))
    b1 = b"".join(_word(int(c), 64) for c in bls12_381.normalize(bls12_381.G1))
    b2 = b"".join(_word(int(c), 64) for point in bls12_381.normalize(bls12_381.G2) for c in point.coeffs)
    scalar = _word(bls12_381.curve_order - 1)
    field1 = _word(bls12_381.field_modulus - 1, 64)
    infinity = b"\xc0" + bytes(47)
    kzg = b"\x01" + hashlib.sha256(infinity).digest()[1:] + _word(5) + _word(0) + infinity + infinity
    signature = keccak(b"m") + _word(27) + _word(0x1234567890ABCDEF << 128 | 7) + _word(0x234567890ABCDEF << 128 | 5)

    programs = [
        calling("ecrecover", 1, signature),
        calling("sha256 of nothing", 2, b""),
        calling("sha256 of 16 KiB", 2, bytes(16_384)),
        calling("ripemd160 of nothing", 3, b""),
        calling("ripemd160 of 16 KiB", 3, bytes(16_384)),
        calling("identity of nothing", 4, b""),
        calling("identity of 16 KiB", 4, bytes(16_384)),
    ]
    for base, exponent, modulus in (
        (1, 1, 1),
        (8, 32, 8),
        (32, 32, 32),
        (256, 3, 256),
        (64, 512, 64),
        (1, 4096, 1),
        (8, 2048, 8),
        (8, 20_000, 8),
        (1024, 32, 1024),
    ):
        programs.append(_modexp(base, exponent, modulus))
    programs += [
        calling("bn128 add", 6, bn_g1 + bn_g1),
        calling("bn128 mul", 7, bn_g1 + _word(2**256 - 1)),
        *(calling(f"bn128 pairing of {k}", 8, (bn_g1 + bn_g2) * k) for k in (0, 1, 2, 8)),
        calling("blake2 of 0 rounds", 9, bytes(213)),
        calling("blake2 of 5,000 rounds", 9, _word(5000, 4) + bytes(209)),
        calling("KZG point evaluation", 10, kzg),
        calling("BLS G1 add", 0x0B, b1 + b1),
        *(calling(f"BLS G1 MSM of {k}", 0x0C, (b1 + scalar) * k) for k in (1, 4, 16, 64)),
        calling("BLS G2 add", 0x0D, b2 + b2),
        *(calling(f"BLS G2 MSM of {k}", 0x0E, (b2 + scalar) * k) for k in (1, 4, 16, 64)),
        *(calling(f"BLS pairing of {k}", 0x0F, (b1 + b2) * k) for k in (1, 2, 8)),
        calling("BLS map to G1", 0x10, field1),
        calling("BLS map to G2", 0x11, field1 * 2),
    ]
    return programs


def _osaka() -> list[Program]:
    """Return programs for the opcode and the precompiles that Osaka adds or reprices."""
    sizes = ((1, 1, 1), (32, 4, 32), (32, 32, 32), (256, 3, 256), (32, 1024, 32), (1024, 1, 1024), (1024, 3, 1024))
    programs = [
        Program("CLZ", loop(bytes([0x1E]), push(2**256 - 1))),
        calling("P256VERIFY", 0x100, P256_SIGNATURE),
        *(_modexp(*lengths) for lengths in sizes),
    ]
    return [replace(program, name=f"{program.name} on Osaka", fork=OSAKA) for program in programs]


def _amsterdam() -> list[Program]:
    """Return the program that gains most from Amsterdam's larger contracts. The prices of deliveries stay."""
    program = _many_jumpers(AMSTERDAM.delivery_prices.code_bytes_max)
    return [replace(program, name=f"{program.name} on Amsterdam", fork=AMSTERDAM)]


FAMILIES: dict[str, Callable[[], list[Program]]] = {
    "operators": _operators,
    "memory": _memory,
    "state": _state,
    "frames": _frames,
    "precompiles": _precompiles,
    "osaka": _osaka,
    "amsterdam": _amsterdam,
}
