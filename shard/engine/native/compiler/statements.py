"""Translates the statements of a function. Unreachable ones are skipped, such as those behind a constant condition."""

import ast
from types import NoneType
from typing import NamedTuple

from shard.engine.native.compiler import arithmetic
from shard.engine.native.compiler.builder import Block, Builder
from shard.engine.native.compiler.calls import FindCallee
from shard.engine.native.compiler.errors import SubsetError, located
from shard.engine.native.compiler.expressions import Expressions
from shard.engine.native.compiler.scope import Scope
from shard.engine.native.compiler.source import Source, unsupported
from shard.engine.native.compiler.values import Computed, Constant, Value, as_kind, constant


class _Loop(NamedTuple):
    """The targets of `continue` and `break`."""

    next_pass: Block
    after: Block


class Statements:
    """The translator for the body of one function."""

    def __init__(self, source: Source, find_callee: FindCallee) -> None:
        self._source = source
        self._builder = Builder()
        self._scope = Scope(source, self._builder)
        self._expressions = Expressions(source.file, self._builder, self._scope, find_callee)
        self._loops: list[_Loop] = []

    def translate(self, parameters: list[Computed]) -> str:
        """Return the IR of the body."""
        for name, parameter in zip(self._source.parameters, parameters, strict=True):
            self._scope.assign(name, parameter)
        self._statements(self._source.body)
        if self._builder.block.is_reachable:
            if self._source.result is not NoneType:
                raise SubsetError("the function may end without a result: end every path with `return`")
            self._return(Constant(None))
        return self._builder.text()

    def _statements(self, nodes: list[ast.stmt]) -> None:
        for node in nodes:
            if self._builder.block.is_reachable:
                with located(self._source.file, node.lineno):
                    self._statement(node)

    def _statement(self, node: ast.stmt) -> None:
        match node:
            case ast.Pass():
                pass
            case ast.Expr(value):
                self._expressions.value(value)
            case ast.Assign([target], value):
                self._assignment(target, value)
            case ast.AnnAssign(ast.Name(name) as target, annotation, value):
                self._scope.declare(name, as_kind(self._source.resolve(annotation)))
                if value is not None:
                    self._assignment(target, value)
            case ast.AugAssign():
                self._augmented_assignment(node)
            case ast.Return(value):
                self._return(Constant(None) if value is None else self._expressions.value(value))
            case ast.If():
                self._if(node)
            case ast.Match():
                self._match(node)
            case ast.While(test, body, []):
                self._while(test, body)
            case ast.For(ast.Name(name), items, body, []):
                self._for(name, items, body)
            case ast.Break():
                self._builder.jump(self._loops[-1].after)
            case ast.Continue():
                self._builder.jump(self._loops[-1].next_pass)
            case _:
                raise unsupported(node)

    def _assignment(self, target: ast.expr, source: ast.expr) -> None:
        if isinstance(target, ast.Tuple):
            if not isinstance(source, ast.Tuple) or len(source.elts) != len(target.elts):
                raise SubsetError("this cannot be unpacked: write one value for each target, as in `a, b = b, a`")
            names = [element.id for element in target.elts if isinstance(element, ast.Name)]
            if len(set(names)) < len(names):  # CPython 3.11.2 keeps the first value, against the rules of the language.
                raise SubsetError("this assigns a variable twice: remove one of the two targets")
            values = [self._expressions.value(element) for element in source.elts]
            for element, value in zip(target.elts, values, strict=True):
                self._store(element, value)
        elif isinstance(target, ast.Name) and (elements := self._expressions.list_elements(source)) is not None:
            self._scope.assign_list(target.id, elements)
        else:
            self._store(target, self._expressions.value(source))

    def _store(self, target: ast.expr, value: Value) -> None:
        if isinstance(target, ast.Name):
            self._scope.assign(target.id, value)
        else:
            self._expressions.place(target).store(value)

    def _augmented_assignment(self, node: ast.AugAssign) -> None:
        def updated(old: Value) -> Value:
            return arithmetic.binary(self._builder, node.op, old, self._expressions.value(node.value))

        if isinstance(node.target, ast.Name):
            self._scope.assign(node.target.id, updated(self._scope.read(node.target.id)))
        else:
            place = self._expressions.place(node.target)
            place.store(updated(place.load()))

    def _return(self, value: Value) -> None:
        if self._source.result is NoneType and value.kind is NoneType:
            self._builder.terminate("ret void")
        else:
            self._builder.terminate(f"ret {self._builder.expect(self._source.result, value)}")

    def _fill(self, block: Block, body: list[ast.stmt], successor: Block) -> None:
        """Translate statements that start in `block` and continue with `successor`."""
        self._builder.block = block
        self._statements(body)
        self._builder.jump(successor)

    def _if(self, node: ast.If) -> None:
        if_true, if_false, after = (self._builder.new_block() for _ in range(3))
        self._builder.branch(self._expressions.condition(node.test), if_true, if_false)
        self._fill(if_true, node.body, after)
        self._fill(if_false, node.orelse, after)
        self._builder.block = after

    def _while(self, test: ast.expr, body: list[ast.stmt]) -> None:
        head, start, after = (self._builder.new_block() for _ in range(3))
        self._builder.jump(head)
        self._builder.block = head
        self._builder.branch(self._expressions.condition(test), start, after)
        self._loop_body(start, body, _Loop(head, after))
        self._builder.block = after

    def _for(self, name: str, items: ast.expr, body: list[ast.stmt]) -> None:
        self._scope.require_unused(name)
        after = self._builder.new_block()
        for item in self._expressions.loop_items(items):
            next_pass = self._builder.new_block()
            with self._scope.counting(name, item):
                self._loop_body(self._builder.block, body, _Loop(next_pass, after))
            self._builder.block = next_pass
        self._builder.jump(after)
        self._builder.block = after

    def _loop_body(self, start: Block, body: list[ast.stmt], loop: _Loop) -> None:
        self._loops.append(loop)
        self._fill(start, body, loop.next_pass)
        self._loops.pop()

    def _match(self, node: ast.Match) -> None:
        subject = self._builder.expect(int, self._expressions.value(node.subject))
        after = self._builder.new_block()
        blocks = [self._builder.new_block() for _ in node.cases]
        targets: dict[Computed, Block] = {}
        default = after
        for case, block in zip(node.cases, blocks, strict=True):
            with located(self._source.file, case.pattern.lineno):
                if case.guard is not None:
                    raise SubsetError("a case cannot have a guard: use `if` inside the case")
                if isinstance(case.pattern, ast.MatchAs):
                    default = block
                else:
                    self._add_targets(targets, case.pattern, block)
        table = " ".join(f"{number}, {block}" for number, block in targets.items())
        self._builder.terminate(f"switch {subject}, {default} [{table}]", default, *targets.values())
        for case, block in zip(node.cases, blocks, strict=True):
            self._fill(block, case.body, after)
        self._builder.block = after

    def _add_targets(self, targets: dict[Computed, Block], pattern: ast.pattern, block: Block) -> None:
        if isinstance(pattern, ast.MatchOr):
            for alternative in pattern.patterns:
                self._add_targets(targets, alternative, block)
            return
        if not isinstance(pattern, ast.MatchValue):
            raise unsupported(pattern)
        value = Constant(constant(self._expressions.value(pattern.value), "the pattern"))
        number = self._builder.expect(int, value)
        if number in targets:
            raise SubsetError(f"{ast.unparse(pattern)} is already matched: remove one of the two patterns")
        targets[number] = block
