"""Compiles functions that are written in a subset of Python to machine code. The entry point is `compile_object`.

Compiled code computes what CPython computes from the same source, as long as each `int` fits in 64 signed bits. Otherwise the `int` wraps
around. All other code is rejected with a `SubsetError`. `shard.engine.native.subset` states the rules.

`program` follows the calls from the entry function, and `source` reads each function. `statements` and `expressions` translate it to
LLVM's intermediate representation (IR), which `targets` has LLVM optimize and compile.

The IR has no undefined behaviour: no instruction has a flag such as `nsw`, shift counts are in range, divisors are not zero, and variables
are assigned before use. Only `arena` computes addresses. There is no recursion, so the native stack is bounded.
"""

from types import FunctionType

from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.compiler.program import translate
from shard.engine.native.compiler.targets import emit_object

__all__ = ["SubsetError", "compile_object"]


def compile_object(entry: FunctionType, triple: str | None = None) -> bytes:
    """Return object code for `entry` and all that it calls, for a generic processor of the target `triple` or of this machine.

    The object exports one symbol with the name of `entry`. Its C signature is `int64_t NAME(void *arena, int64_t arguments...)`.
    The object imports at most `memmove`, `memcpy`, `memset` and `bzero`.
    """
    return emit_object(translate(entry), triple)
