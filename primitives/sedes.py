"""Subclasses of the `ssz` library's types. Each adds an attribute: its size limit or the Python class of its values."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import ssz.sedes as sedes


class BoundedBytes(sedes.ByteList):  # type: ignore[misc]
    """A byte string of at most `limit` bytes."""

    def __init__(self, limit: int) -> None:
        super().__init__(limit)
        self.limit = limit


class Structure(sedes.Container):  # type: ignore[misc]
    """An SSZ container type that also stores the Python class it describes, and that class's field names in order."""

    def __init__(self, cls: type[object], names: Sequence[str], field_sedes: Sequence[Any]) -> None:
        super().__init__(field_sedes)
        self.cls = cls
        self.names = tuple(names)
