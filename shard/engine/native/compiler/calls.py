"""Calls of conversions, record classes, built-in functions and other functions of the subset."""

import inspect
from collections.abc import Callable
from enum import IntEnum
from types import FunctionType, NoneType
from typing import NamedTuple, TypeAlias

from shard.engine.native import subset
from shard.engine.native.compiler import arena, arithmetic
from shard.engine.native.compiler.builder import Builder
from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.compiler.source import Source
from shard.engine.native.compiler.values import INTEGERS, UNSIGNED, Computed, Constant, Value, as_kind, common_kind, constant, fold, ir_type


class Callee(NamedTuple):
    """A function of the program, with its name in the IR."""

    source: Source
    symbol: str


FindCallee: TypeAlias = Callable[[FunctionType], Callee]


def call(builder: Builder, find_callee: FindCallee, function: object, arguments: list[Value], keywords: dict[str, Value]) -> Value:
    """Return the result of a call whose arguments have been evaluated."""
    if not isinstance(function, FunctionType):
        if keywords:
            raise SubsetError("only functions that are defined with `def` take keywords: pass the arguments by position")
        return _call_builtin(builder, function, arguments)
    if function is subset.copy:
        arena.copy(builder, *_bind(function, arguments, keywords))
    elif function is subset.clear:
        arena.clear(builder, *_bind(function, arguments, keywords))
    else:
        return _call_compiled(builder, find_callee(function), _bind(function, arguments, keywords))
    return Constant(None)


def _bind(function: FunctionType, arguments: list[Value], keywords: dict[str, Value]) -> list[Value]:
    """Return the arguments in the order of the function's parameters."""
    signature = inspect.signature(function)
    try:
        given = signature.bind(*arguments, **keywords).arguments
    except TypeError as error:
        raise SubsetError(f"the arguments do not fit {function.__name__} ({error}): correct the call") from error
    return [given.get(name, Constant(parameter.default)) for name, parameter in signature.parameters.items()]


def _call_compiled(builder: Builder, callee: Callee, arguments: list[Value]) -> Value:
    kinds = callee.source.parameters.values()
    passed = [str(builder.expect(kind, argument)) for kind, argument in zip(kinds, arguments, strict=True)]
    invocation = f"{callee.symbol}({', '.join([arena.ARENA_PARAMETER, *passed])})"
    if callee.source.result is NoneType:
        builder.perform(f"call void {invocation}")
        return Constant(None)
    return builder.compute(callee.source.result, f"call {ir_type(callee.source.result)} {invocation}")


def _call_builtin(builder: Builder, function: object, arguments: list[Value]) -> Value:
    match arguments:
        case [value] if isinstance(function, type) and function in INTEGERS + UNSIGNED:
            return arithmetic.convert(builder, function, value)
        case [address] if isinstance(function, type) and issubclass(function, subset.Record):
            return Computed(as_kind(function), builder.expect(int, address).operand)
        case [first, second] if (function is min or function is max) and Computed in (type(first), type(second)):
            return _extreme(builder, "min" if function is min else "max", first, second)
        case _:
            pass
    name = getattr(function, "__name__", repr(function))
    if callable(function) and (function in (min, max, len, range) or (isinstance(function, type) and issubclass(function, IntEnum))):
        return fold(function, *(constant(argument, f"an argument of {name}") for argument in arguments))
    raise SubsetError(f"this call of {name} is not supported: write a function in the subset instead")


def _extreme(builder: Builder, name: str, first: Value, second: Value) -> Computed:
    kind = common_kind(first, second)
    if kind not in INTEGERS + UNSIGNED:
        raise SubsetError(f"{name} cannot compare records: compare their `.at`")
    return builder.intrinsic(("s" if kind is int else "u") + name, builder.expect(kind, first), builder.expect(kind, second))
