"""Records: structures in the arena, declared as classes with annotated fields."""

from __future__ import annotations

import inspect
from struct import Struct
from typing import Any, ClassVar, NamedTuple, TypeAlias

from shard.engine.native.subset.memory import BIG_WORDS, INTS, PADDING_BYTES, WORDS, View
from shard.engine.native.subset.numbers import Word

BigWord: TypeAlias = Word
"""Type of a field that stores a word in big-endian order, so that the host sees the EVM's bytes."""
Address: TypeAlias = Word
"""Type of a field that stores an account's address like a `BigWord`. The host sees its 20 bytes."""

_WORD_FIELDS = {"Word": (WORDS, "32s"), "BigWord": (BIG_WORDS, "32s"), "Address": (BIG_WORDS, "12x20s")}
_RECORDS: dict[str, type[Record]] = {}


class Field(NamedTuple):
    """The place and type of a record's field. A `bool` or a reference to a record is stored as an `int`."""

    offset: int
    view: View[Any]
    annotation: str
    format: str
    """The field's format for the `struct` module."""

    @property
    def record(self) -> type[Record] | None:
        """The class of record that the field refers to, or None if it holds a number."""
        return None if self.annotation in (*_WORD_FIELDS, "int", "bool") else _RECORDS[self.annotation]

    def __get__(self, instance: Record, owner: type) -> Any:
        value = self.view.read(instance.at, self.offset)
        return (self.record or bool)(value) if self.view is INTS and self.annotation != "int" else value

    def __set__(self, instance: Record, value: Any) -> None:
        self.view.write(instance.at, self.offset, value.at if isinstance(value, Record) else value)


class Record:
    """A reference to a structure in the arena. Its fields follow each other in the order of their declaration.

    A field is an `int`, `bool`, `Word`, `BigWord` or `Address`, or refers to a record. Its annotation must be that bare name.
    """

    __slots__ = ("at",)
    FIELDS: ClassVar[dict[str, Field]]
    SIZE: ClassVar[int]
    """Size of the record in bytes."""

    def __init_subclass__(cls) -> None:
        _RECORDS[cls.__name__] = cls
        cls.FIELDS = {}
        cls.SIZE = 0
        for name, annotation in inspect.get_annotations(cls).items():
            view, field_format = _WORD_FIELDS.get(annotation, (INTS, "q"))
            cls.FIELDS[name] = Field(cls.SIZE, view, annotation, field_format)
            cls.SIZE += view.size
            setattr(cls, name, cls.FIELDS[name])
        assert cls.SIZE <= PADDING_BYTES, "a record at the arena's last address must end within the padding"

    def __init__(self, at: int) -> None:
        self.at = at
        """The record's address."""

    @classmethod
    def layout(cls, *names: str) -> Struct:
        """Return a `Struct` with which the host reads the named fields, in their order, from the record's address.

        Packing with it clears the fields that it skips.
        """
        text = "<"
        for name in names:
            field = cls.FIELDS[name]
            skipped = field.offset - Struct(text).size
            assert skipped >= 0, f"{name} is out of order"
            text += f"{skipped}x{field.format}"
        return Struct(text)
