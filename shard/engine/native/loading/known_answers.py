"""The self-test of freshly loaded code: small EVM programs with known answers. It reveals code that was compiled or linked wrongly."""

from __future__ import annotations

from primitives.blocks import ShardReference
from primitives.evm.opcodes import Op
from primitives.forks import GENESIS_VERSION, OSAKA, ChainConfig
from primitives.hashing import keccak256
from primitives.headers import EMPTY_TRIE_ROOT
from shard.engine.fast.frames import OutermostCall, PlainContext
from shard.engine.interface import BlockContext
from shard.engine.native.host.arena import Arena
from shard.engine.native.host.blake2 import compress
from shard.engine.native.host.execution import Execution, Inputs
from shard.engine.native.host.runner import run_execution
from shard.engine.native.host.start import encode_block
from shard.engine.native.loading.linking import Resume
from shard.engine.native.loading.problems import REINSTALL, NativeUnavailable
from shard.engine.precompiles.blake2 import compress_in_steps
from shard.engine.reference.state import ShardState
from shard.engine.state.accounts import Accounts

GAS = 1_000_000
CONTRACT = b"\xc0" * 20
_CALLEE = int.from_bytes(b"\xca" * 20)
_WORD = 2**256
_A = 3**161
"""A word with the sign bit set. Like the next two, it has irregular bits in all its 64-bit parts."""
_B = 5**109
_C = 7**50
_A_BYTES = _A.to_bytes(32)


def _op(opcode: Op, *operands: int | bytes) -> bytes:
    """Return code that runs `opcode` on `operands`. Each is a number, or code that leaves a word on the stack."""
    pushes = (each if isinstance(each, bytes) else bytes([Op.PUSH32]) + each.to_bytes(32) for each in reversed(operands))
    return b"".join(pushes) + bytes([opcode])


def _returning(code: bytes, ending: Op = Op.RETURN) -> bytes:
    """Return a program that runs `code`, and ends with the word that it leaves on the stack."""
    return _op(Op.MSTORE, 0, code) + _op(ending, 0, 32)


_STORE_A = _op(Op.MSTORE, 0, _A)
_COUNT_TO_100 = bytes([Op.PUSH0, Op.JUMPDEST, Op.PUSH1, 1, Op.ADD, Op.DUP1, Op.PUSH1, 100, Op.GT, Op.PUSH1, 1, Op.JUMPI])
_CALLEE_CODE = _op(Op.SSTORE, 1, _B) + _returning(_op(Op.NOT, _op(Op.CALLDATALOAD, 0)), Op.REVERT)
_WORDS = {
    "addition": (_op(Op.ADD, _A, _op(Op.SUB, _C, _B)), (_A + _C - _B) % _WORD),
    "multiplication": (_op(Op.MUL, _A, _B), _A * _B % _WORD),
    "short division": (_op(Op.DIV, _A, 10**9), _A // 10**9),
    "long division": (_op(Op.DIV, _A, _C), _A // _C),
    "division by zero": (_op(Op.DIV, _A, 0), 0),
    "signed division": (_op(Op.SDIV, _A, _C), _WORD - (_WORD - _A) // _C),
    "remainder": (_op(Op.MOD, _A, _C), _A % _C),
    "ADDMOD": (_op(Op.ADDMOD, _A, _A, _B), 2 * _A % _B),
    "MULMOD": (_op(Op.MULMOD, _A, _B, _C), _A * _B % _C),
    "power": (_op(Op.EXP, _A, _C), pow(_A, _C, _WORD)),
    "left shift": (_op(Op.SHL, 77, _A), (_A << 77) % _WORD),
    "right shift": (_op(Op.SHR, 131, _A), _A >> 131),
    "signed shift": (_op(Op.SAR, 67, _A), (_A - _WORD >> 67) % _WORD),
    "comparison": (_op(Op.ADD, _op(Op.SLT, _A, _C), _op(Op.GT, _A, _B)), 2),
    "leading zeros": (_op(Op.CLZ, _C), 256 - _C.bit_length()),
    "keccak": (_STORE_A + _op(Op.KECCAK256, 0, 200), int.from_bytes(keccak256(_A_BYTES.ljust(200, b"\0")))),
    "memory": (_STORE_A + _op(Op.MCOPY, 5, 0, 32) + _op(Op.MLOAD, 1), int.from_bytes(_A_BYTES[1:5] + _A_BYTES[:28])),
    "jumps": (_COUNT_TO_100, 100),
    "storage": (_op(Op.SSTORE, _C, _A) + _op(Op.TSTORE, _C, _B) + _op(Op.XOR, _op(Op.SLOAD, _C), _op(Op.TLOAD, _C)), _A ^ _B),
    "gas": (_op(Op.SSTORE, _C, _A) + _op(Op.GAS), GAS - 22_108),
    "repeated identity": (
        _STORE_A + _op(Op.STATICCALL, GAS, 4, 0, 32, 32, 32) + _op(Op.STATICCALL, GAS, 4, 32, 32, 64, 32) + _op(Op.MLOAD, 64),
        _A,
    ),
    "reverted call": (
        _STORE_A + _op(Op.DELEGATECALL, GAS, _CALLEE, 0, 32, 32, 32) + _op(Op.ADD, _op(Op.SLOAD, 1), _op(Op.MLOAD, 32)),
        _WORD - 1 - _A,
    ),
}
PROGRAMS = {name: (_returning(code), word.to_bytes(32)) for name, (code, word) in _WORDS.items()}
"""The code and the expected output of each program."""
_BLAKE2_INPUT = (12).to_bytes(4) + bytes(range(208)) + b"\1"


class _NoNodes:
    def get(self, key: bytes) -> None:
        return None


def new_state() -> ShardState:
    """Return the state in which a program runs at `CONTRACT`. It holds only the contract that one program calls."""
    zeros = bytes(32)
    reference = ShardReference(root=zeros, height=0, epoch=0, mix=zeros, terms=(), inbound=())
    context = BlockContext(
        number=1,
        timestamp=1,
        coinbase=CONTRACT,
        gas_limit=GAS,
        base_fee=0,
        parent_hash=zeros,
        reference=reference,
        block_hash=lambda _: None,
        version=GENESIS_VERSION,
    )
    accounts = Accounts(_NoNodes(), EMPTY_TRIE_ROOT)
    accounts.set_code(_CALLEE.to_bytes(20), _CALLEE_CODE)
    return ShardState(accounts, context, ChainConfig(chain_id=1, schedule={OSAKA: 0}), replay=lambda *_: b"")


def check_answers(resume: Resume) -> None:
    """Run all programs with the entry point `resume`. Raise NativeUnavailable if one fails."""
    arena = Arena(resume)
    for name, (code, expected) in PROGRAMS.items():
        failure = _failure(name)
        state = new_state()
        arena.prepare(state.fork, state.prices)
        message = OutermostCall(GAS, CONTRACT, CONTRACT, 0, b"", code)
        try:
            result = run_execution(Execution(arena, Inputs(state, message, PlainContext(0, CONTRACT), encode_block(state))))  # type: ignore[arg-type]
        except Exception as error:  # Wrong code may make any request.
            raise failure from error
        if result.error is not None or result.output != expected:
            raise failure
    if compress(arena, _BLAKE2_INPUT, lambda: None) != compress_in_steps(_BLAKE2_INPUT, lambda: None):
        raise _failure("BLAKE2")


def _failure(name: str) -> NativeUnavailable:
    return NativeUnavailable(f"the compiled interpreter fails its self-test ({name}): {REINSTALL}")
