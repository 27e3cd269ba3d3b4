"""The table of "steps": complex EVM instructions, such as SLOAD and CALL, that the fast engine runs by calling a helper function."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

from eth.vm import opcode_values as op

from shard.engine.fast import calls, steps
from shard.engine.reference.computation import CLZ_OPCODE

MemoryRange = tuple[int, int | None]
"""Which operands of an instruction give its memory range: (index of the start, index of the size). A size of None means one byte."""


class Step(NamedTuple):
    """A complex EVM instruction, such as SLOAD or CALL: the function that implements it, its static gas and its side effects."""

    function: Callable[..., Any]
    """The implementation: `function(frame, gas left after the static cost, *operands)`. Returns the gas left, or (gas left, result)."""
    gas: int
    pops: int
    pushes: int
    needs_exact_gas: bool = True
    """True if the out-of-gas check must come first, because the instruction has lasting effects or can fail in other ways.

    If False, `function` may be called with negative gas.
    """
    reads: MemoryRange | None = None
    writes: MemoryRange | None = None
    may_change_storage: bool = False
    """True if the instruction runs other code that can change this frame's storage."""


def _library_step(opcode: int, pops: int, pushes: int, **effects: Any) -> Step:
    """Return a `Step` that delegates `opcode` to py-evm's implementation."""

    def function(frame: Any, gas: int, *operands: int) -> int | tuple[int, int]:
        gas, word = steps.by_library(frame, gas, opcode, operands, has_result=bool(pushes))
        return (gas, word) if pushes else gas

    return Step(function, 0, pops, pushes, **effects)


STEPS = {
    op.EXP: Step(steps.exponentiate, 10, 2, 1, needs_exact_gas=False),
    op.SHA3: Step(steps.hash_memory, 30, 2, 1, needs_exact_gas=False, reads=(0, 1)),
    op.CALLDATALOAD: Step(steps.load_data, 3, 1, 1, needs_exact_gas=False),
    op.CALLDATACOPY: Step(steps.copy_data, 3, 3, 0, needs_exact_gas=False, writes=(0, 2)),
    op.CODECOPY: Step(steps.copy_code, 3, 3, 0, needs_exact_gas=False, writes=(0, 2)),
    op.RETURNDATACOPY: Step(steps.copy_returned, 3, 3, 0, writes=(0, 2)),
    op.MCOPY: Step(steps.copy_memory, 3, 3, 0, needs_exact_gas=False, reads=(1, 2), writes=(0, 2)),
    op.MSTORE8: Step(steps.store_byte, 3, 2, 0, writes=(0, None)),
    op.SLOAD: Step(steps.sload, 0, 1, 1, needs_exact_gas=False),
    op.SSTORE: Step(steps.sstore, 0, 2, 0),
    op.TLOAD: Step(steps.tload, 100, 1, 1),
    op.TSTORE: Step(steps.tstore, 100, 2, 0),
    op.GAS: Step(steps.read_gas, 2, 0, 1),
    **{op.LOG0 + count: Step(steps.log, 375, 2 + count, 0, reads=(0, 1)) for count in range(5)},
    op.EXTCODESIZE: Step(calls.code_size, 0, 1, 1, needs_exact_gas=False),
    op.CALL: Step(calls.call, 0, 7, 1, reads=(3, 4), writes=(5, 6), may_change_storage=True),
    op.DELEGATECALL: Step(calls.delegate_call, 0, 6, 1, reads=(2, 3), writes=(4, 5), may_change_storage=True),
    op.STATICCALL: Step(calls.static_call, 0, 6, 1, reads=(2, 3), writes=(4, 5)),
    op.CALLCODE: _library_step(op.CALLCODE, 7, 1, reads=(3, 4), writes=(5, 6), may_change_storage=True),
    op.CREATE: _library_step(op.CREATE, 3, 1, reads=(1, 2), may_change_storage=True),
    op.CREATE2: _library_step(op.CREATE2, 4, 1, reads=(1, 2), may_change_storage=True),
    op.EXTCODECOPY: _library_step(op.EXTCODECOPY, 4, 0, writes=(1, 3)),
    op.BLOBBASEFEE: _library_step(op.BLOBBASEFEE, 0, 1),
    **{opcode: _library_step(opcode, 1, 1) for opcode in (CLZ_OPCODE, op.BALANCE, op.EXTCODEHASH, op.BLOCKHASH, op.BLOBHASH)},
}
"""The complex EVM instructions that the fast engine runs by calling a helper function, by opcode."""
