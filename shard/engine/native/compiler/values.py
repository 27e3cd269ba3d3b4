"""The values of expressions, and their kinds.

A kind is the class that a value has in Python: `int`, `bool`, an unsigned type, a record class or `NoneType`. An `IntEnum` counts as `int`.
"""

from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum
from types import NoneType
from typing import Any, TypeAlias

from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.subset import Limb, Record, Wide, Word
from shard.engine.native.subset.numbers import Unsigned

UNSIGNED = (Limb, Word, Wide)
INTEGERS = (int, bool)


@dataclass(frozen=True)
class Constant:
    """A Python object that is known at compile time. It may also be a module, a class, a function, a view or a tuple."""

    value: Any

    @property
    def kind(self) -> type:
        return as_kind(type(self.value))


@dataclass(frozen=True)
class Computed:
    """A value at run time. It is formatted as an operand with its type, such as `i64 %v7`."""

    kind: type
    operand: str
    is_shift_count: bool = False
    """Whether the value is known to be an `int` from 0 to 63."""

    def __str__(self) -> str:
        return f"{ir_type(self.kind)} {self.operand}"


Value: TypeAlias = Constant | Computed


def as_kind(python_class: object) -> type:
    """Return the kind that stands for a class, or for the value of an annotation."""
    if python_class is None:
        return NoneType
    if isinstance(python_class, type):
        if issubclass(python_class, IntEnum):
            return int
        if issubclass(python_class, Record) and python_class.__init__ is not Record.__init__:
            raise SubsetError(f"the record {python_class.__name__} has its own __init__: move that code to a function")
        if python_class in (*INTEGERS, *UNSIGNED, NoneType) or (issubclass(python_class, Record) and python_class is not Record):
            return python_class
    name = getattr(python_class, "__name__", python_class)
    raise SubsetError(f"{name} is not a type of the subset: use int, bool, Limb, Word, Wide, a record or an IntEnum")


def bits(kind: type) -> int:
    """Return the width of a kind. A record is held as its address."""
    if kind is NoneType:
        raise SubsetError("None cannot be used as a value: use a number or a record")
    return kind.BITS if issubclass(kind, Unsigned) else 1 if kind is bool else 64


def ir_type(kind: type) -> str:
    """Return LLVM's name for a kind."""
    return f"i{bits(kind)}"


def ir_result_type(kind: type) -> str:
    """Return LLVM's name for the kind of a function's result."""
    return "void" if kind is NoneType else ir_type(kind)


def common_kind(first: Value, second: Value) -> type:
    """Return the kind that can hold either of two values."""
    if first.kind is second.kind:
        return first.kind
    if first.kind in INTEGERS and second.kind in INTEGERS:
        return int
    raise SubsetError(f"the types {first.kind.__name__} and {second.kind.__name__} differ: convert one of the values")


def as_computed(value: Value) -> Computed:
    """Return a value as an operand of instructions."""
    if isinstance(value, Computed):
        return value
    if value.kind in UNSIGNED:
        return Computed(value.kind, str(value.value.exact()))
    number = value.value.at if isinstance(value.value, Record) else value.value
    if not isinstance(number, int):
        raise SubsetError(f"{number} cannot be used as a value: use a number or a record")
    if not -(2**63) <= number < 2**63:
        raise SubsetError(f"{number:#x} does not fit in an int of 64 signed bits: use Limb or Word")
    return Computed(value.kind, str(int(number)))


def constant(value: Value, role: str) -> Any:
    """Return the object behind a value that must be constant. `role` names the value in the error."""
    if isinstance(value, Computed):
        raise SubsetError(f"{role} is not known at compile time: use a constant")
    return value.value


def fold(function: Callable[..., object], *arguments: object) -> Constant:
    """Call a pure function at compile time, and return its result."""
    try:
        return Constant(function(*arguments))
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        raise SubsetError(f"this raises {type(error).__name__} ({error}): correct the expression") from error
