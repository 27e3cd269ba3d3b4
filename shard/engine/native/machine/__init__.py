"""The EVM interpreter, written in the subset of Python that `shard.engine.native.subset` declares.

It runs a message with all its inner calls, on one arena. It never calls Python. When it needs the host, `resume` returns a request, and the
host calls `resume` again with the next step.
"""

from __future__ import annotations

from shard.engine.native.machine.blake2 import run_rounds
from shard.engine.native.machine.creations import finish, run_init_code
from shard.engine.native.machine.frames import leave, refuse
from shard.engine.native.machine.instructions import run_instruction
from shard.engine.native.machine.layout import REGISTERS
from shard.engine.native.machine.loop import interpret
from shard.engine.native.machine.start import start
from shard.engine.native.machine.steps import Step


def resume(step: int) -> int:
    """Run steps, beginning with `step`, until one is for the host. Return that one."""
    # As a case of the loop below, this would slow every inner call by 3 %.
    if step == Step.BLAKE2_ROUNDS:
        return run_rounds()
    if step == Step.REPEAT:
        step = REGISTERS.asking_step
    while step < Step.FINISHED:
        REGISTERS.asking_step = step
        frame = REGISTERS.frame
        match step:
            case Step.INTERPRET:
                step = interpret(frame)
            case Step.INSTRUCTION:
                step = run_instruction(frame)
            case Step.START:
                step = start()
            case Step.RETURN:
                step = finish(frame)
            case Step.CREATION_REFUSED:
                step = refuse(frame)
            case Step.CREATION_COLLIDED | Step.CREATION_BEGUN:
                step = run_init_code(frame, step == Step.CREATION_COLLIDED)
            case _:
                step = leave(frame, step)
    return step
