"""Adds a finished inner frame to the load statistics, and to the hints for gas estimation. None of it affects a block."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.layout import PAIRS, PAIRS_MAX, REGISTERS
from shard.engine.native.machine.records import Frame, Pair
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import Word, inline


def count_call(caller: Frame, frame: Frame) -> None:
    """Add a call and its gas to the statistics. A creation or a call without code counts as the caller's own work."""
    pair = Pair(0)
    if frame.code.size and frame.kind not in (Op.CREATE, Op.CREATE2):
        # A library runs on its caller's storage, so it is identified by its code address.
        pair = _find_pair(caller.address, frame.address if frame.address != caller.address else frame.code_address)
    if not pair.at:
        caller.gas_of_calls += frame.gas_of_calls
        return
    used = frame.start_gas - frame.gas
    caller.gas_of_calls += used
    pair.count += 1
    pair.gas += used - frame.gas_of_calls


def _find_pair(caller: Word, callee: Word) -> Pair:
    """Return the entry of a pair of contracts. Add it if it is new. Return the address 0 if there is no room."""
    pair = Pair(PAIRS)
    while pair.at < REGISTERS.pairs_end:
        if pair.callee == callee and pair.caller == caller:
            return pair
        pair = Pair(pair.at + Pair.SIZE)
    if pair.at == PAIRS + PAIRS_MAX * Pair.SIZE:
        return Pair(0)
    REGISTERS.pairs_end += Pair.SIZE
    pair.caller = caller
    pair.callee = callee
    pair.count = 0
    pair.gas = 0
    return pair


@inline
def spare_gas(frame: Frame) -> int:
    """Return how much less gas a finished frame could have started with, and still have run the same way."""
    return max(0, min(frame.gas, frame.spare_gas))


def note_needed_gas(caller: Frame, frame: Frame) -> None:
    """Lower the caller's spare gas to what this call leaves of it. The caller must not have its unused gas back yet."""
    passed = frame.start_gas - frame.stipend
    needed = passed - spare_gas(frame)
    # To pass on `needed` gas, a caller must have 64/63 of that amount (EIP-150).
    required = needed + (needed - 1) // 63 if needed > 0 else 0
    caller.spare_gas = min(caller.spare_gas, caller.gas + passed - required)


def note_failure(frame: Frame, ending: int) -> None:
    """Count a failed frame, and remember whether a lack of gas caused the failure."""
    is_passed_on = ending == Step.REVERT and not REGISTERS.returned_size and REGISTERS.out_of_gas_depth == frame.depth + 1
    REGISTERS.out_of_gas_depth = frame.depth if is_passed_on or ending == Step.OUT_OF_GAS else 0
    if ending != Step.SUCCESS:
        REGISTERS.failed_calls += 1
