"""Instructions: validators' signed staking and governance requests (docs/reference/protocol/economy.md#instructions-and-decisions)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from consensus.beacon.economy import close_ledger, open_ledger
from consensus.beacon.staked import CallResult, StakedState
from consensus.beacon.state import BeaconState
from consensus.economy import decisions, owners
from consensus.economy.ledger import Ledger
from consensus.economy.messages import Outcome
from primitives.errors import BlockReason, InvalidBlock
from primitives.instructions import Instruction, InstructionKind, instruction_id
from primitives.parameters import Parameters


def apply_instructions(state: StakedState, instructions: Sequence[Instruction], parameters: Parameters) -> StakedState:
    """Apply the validators' signed requests ("instructions") in a block. A failed request still uses up its nonce.

    Raises:
        InvalidBlock: a request has the wrong nonce (BAD_OPERATION).
    """
    if not instructions:
        return state
    ledger = open_ledger(state, parameters)
    answers = list(state.economy.answers)
    for instruction in instructions:
        index = instruction.validator
        why = sequence_error(_done(ledger, index), instruction)
        if why:
            raise InvalidBlock(BlockReason.BAD_OPERATION, why)
        outcome = Outcome.DONE
        try:
            execute_instruction(ledger, instruction)
        except InvalidBlock:
            outcome = Outcome.REFUSED
        ledger.change(index, operations=instruction.number + 1)
        answers.append(CallResult(instruction_id(instruction), outcome, index))
    return close_ledger(replace(state, economy=replace(state.economy, answers=tuple(answers))), ledger, parameters)


def instruction_error(state: BeaconState, instruction: Instruction, parameters: Parameters) -> str:
    """Return the reason why a validator's signed request would fail on `state`, or "" if it would succeed. No signature is checked."""
    if not isinstance(state, StakedState):
        return "version 1 of the rules has no instructions"
    ledger = open_ledger(state, parameters)
    try:
        why = sequence_error(_done(ledger, instruction.validator), instruction)
        if not why:
            execute_instruction(ledger, instruction)
    except InvalidBlock as error:
        return error.message
    return why


def sequence_error(done: int | None, instruction: Instruction) -> str:
    """Check an instruction's nonce, and return an error text or "". `done` is the expected nonce, or None for an unknown validator."""
    if done is None:
        return f"there is no validator {instruction.validator}"
    if instruction.number != done:
        return f"the next instruction of validator {instruction.validator} has number {done}, not {instruction.number}"
    return ""


def _done(ledger: Ledger, index: int) -> int | None:
    return ledger.validators[index].operations if index < len(ledger.validators) else None


def execute_instruction(ledger: Ledger, instruction: Instruction) -> None:
    """Apply a validator's staking or governance request. If the request is not allowed, raise `InvalidBlock` and change nothing."""
    index = instruction.validator
    value = instruction.value
    match instruction.kind:
        case InstructionKind.REDUCE:
            owners.reduce(ledger, index, value)
        case InstructionKind.LEAVE:
            owners.leave(ledger, index)
        case InstructionKind.COMMISSION:
            owners.set_commission(ledger, index, value)
        case InstructionKind.PROPOSE:
            decisions.propose(ledger, index, instruction.target, value, instruction.shard, instruction.to)
        case InstructionKind.VOTE:
            decisions.vote(ledger, index, instruction.target, in_favour=value != 0)
        case _:
            raise InvalidBlock(BlockReason.BAD_OPERATION, f"unknown instruction kind {instruction.kind}")
