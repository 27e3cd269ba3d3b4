"""Reads a function's source and signature, and rejects syntax that the subset does not have."""

import ast
import inspect
import textwrap
from collections.abc import Iterator
from types import FunctionType
from typing import Any

from shard.engine.native.compiler.errors import SubsetError, located
from shard.engine.native.compiler.values import as_kind
from shard.engine.native.subset import inline, never_inline

_STATEMENTS = (ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Expr, ast.Pass, ast.Return)
_CONTROL_FLOW = (ast.If, ast.While, ast.For, ast.Break, ast.Continue, ast.Match, ast.MatchValue, ast.MatchOr, ast.MatchAs)
_OPERATIONS = (ast.BinOp, ast.UnaryOp, ast.BoolOp, ast.Compare, ast.IfExp, ast.Call)
_OPERANDS = (ast.Constant, ast.Name, ast.Attribute, ast.Subscript, ast.Tuple, ast.List, ast.ListComp)
_SYNTAX = _STATEMENTS + _CONTROL_FLOW + _OPERATIONS + _OPERANDS


class Source:
    """A function of the subset, with its syntax tree and the kinds of its parameters and result."""

    def __init__(self, function: FunctionType) -> None:
        self.function = function
        self.file = function.__code__.co_filename
        self.line = function.__code__.co_firstlineno
        with located(self.file, self.line):
            definition = self._parse()
            self.body = definition.body
            self._check_syntax()
            arguments = definition.args
            if arguments.vararg or arguments.kwarg:
                raise SubsetError("* and ** parameters are not supported: name each parameter")
            parameters = (*arguments.posonlyargs, *arguments.args, *arguments.kwonlyargs)
            self.parameters = {parameter.arg: as_kind(self.resolve(parameter.annotation)) for parameter in parameters}
            self.result = as_kind(self.resolve(definition.returns))
            self.decorators = [self.resolve(decorator) for decorator in definition.decorator_list]
            if self.decorators not in ([], [inline], [never_inline]):
                raise SubsetError("these decorators are not supported: use either @inline or @never_inline")
        self.local_names = {*self.parameters, *(name for statement in self.body for name in _assigned_names(statement))}
        """Names that Python takes for local, even if only unreachable code assigns them."""

    def resolve(self, node: ast.expr | None) -> Any:
        """Return the value of an annotation or a decorator in the function's module."""
        if node is None:
            raise SubsetError("an annotation is missing: annotate each parameter and the result")
        try:
            return eval(ast.unparse(node), self.function.__globals__)
        except (NameError, AttributeError, TypeError) as error:
            raise SubsetError(f"`{ast.unparse(node)}` has no value at run time: define or import it in the module") from error

    def _parse(self) -> ast.FunctionDef:
        code = self.function.__code__
        if code.co_name != code.co_qualname or not code.co_name.isidentifier() or inspect.iscoroutinefunction(self.function):
            raise SubsetError(f"{code.co_qualname} is not a plain function: define it with `def` at the top level of a module")
        try:
            tree = ast.parse(textwrap.dedent(inspect.getsource(code)))
        except OSError as error:
            raise SubsetError(f"the source of {code.co_name} was not found: install the package with its .py files") from error
        definition = ast.increment_lineno(tree, self.line - 1).body[0]
        if not isinstance(definition, ast.FunctionDef) or definition.name != code.co_name:
            raise SubsetError(f"the source of {code.co_name} has changed since it was imported: restart the program")
        return definition

    def _check_syntax(self) -> None:
        """Check unreachable code too, because a `yield`, `global` or `import` there changes the meaning of the rest."""
        for statement in self.body:
            for node in ast.walk(statement):
                if isinstance(node, ast.stmt | ast.expr | ast.pattern) and not isinstance(node, _SYNTAX):
                    with located(self.file, node.lineno):
                        raise unsupported(node)
                if isinstance(node, ast.MatchAs) and node.name:
                    with located(self.file, node.lineno):
                        raise SubsetError(f"this pattern assigns to {node.name}: use a literal, a dotted name or `_`")


def unsupported(node: ast.AST) -> SubsetError:
    """Return the error for a construct that has no more specific one."""
    first_line = ast.unparse(node).splitlines()[0]
    return SubsetError(f"`{first_line}` is not supported here: rewrite it by the rules in shard.engine.native.subset")


def _assigned_names(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
        yield node.id
    elif not isinstance(node, ast.ListComp):
        for child in ast.iter_child_nodes(node):
            yield from _assigned_names(child)
