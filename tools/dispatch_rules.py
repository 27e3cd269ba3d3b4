"""Rules that let mypy's `exhaustive-match` find every forgotten member of a union. `tools.check_source` enforces them.

They apply to each union of the project's own classes that has a name, such as `node.core.effects.Event`.
"""

from __future__ import annotations

import ast
import itertools
from collections.abc import Iterable, Iterator

from tools.source_tree import PRODUCT_PACKAGES, Module, SourceTree


class _Unions:
    """The named unions of the project's classes, with the dotted names of their members."""

    def __init__(self, tree: SourceTree) -> None:
        self._tree = tree
        self._members: dict[str, set[str]] = {}
        for module in _product(tree):
            for node in module.nodes:
                match node:
                    case ast.Assign([ast.Name(name)], ast.BinOp() as value) | ast.AnnAssign(ast.Name(name), _, ast.BinOp() as value):
                        if name[0].isupper() and not name.isupper():
                            self._members[f"{module.name}.{name}"] = self.classes(module, _alternatives(value))
                    case _:
                        pass

    def classes(self, module: Module, names: Iterable[ast.expr]) -> set[str]:
        """Return the dotted names of those expressions in `module` that name something of the project."""
        dotted = (module.resolve(ast.unparse(name)) for name in names)
        return {name for name in dotted if name is not None and self._tree.module_of(name)}

    def containing(self, *groups: set[str]) -> str | None:
        """Return the name of a union that has a member in each of `groups`, or None."""
        return next((name for name, members in self._members.items() if len(members) > 1 and all(members & one for one in groups)), None)


def _product(tree: SourceTree) -> Iterator[Module]:
    return (module for module in tree if module.is_within(*PRODUCT_PACKAGES))


def _alternatives(node: ast.expr) -> list[ast.expr]:
    """Return the operands of `A | B` or `(A, B)`."""
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.BitOr):
        return _alternatives(node.left) + _alternatives(node.right)
    return list(node.elts) if isinstance(node, ast.Tuple) else [node]


def _matched_classes(pattern: ast.pattern) -> list[ast.expr]:
    """Return the classes that a pattern tests its subject against."""
    match pattern:
        case ast.MatchClass(cls):
            return [cls]
        case ast.MatchOr(patterns):
            return [cls for one in patterns for cls in _matched_classes(one)]
        case ast.MatchAs(ast.pattern() as inner):
            return _matched_classes(inner)
        case _:
            return []


def _is_silent_default(case: ast.match_case) -> bool:
    is_wildcard = isinstance(case.pattern, ast.MatchAs) and case.pattern.pattern is None
    return is_wildcard and not ast.unparse(case.body[0]).startswith("assert_never(")


def _open_matches(unions: _Unions, module: Module) -> Iterator[str]:
    for node in module.nodes:
        if not isinstance(node, ast.Match):
            continue
        last = node.cases[-1]
        place = f"{module.path}:{last.pattern.lineno}"
        if last.guard is not None:
            yield f"{place}: mypy does not check a match whose last case has a guard: add a case for the remaining values"
        elif _is_silent_default(last):
            classes = unions.classes(module, (cls for case in node.cases for cls in _matched_classes(case.pattern)))
            if union := unions.containing(classes):
                yield f"{place}: this wildcard hides a forgotten member of {union}: name the remaining members"


def _type_test(test: ast.expr) -> tuple[str, list[ast.expr]] | None:
    """Return the subject and the classes of a condition that starts with `isinstance` or `type(...) is`, or None for any other."""
    match test:
        case ast.Call(ast.Name("isinstance"), [subject, classes]):
            return ast.unparse(subject), _alternatives(classes)
        case ast.Compare(ast.Call(ast.Name("type"), [subject]), [ast.Is() | ast.IsNot()], [cls]):
            return ast.unparse(subject), [cls]
        case ast.UnaryOp(ast.Not(), operand):
            return _type_test(operand)
        case ast.BoolOp(ast.And(), [first, *_]):
            return _type_test(first)
        case _:
            return None


def _isinstance_chains(unions: _Unions, module: Module) -> Iterator[str]:
    for function in module.nodes:
        if not isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        branches = sorted((node for node in ast.walk(function) if isinstance(node, ast.If)), key=lambda node: node.lineno)
        tests = [(branch, test[0], unions.classes(module, test[1])) for branch in branches if (test := _type_test(branch.test))]
        for (branch, subject, classes), (_, later_subject, later_classes) in itertools.combinations(tests, 2):
            excludes_later = branch.orelse or isinstance(branch.body[-1], ast.Return | ast.Continue)
            if excludes_later and subject == later_subject and (union := unions.containing(classes, later_classes - classes)):
                yield f"{module.path}:{branch.lineno}: this isinstance chain hides a forgotten member of {union}: use match"
                break


def unchecked_dispatches(tree: SourceTree) -> Iterator[str]:
    """Yield a message for each `match` or `isinstance` chain in which mypy would not notice a forgotten case."""
    unions = _Unions(tree)
    for module in _product(tree):
        yield from _open_matches(unions, module)
        yield from _isinstance_chains(unions, module)
