"""Follows an expression back to the literals that it can hold: through variables, arguments, return values, tuples and loops.

The search knows no types, and matches functions by name. It returns an expression that it cannot follow as it is, so the caller can fail.
"""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterable, Iterator

from tools.source_tree import Module

Function = ast.FunctionDef | ast.AsyncFunctionDef


def last_name(node: ast.AST) -> str:
    """Return `c` for the expression `a.b.c` or `c`, and empty text for any other."""
    return node.attr if isinstance(node, ast.Attribute) else node.id if isinstance(node, ast.Name) else ""


def arguments(call: ast.Call, position: int, keyword: str) -> list[ast.expr]:
    """Return the argument that a call passes by position or by keyword, in a list that is empty if there is none."""
    return call.args[position : position + 1] or [each.value for each in call.keywords if each.arg in (keyword, None)]


def parameters(function: Function) -> list[str]:
    """Return the names of a function's parameters, without `self`."""
    return [each.arg for each in (*function.args.posonlyargs, *function.args.args, *function.args.kwonlyargs) if each.arg != "self"]


class Flow:
    """An index of some modules' syntax trees."""

    def __init__(self, modules: Iterable[Module]) -> None:
        self._modules = {module.nodes[0]: module for module in modules}
        self.parents: dict[ast.AST, ast.AST] = {}
        self.uses: defaultdict[str, list[ast.Name | ast.Attribute]] = defaultdict(list)
        self.calls: defaultdict[str, list[ast.Call]] = defaultdict(list)
        self.definitions: defaultdict[str, list[Function | ast.ClassDef]] = defaultdict(list)
        for node in (node for module in self._modules.values() for node in module.nodes):
            self.parents.update(dict.fromkeys(ast.iter_child_nodes(node), node))
            if isinstance(node, ast.Name | ast.Attribute):
                self.uses[last_name(node)].append(node)
            elif isinstance(node, ast.Call):
                self.calls[last_name(node.func)].append(node)
            elif isinstance(node, Function | ast.ClassDef):
                self.definitions[node.name].append(node)

    def scopes(self, node: ast.AST) -> list[ast.AST]:
        """Return the functions around a node, innermost first, and then its module."""
        found: list[ast.AST] = []
        while node in self.parents:
            node = self.parents[node]
            if isinstance(node, Function | ast.Module):
                found.append(node)
        return found

    def module(self, node: ast.AST) -> Module:
        return self._modules[self.scopes(node)[-1]]

    def place(self, node: ast.expr) -> str:
        return f"{self.module(node).path}:{node.lineno}"

    def origins(self, node: ast.expr) -> list[ast.expr]:
        """Return the expressions that create the values of `node`."""
        sources = self.sources(node)
        return [node] if sources is None else [origin for each in sources for origin in ([each] if each is node else self.origins(each))]

    def sources(self, node: ast.expr) -> list[ast.expr] | None:
        """Return the expressions that `node` takes its values from directly, or None if they are unknown."""
        match node:
            case ast.IfExp():
                return [node.body, node.orelse]
            case ast.Name(ctx=ast.Load()):
                return self._variable(node) or None
            case ast.Attribute(value=ast.Name("self"), ctx=ast.Load()):
                return self.assigned(use for use in self.uses[node.attr] if self.module(use) is self.module(node)) or None
            case ast.Subscript(slice=ast.Constant(int(index))):
                return self._items([node.value], index)
            case ast.Await():
                return [node.value]
            case ast.Call():
                inside = (each for function in self.definitions[last_name(node.func)] for each in ast.walk(function))
                return [each.value for each in inside if isinstance(each, ast.Return) and each.value] or None
        return None

    def assigned(self, uses: Iterable[ast.Name | ast.Attribute]) -> list[ast.expr]:
        """Return the values that are stored by those of `uses` that are targets."""
        return [value for use in uses if isinstance(use.ctx, ast.Store) for value in self._stored(use)]

    def _stored(self, target: ast.expr) -> list[ast.expr]:
        match self.parents[target]:
            case ast.Assign(value=value) | ast.AnnAssign(value=value) | ast.NamedExpr(value=value):
                return [value or target]
            case ast.For(iter=values):
                return list(self.elements(values))
            case ast.Tuple() as targets:
                return self._items(self._stored(targets), targets.elts.index(target))
        return [target]

    def _items(self, tuples: list[ast.expr], index: int) -> list[ast.expr]:
        found = []
        for origin in (origin for each in tuples for origin in self.origins(each)):
            if isinstance(origin, ast.Call) and last_name(origin.func) == "zip":
                found += list(self.elements(origin.args[index]))
            else:
                found.append(origin.elts[index] if isinstance(origin, ast.Tuple) else origin)
        return found

    def elements(self, node: ast.expr) -> Iterator[ast.expr]:
        """Yield the elements of a sequence. One that is not a literal stands for its own elements."""
        for origin in self.origins(node):
            for element in origin.elts if isinstance(origin, ast.Tuple) else [origin]:
                yield from self.elements(element.value) if isinstance(element, ast.Starred) else [element]

    def _variable(self, node: ast.Name) -> list[ast.expr]:
        home = (self.module(node).resolve(node.id) or "").rpartition(".")[0]
        targets = [use for use in self.uses[node.id] if isinstance(use, ast.Name) and isinstance(use.ctx, ast.Store)]
        for scope in (*self.scopes(node), *(root for root, module in self._modules.items() if home and module.name == home)):
            found = self.assigned(use for use in targets if self.scopes(use)[0] is scope)
            if isinstance(scope, Function) and node.id in parameters(scope):
                return found + (self._passed(scope, node.id) or [node])
            if found:
                return found
        return []

    def _passed(self, function: Function, name: str) -> list[ast.expr]:
        """Return the arguments for a parameter, and its default. Of callers that may mean a namesake, take only literal text."""
        home = self.module(function)
        found = []
        for call in self.calls[function.name]:
            caller = self.module(call)
            is_sure = caller is home or any(f"{dotted}.".startswith(f"{home.name}.") for _, dotted in caller.imports())
            if caller is home or not any(self.module(each) is caller for each in self.definitions[function.name]):
                given = arguments(call, parameters(function).index(name), name)
                found += [each for each in given if is_sure or is_text(each)]
        declared = function.args
        defaults = zip(
            reversed([*declared.args, *declared.kwonlyargs]), reversed([*declared.defaults, *declared.kw_defaults]), strict=False
        )
        return found + [default for parameter, default in defaults if parameter.arg == name and default]


def is_text(node: ast.AST) -> bool:
    """Return whether a node is a string literal or an f-string."""
    return isinstance(node, ast.JoinedStr) or (isinstance(node, ast.Constant) and isinstance(node.value, str))
