"""Operators and conversions on numbers. `shard.engine.native.subset.numbers` defines their meaning for the unsigned types."""

import ast
import operator
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from shard.engine.native.compiler.builder import Builder
from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.compiler.values import INTEGERS, UNSIGNED, Computed, Constant, Value, as_computed, bits, fold, ir_type
from shard.engine.native.subset import Limb

_FUNCTIONS: dict[type[ast.AST], Callable[..., Any]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.FloorDiv: operator.floordiv, ast.Mod: operator.mod,
    ast.Div: operator.truediv, ast.Pow: operator.pow, ast.MatMult: operator.matmul,
    ast.BitAnd: operator.and_, ast.BitOr: operator.or_, ast.BitXor: operator.xor, ast.LShift: operator.lshift, ast.RShift: operator.rshift,
    ast.USub: operator.neg, ast.UAdd: operator.pos, ast.Invert: operator.invert,
    ast.Eq: operator.eq, ast.NotEq: operator.ne, ast.Lt: operator.lt, ast.LtE: operator.le, ast.Gt: operator.gt, ast.GtE: operator.ge,
}  # fmt: skip
_BITWISE = {ast.BitAnd: "and", ast.BitOr: "or", ast.BitXor: "xor"}
_WRAPPING = {ast.Add: "add", ast.Sub: "sub", ast.Mult: "mul", **_BITWISE}
_SIGNED_PREDICATES = {ast.Eq: "eq", ast.NotEq: "ne", ast.Lt: "slt", ast.LtE: "sle", ast.Gt: "sgt", ast.GtE: "sge"}
_UNSIGNED_PREDICATES = {ast.Eq: "eq", ast.NotEq: "ne", ast.Lt: "ult", ast.LtE: "ule", ast.Gt: "ugt", ast.GtE: "uge"}


def convert(builder: Builder, kind: type, value: Value) -> Value:
    """Return `kind(value)`, where both kinds are numbers."""
    _require_numbers(value)
    if isinstance(value, Constant):
        return fold(kind, value.value)
    if kind is bool:
        return value if value.kind is bool else builder.compute(bool, f"icmp ne {value}, 0")
    if bits(kind) == bits(value.kind):
        result = Computed(kind, value.operand)
    else:
        instruction = "trunc" if bits(kind) < bits(value.kind) else "sext" if value.kind is int else "zext"
        result = builder.compute(kind, f"{instruction} {value} to {ir_type(kind)}")
    if kind is int and value.kind in UNSIGNED:
        return builder.compute(int, f"and {result}, {2**63 - 1}")
    return result


def negate(builder: Builder, condition: Value) -> Value:
    """Return `not condition` for a `bool`."""
    return binary(builder, ast.BitXor(), condition, Constant(True))


def unary(builder: Builder, operation: ast.unaryop, value: Value) -> Value:
    """Return `-value`, `+value` or `~value`."""
    _require_numbers(value)
    if value.kind is bool or isinstance(operation, ast.UAdd):
        raise SubsetError("this unary operator is not supported: use `not` on a bool, and - or ~ on other numbers")
    if isinstance(value, Constant):
        return fold(_FUNCTIONS[type(operation)], value.value)
    if isinstance(operation, ast.Invert):
        return builder.compute(value.kind, f"xor {value}, -1")
    return builder.compute(value.kind, f"sub {ir_type(value.kind)} 0, {value.operand}")


def binary(builder: Builder, operation: ast.operator, left: Value, right: Value) -> Value:
    """Return the result of an arithmetic or bitwise operator."""
    _require_numbers(left, right)
    if isinstance(left, Constant) and isinstance(right, Constant):
        return fold(_FUNCTIONS[type(operation)], left.value, right.value)
    if isinstance(operation, ast.LShift | ast.RShift):
        return _shift(builder, operation, left, right)
    if type(operation) in _BITWISE and left.kind is bool and right.kind is bool:
        return builder.compute(bool, f"{_BITWISE[type(operation)]} {as_computed(left)}, {as_computed(right).operand}")
    first, second = _operands(builder, left, right)
    if type(operation) in _WRAPPING:
        result = builder.compute(first.kind, f"{_WRAPPING[type(operation)]} {first}, {second.operand}")
        is_masked = isinstance(operation, ast.BitAnd) and (_is_shift_count(left) or _is_shift_count(right))
        return replace(result, is_shift_count=is_masked and result.kind is int)
    if isinstance(operation, ast.FloorDiv) and first.kind is Limb:
        return _divide_limbs(builder, first, second)
    if isinstance(operation, ast.FloorDiv | ast.Mod) and first.kind is int:
        return _divide_int(builder, operation, first, right)
    raise SubsetError(f"{first.kind.__name__} does not have the operator {type(operation).__name__}: compute it with other operators")


def compare(builder: Builder, operation: ast.cmpop, left: Value, right: Value) -> Value:
    """Return the result of one comparison."""
    if isinstance(operation, ast.Is | ast.IsNot):
        raise SubsetError("`is` is not supported: use == or !=")
    if isinstance(operation, ast.In | ast.NotIn):
        is_member = _is_member(builder, left, right)
        return is_member if isinstance(operation, ast.In) else negate(builder, is_member)
    _require_numbers(left, right)
    if isinstance(left, Constant) and isinstance(right, Constant):
        return fold(_FUNCTIONS[type(operation)], left.value, right.value)
    first, second = _operands(builder, left, right)
    predicates = _SIGNED_PREDICATES if first.kind is int else _UNSIGNED_PREDICATES
    return builder.compute(bool, f"icmp {predicates[type(operation)]} {first}, {second.operand}")


def bit_length(builder: Builder, value: Value) -> Value:
    """Return `value.bit_length()`."""
    if isinstance(value, Constant):
        return fold(operator.methodcaller("bit_length"), value.value)
    if value.kind not in UNSIGNED:
        raise SubsetError(f"bit_length() of {value.kind.__name__} is not supported: convert the value to Limb")
    leading_zeros = builder.intrinsic("ctlz", value, as_computed(Constant(False)))
    return binary(builder, ast.Sub(), Constant(bits(value.kind)), convert(builder, int, leading_zeros))


def _require_numbers(*values: Value) -> None:
    for value in values:
        if value.kind not in INTEGERS + UNSIGNED:
            raise SubsetError(f"{value.kind.__name__} is not a number: use a number here, such as a record's `.at`")


def _operands(builder: Builder, left: Value, right: Value) -> tuple[Computed, Computed]:
    """Return two numbers converted to the kind of the left one."""
    if right.kind in UNSIGNED and right.kind is not left.kind:
        raise SubsetError(f"{left.kind.__name__} cannot be combined with {right.kind.__name__}: convert one operand to the other's type")
    if left.kind in INTEGERS:
        return builder.expect(int, left), builder.expect(int, right)
    return as_computed(left), as_computed(convert(builder, left.kind, right))


def _is_member(builder: Builder, value: Value, members: Value) -> Value:
    if not isinstance(members, Constant) or not isinstance(members.value, tuple):
        raise SubsetError("`in` cannot search this: use a tuple of constants")
    found: Value = Constant(False)
    for member in members.value:
        found = binary(builder, ast.BitOr(), found, compare(builder, ast.Eq(), value, Constant(member)))
    return found


def _is_shift_count(value: Value) -> bool:
    return value.is_shift_count if isinstance(value, Computed) else value.kind in INTEGERS and 0 <= value.value <= 63


def _shift(builder: Builder, operation: ast.LShift | ast.RShift, value: Value, count: Value) -> Computed:
    if count.kind not in INTEGERS:
        raise SubsetError(f"a shift count cannot be a {count.kind.__name__}: convert it with int()")
    if value.kind in UNSIGNED:
        count = binary(builder, ast.BitAnd(), count, Constant(bits(value.kind) - 1))
    elif not _is_shift_count(count):
        raise SubsetError("this shift count may be outside 0 to 63: use a constant in that range, or write `count & 63`")
    first, second = _operands(builder, value, count)
    instruction = "shl" if isinstance(operation, ast.LShift) else "ashr" if first.kind is int else "lshr"
    return builder.compute(first.kind, f"{instruction} {first}, {second.operand}")


def _divide_limbs(builder: Builder, dividend: Computed, divisor: Computed) -> Computed:
    is_zero = builder.compute(bool, f"icmp eq {divisor}, 0")
    safe_divisor = builder.compute(Limb, f"select {is_zero}, i64 1, {divisor}")
    quotient = builder.compute(Limb, f"udiv {dividend}, {safe_divisor.operand}")
    return builder.compute(Limb, f"select {is_zero}, i64 0, {quotient}")


def _divide_int(builder: Builder, operation: ast.FloorDiv | ast.Mod, dividend: Computed, divisor: Value) -> Value:
    """Return the quotient or the remainder of a division that rounds down. LLVM's signed division would round towards zero."""
    if not isinstance(divisor, Constant) or divisor.value <= 0:
        raise SubsetError("an int can only be divided by a positive constant: divide Limbs instead")
    quotient: Value
    if divisor.value.bit_count() == 1:
        quotient = builder.compute(int, f"ashr {dividend}, {divisor.value.bit_length() - 1}")
    else:
        # For a negative x, x // d == ~(~x // d), and ~x is not negative.
        sign = builder.compute(int, f"ashr {dividend}, 63")
        magnitude = binary(builder, ast.BitXor(), dividend, sign)
        quotient = binary(builder, ast.BitXor(), builder.compute(int, f"udiv {magnitude}, {int(divisor.value)}"), sign)
    if isinstance(operation, ast.FloorDiv):
        return quotient
    return binary(builder, ast.Sub(), dividend, binary(builder, ast.Mult(), quotient, divisor))
