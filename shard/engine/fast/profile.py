"""What a translation asks of a contract's code."""

from __future__ import annotations

from typing import Protocol


class Profiled(Protocol):
    """Code, and how often its parts ran."""

    code: bytes
    marks: bytes
    padded: bytes
    runs: dict[int, int]
    successors: dict[int, int]
