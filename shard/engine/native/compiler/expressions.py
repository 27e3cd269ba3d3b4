"""Translates expressions, in Python's order of evaluation. An expression of constants is computed at compile time."""

import ast
import operator
from collections.abc import Callable, Sequence
from typing import Any

from shard.engine.native.compiler import arena, arithmetic, calls
from shard.engine.native.compiler.builder import Builder
from shard.engine.native.compiler.errors import SubsetError, located
from shard.engine.native.compiler.scope import Scope, Slot
from shard.engine.native.compiler.source import unsupported
from shard.engine.native.compiler.values import Computed, Constant, Value, constant, fold
from shard.engine.native.subset import Record
from shard.engine.native.subset.memory import View

MAX_UNROLLED_ITEMS = 1024
"""Limit on the passes of one `for`, and on the length of a local list. Each item becomes code of its own."""

Place = Slot | arena.Cell


class Expressions:
    """The translator for the expressions of one function."""

    def __init__(self, file: str, builder: Builder, scope: Scope, find_callee: calls.FindCallee) -> None:
        self._file = file
        self._builder = builder
        self._scope = scope
        self._find_callee = find_callee

    def value(self, node: ast.expr) -> Value:
        """Return the value of an expression."""
        with located(self._file, node.lineno):
            return self._value(node)

    def condition(self, node: ast.expr) -> Value:
        """Return the truth of an expression as a `bool`."""
        if isinstance(node, ast.BoolOp):
            return self._short_circuit(node.op, node.values, self.condition)
        with located(self._file, node.lineno):
            return arithmetic.convert(self._builder, bool, self._value(node))

    def place(self, node: ast.expr) -> Place:
        """Return the field, or the element of a view or list, that an assignment writes."""
        place = self._member(node) if isinstance(node, ast.Attribute | ast.Subscript) else None
        if not isinstance(place, Place):
            raise SubsetError(f"`{ast.unparse(node)}` cannot be assigned: assign to a variable, a field, or an element of a view or list")
        return place

    def list_elements(self, node: ast.expr) -> list[Value] | None:
        """Return the elements of an expression that creates a list, or None for any other expression."""
        match node:
            case ast.List(elements):
                return [self.value(element) for element in elements]
            case ast.BinOp(ast.List(elements), ast.Mult(), count):
                values = [self.value(element) for element in elements]
                passes = fold(range, constant(self.value(count), "the length of the list")).value
                return values * len(_unrollable(passes))
            case ast.ListComp(element, [ast.comprehension(ast.Name(name), items, [], 0)]):
                values = []
                for item in self.loop_items(items):
                    with self._scope.counting(name, item):
                        values.append(self.value(element))
                return values
            case _:
                return None

    def loop_items(self, node: ast.expr) -> Sequence[object]:
        """Return the constants that a `for` runs through."""
        return _unrollable(constant(self.value(node), "the sequence of this `for`"))

    def _value(self, node: ast.expr) -> Value:
        builder = self._builder
        match node:
            case ast.Constant(value):
                return Constant(value)
            case ast.Name(name):
                return self._scope.read(name)
            case ast.Tuple(elements):
                return Constant(tuple(constant(self.value(element), "an element of this tuple") for element in elements))
            case ast.Attribute() | ast.Subscript():
                member = self._member(node)
                return member.load() if isinstance(member, Place) else member
            case ast.UnaryOp(ast.Not(), operand):
                return arithmetic.negate(builder, self.condition(operand))
            case ast.UnaryOp(operation, operand):
                return arithmetic.unary(builder, operation, self.value(operand))
            case ast.BinOp(left, operation, right):
                return arithmetic.binary(builder, operation, self.value(left), self.value(right))
            case ast.BoolOp(operation, operands):
                return self._short_circuit(operation, operands, self.value)
            case ast.Compare(left, operations, operands):
                return self._compare(self.value(left), operations, operands)
            case ast.IfExp(test, if_true, if_false):
                return builder.choose(self.condition(test), lambda: self.value(if_true), lambda: self.value(if_false))
            case ast.Call(ast.Attribute(number, "bit_length"), [], []):
                return arithmetic.bit_length(builder, self.value(number))
            case ast.Call():
                return self._call(node)
            case _:
                raise unsupported(node)

    def _member(self, node: ast.Attribute | ast.Subscript) -> Place | Value:
        """Return the place that an attribute or subscript names, or its value if it is read-only."""
        if isinstance(node, ast.Attribute):
            owner = self.value(node.value)
            if isinstance(owner, Constant) and not isinstance(owner.value, Record):
                return fold(getattr, owner.value, node.attr)
            if node.attr == "at" and issubclass(owner.kind, Record):
                return arena.address_of(owner)
            return arena.field(self._builder, owner, node.attr)
        if isinstance(node.value, ast.Name) and (slots := self._scope.list_named(node.value.id)) is not None:
            slot: Slot = self._item(slots, node.slice).value
            return slot
        match self.value(node.value):
            case Constant(View() as view):
                return arena.element(self._builder, view, self.value(node.slice))
            case Constant(tuple() as items):
                return self._item(items, node.slice)
            case Constant() | Computed():
                raise SubsetError(f"`{ast.unparse(node.value)}` cannot be indexed: use a view, a local list or a tuple of constants")

    def _item(self, items: Sequence[object], index: ast.expr) -> Constant:
        return fold(operator.getitem, items, constant(self.value(index), "the index"))

    def _short_circuit(self, operation: ast.boolop, operands: list[ast.expr], translate: Callable[[ast.expr], Value]) -> Value:
        first = translate(operands[0])
        if len(operands) == 1:
            return first
        if isinstance(first, Computed) and first.kind is not bool:
            raise SubsetError("outside a condition, `and` and `or` only take bools: compare the operand with 0")
        truth = arithmetic.convert(self._builder, bool, first)

        def rest() -> Value:
            return self._short_circuit(operation, operands[1:], translate)

        if isinstance(operation, ast.And):
            return self._builder.choose(truth, rest, lambda: first)
        return self._builder.choose(truth, lambda: first, rest)

    def _compare(self, left: Value, operations: list[ast.cmpop], operands: list[ast.expr]) -> Value:
        right = self.value(operands[0])
        result = arithmetic.compare(self._builder, operations[0], left, right)
        if len(operations) == 1:
            return result
        return self._builder.choose(result, lambda: self._compare(right, operations[1:], operands[1:]), lambda: Constant(False))

    def _call(self, node: ast.Call) -> Value:
        function = constant(self.value(node.func), "the called function")
        arguments = [self.value(argument) for argument in node.args]
        keywords = {}
        for keyword in node.keywords:
            if keyword.arg is None:
                raise unsupported(keyword)
            keywords[keyword.arg] = self.value(keyword.value)
        return calls.call(self._builder, self._find_callee, function, arguments, keywords)


def _unrollable(items: Any) -> Sequence[object]:
    if not isinstance(items, range | tuple) or items[MAX_UNROLLED_ITEMS:]:
        raise SubsetError(f"only a range or tuple of at most {MAX_UNROLLED_ITEMS} items can be unrolled: use `while` and the arena")
    return items
