"""Fields with computed names, for dataclasses and pydantic models."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def declare_fields(namespace: dict[str, Any], annotation: object, defaults: Mapping[str, object]) -> None:
    """Declare one field per entry of `defaults`. Call it in a class body with `vars()`, at the position that the fields should have."""
    namespace["__annotations__"].update(dict.fromkeys(defaults, annotation))
    namespace.update(defaults)
