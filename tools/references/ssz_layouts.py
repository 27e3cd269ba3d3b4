"""Describes SSZ containers in the notation of the SSZ specification."""

from __future__ import annotations

import inspect
from collections.abc import Iterable
from typing import Any

from ssz import sedes

from primitives.ssz import Container
from tools.references.markdown import attributes, table


def link(container: type[Container]) -> str:
    """Return a link to a container's layout on the same page."""
    return f"[{container.__name__}](#{container.__name__.lower()})"


def layouts(roots: Iterable[type[Container]]) -> str:
    """Return a section for each of these containers, and for each container inside them, sorted by name."""
    found: set[type[Container]] = set()
    pending = [root.sedes() for root in roots]
    while pending:
        kind = pending.pop()
        if isinstance(kind, sedes.Container):
            found.add(kind.cls)
            pending += kind.field_sedes
        elif type(kind) is sedes.List:
            pending.append(kind.element_sedes)
    return "\n\n".join(_section(container) for container in sorted(found, key=lambda each: each.__name__))


def _section(container: type[Container]) -> str:
    kind = container.sedes()
    notes = attributes(container)
    rows = [(f"`{name}`", f"`{_notation(field)}`", notes[name]) for name, field in zip(kind.names, kind.field_sedes, strict=True)]
    return "\n\n".join((f"### {container.__name__}", inspect.cleandoc(container.__doc__ or ""), table(("field", "type", "note"), rows)))


def _notation(kind: Any) -> str:
    if isinstance(kind, sedes.Container):
        return str(kind.cls.__name__)
    if isinstance(kind, sedes.UInt):
        return f"uint{8 * kind.size}"
    if isinstance(kind, sedes.ByteVector):
        return f"ByteVector[{kind.get_fixed_size()}]"
    if isinstance(kind, sedes.ByteList):
        return f"ByteList[{kind.limit}]"
    if isinstance(kind, sedes.Bitlist):
        return f"Bitlist[{kind.max_bit_count}]"
    assert type(kind) is sedes.List, f"add the notation of {type(kind).__name__} here"
    return f"List[{_notation(kind.element_sedes)}, {kind.max_length}]"
