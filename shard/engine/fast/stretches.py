"""Interprets EVM basic blocks that have not been translated to Python yet."""

from __future__ import annotations

from typing import Any

from eth.exceptions import OutOfGas

from shard.engine.fast.decoding import (
    BINARY,
    CHARGE,
    CONTINUE,
    DUP,
    JUMP,
    JUMP_IF,
    JUMP_IF_TO,
    JUMP_TO,
    MLOAD,
    MSTORE,
    POP,
    PUSH,
    READ_CONTEXT,
    RETURN,
    STEP,
    STOP,
    SWAP,
    UNARY,
    Stretch,
)
from shard.engine.fast.interpreter import END, interpret
from shard.engine.fast.program import Program
from shard.engine.fast.step_table import Step
from shard.engine.fast.steps import checked_destination, finish, grow


def run_stretch(frame: Any, program: Program, stretch: Stretch) -> int:
    """Execute one decoded basic block. Return the next pc, or `END` if the frame has halted. EVM errors are raised."""
    pc, operations, first_gas, height_min, height_max, ending, destination, next_pc, _ = stretch
    stack: list[int] = frame.stack
    if not height_min <= len(stack) <= height_max:
        # The frame will fail, and only the plain interpreter finds out at which instruction.
        return interpret(frame, program.padded, program.marks, pc)
    gas_meter = frame._gas_meter
    gas = gas_meter.gas_remaining - first_gas
    if gas < 0:
        raise OutOfGas
    for kind, argument in operations:
        if kind == DUP:
            stack.append(stack[argument])
        elif kind == PUSH:
            stack.append(argument)
        elif kind == SWAP:
            stack[-1], stack[argument] = stack[argument], stack[-1]
        elif kind == BINARY:
            stack.append(argument(stack.pop(), stack.pop()))
        elif kind == UNARY:
            stack[-1] = argument(stack[-1])
        elif kind == POP:
            stack.pop()
        elif kind == MLOAD or kind == MSTORE:
            start = stack.pop()
            memory = frame.memory
            end = start + 32
            if len(memory) < end:
                gas = grow(memory, gas, end)
            if kind == MLOAD:
                stack.append(int.from_bytes(memory[start:end]))
            else:
                memory[start:end] = stack.pop().to_bytes(32)
        elif kind == READ_CONTEXT:
            stack.append(argument(frame))
        elif kind == STEP:
            gas = _run_step(frame, stack, gas, argument)
        elif kind == CHARGE:
            gas -= argument
            if gas < 0:
                raise OutOfGas
        else:
            stack.append(argument(stack.pop(), stack.pop(), stack.pop()))
    gas_meter.gas_remaining = gas
    if ending == JUMP_IF_TO:
        return destination if stack.pop() else next_pc
    if ending == JUMP_TO:
        return destination
    return _run_ending(frame, program, ending, next_pc)


def _run_step(frame: Any, stack: list[int], gas: int, step: Step) -> int:
    """Pop an instruction's operands, call the function that implements it, and push any result. Return the gas left."""
    first = len(stack) - step.pops
    operands = stack[first:]
    del stack[first:]
    result = step.function(frame, gas, *reversed(operands))
    if step.pushes:
        gas, word = result
        stack.append(word)
    else:
        gas = result
    return gas


def _run_ending(frame: Any, program: Program, ending: int, next_pc: int) -> int:
    """Execute the last instruction of a basic block. Return the next pc, or `END` if execution halts."""
    stack = frame.stack
    if ending == JUMP:
        return checked_destination(program.code, program.marks, stack.pop())
    if ending == JUMP_IF:
        destination = stack.pop()
        return checked_destination(program.code, program.marks, destination) if stack.pop() else next_pc
    if ending == RETURN:
        frame._gas_meter.gas_remaining = finish(frame, frame._gas_meter.gas_remaining, stack.pop(), stack.pop())
        return END
    if ending == STOP:
        return END
    return next_pc if ending == CONTINUE else interpret(frame, program.padded, program.marks, next_pc)
