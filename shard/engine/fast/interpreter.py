"""An EVM interpreter that runs bytecode directly. It is used for init code, rare instructions and frames that are about to fail.

It implements only the success case of common instructions. All other instructions and all failures are left to py-evm's opcodes, which
check gas and stack in the order that the EVM specification requires.
"""

from __future__ import annotations

from typing import Any

from eth.exceptions import Halt
from eth.vm.logic.invalid import InvalidOpcode

from shard.engine.fast.instructions import CONTEXT, CONTEXT_FUNCTIONS, EXPRESSIONS, FUNCTIONS, STACK_MAX

END = -1
"""Program counter value that means that the frame has halted."""
END_PADDING = bytes(33)
"""Zeros appended to code, so that reading past its end gives STOP and a truncated PUSH is zero-padded."""
_STOP = 0x00
_POP = 0x50
_MLOAD = 0x51
_MSTORE = 0x52
_JUMP = 0x56
_JUMPI = 0x57
_JUMPDEST = 0x5B
_PUSH0 = 0x5F
_PUSH32 = 0x7F
_DUP1 = 0x80
_DUP16 = 0x8F
_SWAP1 = 0x90
_SWAP16 = 0x9F
_SIMPLE = {opcode: (e.gas, e.pops, FUNCTIONS[opcode]) for opcode, e in EXPRESSIONS.items()} | {
    opcode: (gas, 0, CONTEXT_FUNCTIONS[opcode]) for opcode, (gas, _) in CONTEXT.items()
}
"""Gas cost, operand count and function of each opcode that only computes a value. Functions without operands take the call frame."""


def interpret(computation: Any, padded: bytes, marks: bytes, pc: int) -> int:
    """Interpret EVM code from `pc` until a jump or the end of the call. Return the next pc, or END. Raise py-evm's exception on failure.

    `padded` is the bytecode followed by zeros, and `marks` is the bytecode with PUSH data zeroed. The stack must hold only integers.
    """
    stack: list[Any] = computation.stack
    meter = computation._gas_meter
    gas: int = meter.gas_remaining
    while True:
        opcode = padded[pc]
        simple = _SIMPLE.get(opcode)
        if simple is not None:
            price, pops, function = simple
            if gas >= price and pops <= len(stack) < STACK_MAX:
                gas -= price
                if pops == 2:
                    stack.append(function(stack.pop(), stack.pop()))
                elif pops == 1:
                    stack[-1] = function(stack[-1])
                elif pops:
                    stack.append(function(stack.pop(), stack.pop(), stack.pop()))
                else:
                    stack.append(function(computation))
                pc += 1
                continue
        elif _PUSH0 < opcode <= _PUSH32:
            if gas >= 3 and len(stack) < STACK_MAX:
                gas -= 3
                size = opcode - _PUSH0
                stack.append(int.from_bytes(padded[pc + 1 : pc + 1 + size], "big"))
                pc += size + 1
                continue
        elif _DUP1 <= opcode <= _SWAP16:
            if gas >= 3 and _move(stack, opcode):
                gas -= 3
                pc += 1
                continue
        elif opcode == _JUMPDEST and gas >= 1:
            gas -= 1
            pc += 1
            continue
        elif opcode == _POP and gas >= 2 and stack:
            stack.pop()
            gas -= 2
            pc += 1
            continue
        elif opcode == _JUMP or opcode == _JUMPI:
            to = _jump(stack, gas, opcode, pc, marks)
            if to >= 0:
                meter.gas_remaining = gas - (8 if opcode == _JUMP else 10)
                return to
        elif opcode == _MLOAD or opcode == _MSTORE:
            if gas >= 3 and _access(stack, computation.memory, opcode):
                gas -= 3
                pc += 1
                continue
        elif opcode == _STOP:
            meter.gas_remaining = gas
            return END
        meter.gas_remaining = gas
        next_pc = _by_library(computation, stack, opcode, pc)
        if next_pc == END or opcode == _JUMP or opcode == _JUMPI:
            return next_pc
        gas = meter.gas_remaining
        pc = next_pc


def _by_library(computation: Any, stack: list[Any], opcode: int, pc: int) -> int:
    """Run one instruction with py-evm's implementation, which raises an exception if it fails. Return the next pc, or END."""
    code = computation.code
    code.program_counter = pc + 1
    try:
        (computation.opcodes.get(opcode) or InvalidOpcode(opcode))(computation)
    except Halt:
        return END
    if stack and type(stack[-1]) is not int:
        stack[-1] = int.from_bytes(stack[-1], "big")
    after: int = code.program_counter
    return after


def _move(stack: list[int], opcode: int) -> bool:
    """Execute a DUP or SWAP. Return False, changing nothing, if the stack would underflow or overflow."""
    if opcode <= _DUP16:
        depth = opcode - _DUP1 + 1
        if depth > len(stack) or len(stack) >= STACK_MAX:
            return False
        stack.append(stack[-depth])
        return True
    depth = opcode - _SWAP1 + 2
    if depth > len(stack):
        return False
    stack[-1], stack[-depth] = stack[-depth], stack[-1]
    return True


def _jump(stack: list[int], gas: int, opcode: int, pc: int, marks: bytes) -> int:
    """Execute the JUMP or JUMPI at `pc` and return the next pc. Return -1, changing nothing, if the jump would fail."""
    if opcode == _JUMP:
        if gas < 8 or not stack:
            return -1
        to = stack[-1]
        if to >= len(marks) or marks[to] != _JUMPDEST:
            return -1
        stack.pop()
        return to
    if gas < 10 or len(stack) < 2:
        return -1
    to = stack[-1] if stack[-2] else pc + 1
    if stack[-2] and (to >= len(marks) or marks[to] != _JUMPDEST):
        return -1
    del stack[-2:]
    return to


def _access(stack: list[int], memory: bytearray, opcode: int) -> bool:
    """Execute an MLOAD or MSTORE within the existing memory. Return False if memory must grow or the stack would underflow."""
    if not stack or stack[-1] + 32 > len(memory):
        return False
    start = stack[-1]
    if opcode == _MLOAD:
        stack[-1] = int.from_bytes(memory[start : start + 32], "big")
        return True
    if len(stack) < 2:
        return False
    memory[start : start + 32] = stack[-2].to_bytes(32, "big")
    del stack[-2:]
    return True
