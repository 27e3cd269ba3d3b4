"""The protocol through which the EVM-to-Python translator reads a contract's code and execution counts."""

from __future__ import annotations

from typing import Protocol


class Profiled(Protocol):
    """Contract code with its execution profile: how often each pc was reached, and where control usually went from there."""

    code: bytes
    marks: bytes
    padded: bytes
    runs: dict[int, int]
    successors: dict[int, int]
