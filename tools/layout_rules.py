"""Rules for the layout of source lines, which `tools.check_source` enforces."""

from __future__ import annotations

import ast
import io
import re
import tokenize
from collections.abc import Iterator

from tools.source_tree import Module, SourceTree

_DIRECTIVE = re.compile(r"#\s*(fmt:\s*(skip|off)|yapf:\s*disable)\b")


def is_table(statement: ast.AST) -> bool:
    """Return whether a statement assigns a collection of plain values to a constant."""
    match statement:
        case ast.Assign(targets=[ast.Name(id=name)], value=value) | ast.AnnAssign(target=ast.Name(id=name), value=value) if name.isupper():
            if isinstance(value, ast.Call) and ast.unparse(value.func) == "frozenset" and value.args:
                value = value.args[0]
            is_collection = isinstance(value, ast.Tuple | ast.List | ast.Set | ast.Dict)
            code = (ast.Call, ast.Lambda, ast.IfExp, ast.comprehension)
            return value is not None and is_collection and not any(isinstance(node, code) for node in ast.walk(value))
    return False


def _comments(module: Module) -> Iterator[tokenize.TokenInfo]:
    return (token for token in tokenize.generate_tokens(io.StringIO(module.text).readline) if token.type == tokenize.COMMENT)


def formatter_exemptions(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each comment that turns the formatter off, except `fmt: skip` at the end of a table of data."""
    for module in tree:
        if not _DIRECTIVE.search(module.text):
            continue
        table_ends = {node.end_lineno for node in module.nodes if isinstance(node, ast.stmt) and is_table(node)}
        for comment in _comments(module):
            line = comment.start[0]
            directive = _DIRECTIVE.search(comment.string)
            if directive and not (directive[2] == "skip" and line in table_ends):
                yield f"{module.path}:{line}: let the formatter lay this out: only a constant table of data may end with fmt: skip"


def is_packed(statement: ast.AST) -> bool:
    """Return whether a statement makes several assignments. Unpacking one value and swapping do not count."""
    match statement:
        case ast.Assign(targets=[_, _, *_]):
            return True
        case ast.Assign(targets=[ast.Tuple(elts=targets) | ast.List(elts=targets)], value=ast.Tuple(elts=values) | ast.List(elts=values)):
            return sorted(map(ast.unparse, targets)) != sorted(map(ast.unparse, values))
    return False


def packed_assignments(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each statement such as `a, b = x, y` or `a = b = x`."""
    for module in tree:
        for node in module.nodes:
            if isinstance(node, ast.Assign) and is_packed(node):
                yield f"{module.path}:{node.lineno}: write one assignment per statement"
