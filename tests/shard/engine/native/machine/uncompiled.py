"""Runs the interpreter's source as Python, with checks that compiled code lacks. It is about a thousand times slower."""

import ast
import contextlib
import importlib
import inspect
import pkgutil
from collections.abc import Iterator

import pytest

from shard.engine.native import machine
from shard.engine.native.host import pool
from shard.engine.native.host.arena import Arena
from shard.engine.native.subset.memory import ARENA


def _fitting(value):
    assert not isinstance(value, int) or -(2**63) <= value < 2**63, f"the int {value} does not fit in 64 bits"
    return value


class _Checks(ast.NodeTransformer):
    """Makes a function check the result of each operator, and report each statement that it reaches."""

    def __init__(self, module: str, places: set[str]) -> None:
        self.module, self.places = module, places

    def visit(self, node: ast.AST):
        self.generic_visit(node)
        if isinstance(node, ast.BinOp | ast.UnaryOp):
            return ast.copy_location(ast.Call(ast.Name("_fitting", ast.Load()), [node], []), node)
        is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
        if not isinstance(node, ast.stmt) or isinstance(node, ast.FunctionDef) or is_docstring:
            return node
        place = f"{self.module}:{node.lineno}"
        self.places.add(place)
        after = ast.parse(f"_fitting({ast.unparse(node.target)})").body if isinstance(node, ast.AugAssign) else []
        return [*ast.parse(f"_reach({place!r})").body, node, *after]


@contextlib.contextmanager
def uncompiled() -> Iterator[set[str]]:
    """Let the fast engine run the interpreter uncompiled, and fail if an `int` overflows. Yield the statements that have not run yet."""
    unreached: set[str] = set()
    with pytest.MonkeyPatch.context() as patch:
        names = [machine.__name__, *(each.name for each in pkgutil.iter_modules(machine.__path__, f"{machine.__name__}."))]
        for module in map(importlib.import_module, names):
            patch.setitem(vars(module), "_fitting", _fitting)
            patch.setitem(vars(module), "_reach", unreached.discard)
            for node in ast.parse(inspect.getsource(module)).body:
                if isinstance(node, ast.FunctionDef):
                    checked = ast.Module([_Checks(module.__name__.rpartition(".")[2], unreached).visit(node)], [])
                    defined: dict = {}
                    exec(compile(ast.fix_missing_locations(checked), module.__file__, "exec"), vars(module), defined)
                    patch.setattr(getattr(module, node.name), "__code__", defined[node.name].__code__)
        patch.setattr(pool, "IDLE_ARENAS", type(pool.IDLE_ARENAS)())
        patch.setattr(pool, "Arena", _python_arena)
        yield unreached


def _python_arena(_) -> Arena:
    def resume(_address: int, step: int) -> int:
        token = ARENA.set(arena.memory)
        try:
            return machine.resume(step)
        finally:
            ARENA.reset(token)

    arena = Arena(resume)
    return arena
