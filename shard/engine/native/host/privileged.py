"""Runs the two opcodes of the system contracts Accounts and Replay for the native interpreter, with the reference engine's code."""

from __future__ import annotations

from eth.constants import ZERO_ADDRESS
from eth.exceptions import Halt, VMError
from eth.vm.message import Message

from primitives.evm.opcodes import Op
from shard.contracts import ACCOUNTS, MOVER, REPLAY
from shard.engine.native.host.execution import FRAME, SUBJECT, Execution
from shard.engine.native.host.reads import GAS
from shard.engine.native.host.results import ERRORS
from shard.engine.native.host.slots import write_early
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.steps import Step
from shard.engine.reference.computation import InboundComputation, ShardComputation

_MESSAGE = Frame.layout("sender", "address", "value", "data", "data_size", "gas", "is_static")
_ENDINGS = {error: step for step, error in ERRORS.items()}


def run_privileged(execution: Execution) -> int:
    """Run the opcode, which always ends its frame. Return that ending."""
    at = execution.cells[FRAME]
    opcode = execution.cells[SUBJECT]
    sender, address, value, start, size, gas, is_static = _MESSAGE.unpack_from(execution.memory, at)
    is_allowed = address == REPLAY if opcode == Op.REPLAY else (sender, address) == (MOVER, ACCOUNTS)
    if not is_allowed:
        return Step.INVALID_INSTRUCTION
    data = execution.memory[start : start + size]
    execution.begin_change()
    # Each opcode uses the storage of one account: Replay's own, or that of its first argument.
    write_early(execution, REPLAY if opcode == Op.REPLAY else data[16:36] if size >= 36 else ZERO_ADDRESS)
    message = Message(gas=gas, to=address, sender=sender, value=int.from_bytes(value), data=data, code=b"", is_static=bool(is_static))
    frame_class = InboundComputation if execution.inputs.is_mandatory else ShardComputation
    frame = frame_class(execution.state, message, execution.inputs.context)
    ending: int = Step.RETURN
    try:
        frame.opcodes[opcode](frame)
    except Halt:
        pass
    except VMError as error:
        ending = _ENDINGS[type(error)]
    execution.cells[at // 8 + GAS] = frame.get_gas_remaining()
    execution.set_output(frame.output)
    return ending
