"""The names that a function can see: its variables and lists, the counters of unrolled loops, and its module's constants."""

import builtins
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from shard.engine.native.compiler.builder import Builder
from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.compiler.source import Source
from shard.engine.native.compiler.values import Computed, Constant, Value, ir_type


@dataclass(frozen=True)
class Slot:
    """The place of a variable, or of an element of a local list."""

    builder: Builder
    kind: type
    pointer: str

    def load(self) -> Computed:
        return self.builder.compute(self.kind, f"load {ir_type(self.kind)}, ptr {self.pointer}")

    def store(self, value: Value) -> None:
        self.builder.perform(f"store {self.builder.expect(self.kind, value)}, ptr {self.pointer}")


class Scope:
    """The names of one function. A list is a row of separate variables, so nothing can index it at run time or refer to it."""

    def __init__(self, source: Source, builder: Builder) -> None:
        self._source = source
        self._builder = builder
        self._variables: dict[str, Slot] = {}
        self._lists: dict[str, list[Slot]] = {}
        self._counters: dict[str, Constant] = {}

    def read(self, name: str) -> Value:
        """Return the value of a name."""
        if name in self._counters:
            return self._counters[name]
        if name in self._lists:
            raise SubsetError(f"the list {name} cannot be used as a whole: use its elements")
        if name in self._source.local_names:
            self._require_assigned(name)
            return self._variables[name].load()
        for names in (self._source.function.__globals__, vars(builtins)):
            if name in names:
                return Constant(names[name])
        raise SubsetError(f"{name} is not defined: define or import it in the module")

    def declare(self, name: str, kind: type) -> None:
        """Give a variable its kind, which cannot change."""
        if name in self._counters or name in self._lists:
            raise SubsetError(f"{name} is a list or the counter of a for loop: choose another name")
        if name not in self._variables:
            self._variables[name] = self._new_slot(kind)
        if self._variables[name].kind is not kind:
            raise SubsetError(f"{name} already has the type {self._variables[name].kind.__name__}: choose another name")

    def assign(self, name: str, value: Value) -> None:
        """Store a value in a variable. A new variable takes the value's kind."""
        self.declare(name, self._variables[name].kind if name in self._variables else value.kind)
        self._variables[name].store(value)
        self._builder.block.assigned.add(name)

    def assign_list(self, name: str, values: Sequence[Value]) -> None:
        """Store values in a list. A new list takes their number, and the kind of the first."""
        if name in self._counters or name in self._variables:
            raise SubsetError(f"{name} is not a list: choose another name")
        if not values:
            raise SubsetError("a list cannot be empty, because it cannot grow: create it with all its elements")
        if name not in self._lists:
            self._lists[name] = [self._new_slot(values[0].kind) for _ in values]
        if len(values) != len(self._lists[name]):
            raise SubsetError(f"the list {name} has {len(self._lists[name])} elements: keep that length, or choose another name")
        for slot, value in zip(self._lists[name], values, strict=True):
            slot.store(value)
        self._builder.block.assigned.add(name)

    def list_named(self, name: str) -> list[Slot] | None:
        """Return the elements of a local list, or None if the name means something else."""
        if name in self._counters or name not in self._lists:
            return None
        self._require_assigned(name)
        return self._lists[name]

    def require_unused(self, name: str) -> None:
        """Reject a name as the counter of a `for` statement, if the statement would overwrite something."""
        if name in self._counters or name in self._variables or name in self._lists:
            raise SubsetError(f"{name} is already in use: choose another name for the counter")

    @contextmanager
    def counting(self, name: str, value: object) -> Iterator[None]:
        """Make a name a constant, for one pass of a loop or comprehension."""
        outer = self._counters
        self._counters = {**outer, name: Constant(value)}
        yield
        self._counters = outer

    def _new_slot(self, kind: type) -> Slot:
        return Slot(self._builder, kind, self._builder.new_slot(kind))

    def _require_assigned(self, name: str) -> None:
        if name not in self._builder.block.assigned:
            raise SubsetError(f"{name} may have no value here: assign it on every path before this line")
