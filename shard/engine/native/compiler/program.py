"""Translates an entry function and all functions that it calls to one module of IR."""

from graphlib import CycleError, TopologicalSorter
from types import FunctionType

from shard.engine.native.compiler.arena import ARENA_PARAMETER
from shard.engine.native.compiler.calls import Callee
from shard.engine.native.compiler.errors import SubsetError, located
from shard.engine.native.compiler.source import Source
from shard.engine.native.compiler.statements import Statements
from shard.engine.native.compiler.values import Computed, ir_result_type
from shard.engine.native.subset import inline, never_inline

_ATTRIBUTES = 'nounwind "no-builtins" "no-jump-tables"="true"'
"""Without `no-builtins`, LLVM may replace a loop with a call of the C library, such as `strlen`.

On real contracts, processors predict a tree of comparisons better than an indirect jump. So a `match` gets no jump table.
"""
_INLINING = {inline: "alwaysinline", never_inline: "noinline"}


def translate(entry: FunctionType) -> str:
    """Return the IR of a program. The same source always gives the same text."""
    return _Program(entry).translate()


class _Program:
    """The functions that have been found so far, and the calls between them."""

    def __init__(self, entry: FunctionType) -> None:
        self._entry = Callee(Source(entry), f'@"{entry.__name__}"')
        self._functions = {entry: self._entry}
        self._pending = [self._entry]
        self._call_graph: TopologicalSorter[Source] = TopologicalSorter()

    def translate(self) -> str:
        definitions = []
        while self._pending:
            function = self._pending.pop()
            with located(function.source.file, function.source.line):
                definitions.append(self._define(function))
        self._reject_recursion()
        return "\n".join(definitions)

    def _define(self, function: Callee) -> str:
        source = function.source
        if function is self._entry and {source.result, *source.parameters.values()} != {int}:
            raise SubsetError("the entry function can only take and return int: pass other values in the arena")
        parameters = [Computed(kind, f"%p{index}") for index, kind in enumerate(source.parameters.values())]
        body = Statements(source, lambda callee: self._find(callee, source)).translate(parameters)
        linkage = "external" if function is self._entry else "internal"
        signature = f"{ir_result_type(source.result)} {function.symbol}({', '.join([ARENA_PARAMETER, *map(str, parameters)])})"
        attributes = " ".join([_ATTRIBUTES, *(_INLINING[decorator] for decorator in source.decorators)])
        return f"define {linkage} {signature} {attributes} {{\n{body}\n}}\n"

    def _find(self, function: FunctionType, caller: Source) -> Callee:
        """Record a call, and return the called function. A number in its symbol keeps apart equal names of different modules."""
        if function not in self._functions:
            self._functions[function] = Callee(Source(function), f'@"{function.__name__}.{len(self._functions)}"')
            self._pending.append(self._functions[function])
        self._call_graph.add(self._functions[function].source, caller)
        return self._functions[function]

    def _reject_recursion(self) -> None:
        try:
            self._call_graph.prepare()
        except CycleError as error:
            cycle: list[Source] = error.args[1]
            with located(cycle[0].file, cycle[0].line):
                names = " -> ".join(source.function.__name__ for source in cycle)
                raise SubsetError(f"recursion ({names}) could overflow the native stack: use a loop") from None
