"""Declarations of the Python subset that `shard.engine.native.compiler` translates to machine code.

They are ordinary Python. So mypy checks code that uses them, and tests can run that code without compiling it.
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
