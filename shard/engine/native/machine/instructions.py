"""Selects the implementation of an instruction that the main loop does not run itself."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine import environment, memory, storage
from shard.engine.native.machine.arithmetic import calculate_slowly
from shard.engine.native.machine.calls import call
from shard.engine.native.machine.creations import create, self_destruct
from shard.engine.native.machine.layout import REGISTERS
from shard.engine.native.machine.logs import emit_log
from shard.engine.native.machine.loop import fail_jump, rule_of
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.stack import reach_deep, replace
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import ask, is_full
from shard.engine.native.subset import Word


def run_instruction(frame: Frame) -> Step:
    """Run `frame.opcode`. The main loop has checked the stack's height and charged the fixed price."""
    if is_full():
        return Step.LIMIT
    match rule_of(frame.opcode).action:
        case Op.STOP:
            REGISTERS.returned_size = 0
            return Step.RETURN
        case Op.SDIV | Op.SMOD | Op.ADDMOD | Op.MULMOD | Op.EXP | Op.SIGNEXTEND | Op.SAR | Op.CLZ:
            return calculate_slowly(frame)
        case Op.CALLDATALOAD:
            return environment.load_call_data(frame)
        case Op.SELFBALANCE:
            return environment.read_own_balance(frame)
        case Op.BALANCE | Op.EXTCODEHASH | Op.EXTCODESIZE:
            return environment.read_account(frame)
        case Op.EXTCODECOPY:
            return environment.copy_other_code(frame)
        case Op.BLOCKHASH:
            return environment.read_block_hash(frame)
        case Op.BLOBHASH:
            # Shards take no blob transactions.
            return replace(frame, 1, Word(0))
        case Op.DUPN | Op.SWAPN | Op.EXCHANGE:
            return reach_deep(frame)
        case Op.MLOAD | Op.MSTORE | Op.MSTORE8:
            return memory.access_word(frame)
        case Op.CALLDATACOPY | Op.CODECOPY | Op.RETURNDATACOPY | Op.MCOPY:
            return memory.copy_to_memory(frame)
        case Op.KECCAK256:
            return memory.hash_memory(frame)
        case Op.RETURN | Op.REVERT:
            return memory.return_memory(frame)
        case Op.SLOAD:
            return storage.load(frame)
        case Op.SSTORE:
            return storage.store(frame)
        case Op.TLOAD:
            return storage.load_transient(frame)
        case Op.TSTORE:
            return storage.store_transient(frame)
        case Op.LOG0:
            return emit_log(frame)
        case Op.CALL | Op.CALLCODE | Op.DELEGATECALL | Op.STATICCALL:
            return call(frame)
        case Op.CREATE | Op.CREATE2:
            return create(frame)
        case Op.SELFDESTRUCT:
            return self_destruct(frame)
        case Op.ACCOUNTS | Op.REPLAY:
            return ask(Step.PRIVILEGED_INSTRUCTION, frame.opcode)
        case Op.JUMP | Op.JUMPI:
            return fail_jump(frame)
        case Op.INVALID:
            # This is the action of every opcode that the fork lacks.
            return Step.INVALID_INSTRUCTION
        case _:
            return environment.push_environment(frame)
