"""Finds where a script defines a name, for mistakes that are detected while none of its code is running."""

from __future__ import annotations

import ast
from contextlib import suppress
from pathlib import Path
from types import ModuleType


def place_of(module: ModuleType, name: str) -> str:
    """Return the file and line of the last top-level definition of `name`, such as "tips.py, line 7". Without one, return the file."""
    path = Path(str(module.__file__))
    shown = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
    with suppress(OSError, SyntaxError):
        for statement in reversed(ast.parse(path.read_bytes()).body):
            if _defines(statement, name):
                return f"{shown}, line {statement.lineno}"
    return str(shown)


def _defines(statement: ast.stmt, name: str) -> bool:
    if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
        return statement.name == name
    targets = getattr(statement, "targets", [getattr(statement, "target", None)])
    return any(isinstance(target, ast.Name) and target.id == name for target in targets)
