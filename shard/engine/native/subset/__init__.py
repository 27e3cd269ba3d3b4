"""Declarations of the Python subset that `shard.engine.native.compiler` translates to machine code.

They are ordinary Python. So mypy checks code that uses them, and tests can run that code without compiling it. Compiled code computes
the same results, provided that each `int` fits in 64 signed bits. The compiler rejects whatever these rules do not allow:

- Functions stand at the top level of a module, are fully annotated, and do not recurse. The types are `int`, `bool`, `Limb`, `Word`,
  `Wide`, records and `IntEnum` classes, which count as `int`. Only a `bool` converts implicitly, to `int`.
- A variable keeps the type of its first assignment, and must be assigned on every path before it is read.
- The statements are assignments, `if`, `while`, `for`, `break`, `continue`, `return` and `match`. Loops have no `else`. A `match` takes
  an `int`, and its patterns are values, alternatives or `_`.
- Names of the module, and expressions of them, are constants. They are computed once, at compile time.
- `for` runs through a constant range or tuple. It is unrolled, and its counter is a constant.
- A local list is created by a display, a comprehension or `[value] * n`. It is only used through constant indices.
- An `int` is divided only by a positive constant. It is shifted by a constant from 0 to 63, or by `count & 63`.
- If one operand is unsigned, it is the left one. The right one has the same type, or is an `int`.
- `in` searches a constant tuple. Outside conditions, `and` and `or` take bools. Records are compared through their `.at`.
- The built-in functions are `int`, `bool`, and `min` and `max` of two values. `len` and `range` take constants.
"""

from shard.engine.native.subset.inlining import inline, never_inline
from shard.engine.native.subset.memory import ARENA_BYTES, BIG_WORDS, BYTES, INTS, LIMBS, WORDS, clear, copy
from shard.engine.native.subset.numbers import Limb, Wide, Word
from shard.engine.native.subset.records import Address, BigWord, Record

__all__ = [
    "ARENA_BYTES",
    "BIG_WORDS",
    "BYTES",
    "INTS",
    "LIMBS",
    "WORDS",
    "Address",
    "BigWord",
    "Limb",
    "Record",
    "Wide",
    "Word",
    "clear",
    "copy",
    "inline",
    "never_inline",
]
