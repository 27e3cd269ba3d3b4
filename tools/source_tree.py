"""Parses the project's Python modules for the checks in `tools.check_source`."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

PRODUCT_PACKAGES = ("primitives", "consensus", "shard", "p2p", "node", "shardnet")
PACKAGES = (*PRODUCT_PACKAGES, "benchmarks", "tools")


@dataclass(frozen=True)
class Module:
    """One source file, with its path relative to the repository's root."""

    path: Path
    text: str

    @property
    def name(self) -> str:
        return ".".join(self.path.with_suffix("").parts).removesuffix(".__init__")

    @cached_property
    def nodes(self) -> list[ast.AST]:
        return list(ast.walk(ast.parse(self.text)))

    @cached_property
    def defined_names(self) -> set[str]:
        """The names that the module defines, assigns or imports, at any depth."""
        names = {dotted.rpartition(".")[2] for _, dotted in self.imports()}
        for node in self.nodes:
            match node:
                case ast.ClassDef(name=name) | ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name):
                    names.add(name)
                case ast.Name(id=name, ctx=ast.Store()) | ast.Attribute(attr=name, ctx=ast.Store()):
                    names.add(name)
        return names

    @cached_property
    def _origins(self) -> dict[str, str]:
        """The dotted name of each class that the module defines, and of each name that it imports."""
        origins = {}
        for node in self.nodes:
            if isinstance(node, ast.ClassDef):
                origins[node.name] = f"{self.name}.{node.name}"
            elif isinstance(node, ast.ImportFrom):
                origins |= {alias.asname or alias.name: f"{node.module}.{alias.name}" for alias in node.names}
            elif isinstance(node, ast.Import):
                origins |= {alias.asname: alias.name for alias in node.names if alias.asname}
        return origins

    def resolve(self, name: str) -> str | None:
        """Return the full dotted name of a name such as `fx.Persist`, or None if it is neither imported nor a class of this module."""
        first, dot, rest = name.partition(".")
        return self._origins[first] + dot + rest if first in self._origins else None

    def is_within(self, *packages: str) -> bool:
        return any(f"{self.name}.".startswith(f"{package}.") for package in packages)

    def docstrings(self) -> Iterator[tuple[int, str]]:
        """Yield the line and text of every docstring, including those of constants and fields."""
        for node in self.nodes:
            if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str):
                yield node.lineno, node.value.value

    def imports(self) -> Iterator[tuple[int, str]]:
        """Yield the line and dotted name of everything imported, also inside functions and under `TYPE_CHECKING`."""
        for node in self.nodes:
            if isinstance(node, ast.Import):
                yield from ((node.lineno, alias.name) for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                yield from ((node.lineno, f"{node.module}.{alias.name}") for alias in node.names)


class SourceTree:
    """All modules of `PACKAGES` below a root folder, by dotted name."""

    def __init__(self, root: Path) -> None:
        self.root = root
        paths = (path for package in PACKAGES for path in sorted((root / package).rglob("*.py")))
        self.modules = {module.name: module for module in (Module(path.relative_to(root), path.read_text()) for path in paths)}

    def __iter__(self) -> Iterator[Module]:
        return iter(self.modules.values())

    def module_of(self, dotted: str) -> Module | None:
        """Return the innermost module that a dotted name refers to or lies in, or None if it is not one of ours."""
        while dotted and dotted not in self.modules:
            dotted = dotted.rpartition(".")[0]
        return self.modules.get(dotted)
