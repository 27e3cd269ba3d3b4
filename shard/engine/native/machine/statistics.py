"""Adds a finished frame to the load statistics, and to the hints for gas estimation and block building. None of it affects execution."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.layout import PAIRS, PAIRS_MAX, REGISTERS, RETURNED, WORD_BYTES
from shard.engine.native.machine.records import Frame, Pair
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import BIG_WORDS, Word, inline

_OUTBOX = 0x5A01
_OUTBOX_FULL = 0x86CF97AA
_SELECTOR_BYTES = 4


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


def note_revert(frame: Frame) -> None:
    """Count a reverted frame if it is Outbox's own refusal of a message over the block's limits."""
    is_outbox_error = frame.address == Word(_OUTBOX) and REGISTERS.returned_size == _SELECTOR_BYTES
    if is_outbox_error and BIG_WORDS[RETURNED] >> (8 * (WORD_BYTES - _SELECTOR_BYTES)) == Word(_OUTBOX_FULL):
        REGISTERS.outbox_refusals += 1


def note_failure(frame: Frame, ending: int) -> None:
    """Count a failed frame, and remember whether a lack of gas caused the failure."""
    is_passed_on = ending == Step.REVERT and not REGISTERS.returned_size and REGISTERS.out_of_gas_depth == frame.depth + 1
    REGISTERS.out_of_gas_depth = frame.depth if is_passed_on or ending == Step.OUT_OF_GAS else 0
    if ending != Step.SUCCESS:
        REGISTERS.failed_calls += 1
