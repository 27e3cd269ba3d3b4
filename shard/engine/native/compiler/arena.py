"""All access to the arena. `shard.engine.native.subset.memory` defines its meaning.

Every pointer is the arena's start plus a masked address, and plus a field's offset for a record. So no access goes beyond the padding.
"""

from dataclasses import dataclass
from typing import Any

from shard.engine.native.compiler.builder import Builder
from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.compiler.values import Computed, Constant, Value, as_computed, ir_type
from shard.engine.native.subset import ARENA_BYTES, BIG_WORDS, BYTES, INTS, LIMBS, WORDS, Limb, Record, Word
from shard.engine.native.subset.memory import View

ARENA_PARAMETER = "ptr %arena"
"""The first parameter of every compiled function."""
VIEW_KINDS: dict[View[Any], type] = {BYTES: int, INTS: int, LIMBS: Limb, WORDS: Word, BIG_WORDS: Word}


@dataclass(frozen=True)
class Cell:
    """A place in the arena that holds one value: an element of a view, or a field of a record."""

    builder: Builder
    kind: type
    view: View[Any]
    pointer: str

    def load(self) -> Computed:
        stored_type = f"i{8 * self.view.size}"
        stored = self.builder.define(f"load {stored_type}, {self.pointer}, align 1")
        if self.view is BYTES:
            return self.builder.compute(int, f"zext i8 {stored} to i64")
        if self.kind is bool:
            return self.builder.compute(bool, f"icmp ne {stored_type} {stored}, 0")
        return self._in_byte_order(Computed(self.kind, stored))

    def store(self, value: Value) -> None:
        checked = self._in_byte_order(self.builder.expect(self.kind, value))
        stored_type = f"i{8 * self.view.size}"
        stored = checked.operand
        if stored_type != ir_type(self.kind):
            stored = self.builder.define(f"{'zext' if self.kind is bool else 'trunc'} {checked} to {stored_type}")
        self.builder.perform(f"store {stored_type} {stored}, {self.pointer}, align 1")

    def _in_byte_order(self, value: Computed) -> Computed:
        """Return a value with its bytes swapped if the view is big-endian. All supported processors are little-endian."""
        return self.builder.intrinsic("bswap", value) if self.view.order == "big" else value


def element(builder: Builder, view: View[Any], address: Value) -> Cell:
    """Return the place `view[address]`."""
    if view not in VIEW_KINDS:
        raise SubsetError("this view is not part of the subset: use BYTES, INTS, LIMBS, WORDS or BIG_WORDS")
    return Cell(builder, VIEW_KINDS[view], view, _pointer(builder, _mask(builder, address)))


def address_of(record: Value) -> Value:
    """Return `record.at`."""
    return Constant(record.value.at) if isinstance(record, Constant) else Computed(int, record.operand)


def field(builder: Builder, record: Value, name: str) -> Cell:
    """Return the place `record.name`."""
    if not issubclass(record.kind, Record) or name not in record.kind.FIELDS:
        raise SubsetError(f"{record.kind.__name__} has no field {name}: use a declared field of a record")
    declared = record.kind.FIELDS[name]
    try:
        kind = bool if declared.annotation == "bool" else declared.record or VIEW_KINDS[declared.view]
    except KeyError:
        raise SubsetError(f"the field {name} has an unknown type: annotate it as the docstring of Record says") from None
    start = builder.compute(int, f"add {_mask(builder, address_of(record))}, {declared.offset}")
    return Cell(builder, kind, declared.view, _pointer(builder, start))


def copy(builder: Builder, target: Value, source: Value, size: Value) -> None:
    """Translate a call of the subset's `copy`."""
    target = _mask(builder, target)
    source = _mask(builder, source)
    size = _cut(builder, size, builder.intrinsic("umax", target, source))
    builder.perform(f"call void @llvm.memmove.p0.p0.i64({_pointer(builder, target)}, {_pointer(builder, source)}, {size}, i1 false)")


def clear(builder: Builder, target: Value, size: Value) -> None:
    """Translate a call of the subset's `clear`."""
    target = _mask(builder, target)
    size = _cut(builder, size, target)
    builder.perform(f"call void @llvm.memset.p0.i64({_pointer(builder, target)}, i8 0, {size}, i1 false)")


def _mask(builder: Builder, address: Value) -> Computed:
    return builder.compute(int, f"and {builder.expect(int, address)}, {ARENA_BYTES - 1}")


def _pointer(builder: Builder, start: Computed) -> str:
    return "ptr " + builder.define(f"getelementptr i8, {ARENA_PARAMETER}, {start}")


def _cut(builder: Builder, size: Value, start: Computed) -> Computed:
    """Return a size that is not negative, and does not reach from `start` beyond the arena's end."""
    room = builder.compute(int, f"sub i64 {ARENA_BYTES}, {start.operand}")
    return builder.intrinsic("smax", builder.intrinsic("smin", builder.expect(int, size), room), as_computed(Constant(0)))
