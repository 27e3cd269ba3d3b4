"""Translation of short conditional computations, such as `if (x > 1) y = y * 3;`, to Python `if` statements.

Translated code normally covers only one side of each conditional jump. Arithmetic libraries have dozens of such jumps in a row, so almost
every input takes a different path. With both sides translated, one Python function can handle all of those paths.
"""

from __future__ import annotations

from eth.vm import opcode_values as op

from shard.engine.fast.instructions import EXPRESSIONS
from shard.engine.fast.translator.known_frame import KnownFrame

BRANCH_BYTES_MAX = 64
"""Maximum length of a conditionally skipped piece of EVM code that is translated to a Python `if` statement."""
_STACK_EFFECTS = {
    **{opcode: (expression.pops, 1) for opcode, expression in EXPRESSIONS.items()},
    **dict.fromkeys(range(op.PUSH0, op.PUSH32 + 1), (0, 1)),
    **{op.DUP1 + i: (i + 1, i + 2) for i in range(16)},
    **{op.SWAP1 + i: (i + 2, i + 2) for i in range(16)},
    op.POP: (1, 0),
}
"""Number of words popped and pushed by each opcode that affects only the stack."""


def branch_depth(padded: bytes, start: int, end: int) -> int | None:
    """Return how many stack items the code from `start` to `end` uses, or None if it is too complex to become a Python `if` block.

    Code is too complex if it is long, affects more than the stack, or changes the stack's height. `padded` is the whole bytecode.
    """
    if not 0 < end - start <= BRANCH_BYTES_MAX:
        return None
    pc = start
    height = 0
    depth = 0
    while pc < end:
        opcode = padded[pc]
        if opcode not in _STACK_EFFECTS:
            return None
        pops, pushes = _STACK_EFFECTS[opcode]
        depth = max(depth, pops - height)
        height = height + pushes - pops
        pc += 1 + (opcode - op.PUSH0 if op.PUSH0 <= opcode <= op.PUSH32 else 0)
    return None if height else depth


def translate_branch(frame: KnownFrame, condition: str, start: int, end: int, depth: int) -> None:
    """Translate the EVM code from `start` to `end` into a Python `if` block. `depth` is how many stack items the code uses."""
    stack = frame.stack
    arithmetic = frame.arithmetic
    before = stack.top(depth)
    checkpoint = frame.emitter.begin_branch()
    pc: int | None = start
    while pc is not None and pc < end:
        pc = frame.translate(pc)
    after = [stack.pop() for _ in range(depth)][::-1]
    results = []
    for old, new in zip(before, after, strict=True):
        if old == new:
            stack.push(old)
            continue
        name = frame.emitter.name()
        arithmetic.set_bound(name, max(arithmetic.bound(old), arithmetic.bound(new)))
        results.append((name, new, old))
        stack.push(name)
    frame.emitter.end_branch(checkpoint, condition, results)
