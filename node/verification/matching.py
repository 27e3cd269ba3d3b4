"""Compares compiled code with deployed code.

A source can contain bytes that look like metadata, to hide a difference or to copy another contract's hash. So a place may differ only
if the compiler itself fills it: an immutable, a library's address, or a hash that changes with the sources.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from node.verification.messages import Match

_HASH = re.compile(rb"(?:\x64ipfs\x58\x22\x12\x20|\x65bzzr[01]\x58\x20)(.{32})", re.DOTALL)
"""A metadata hash, after its key in CBOR."""
_LIBRARY_START = b"\x73" + bytes(20) + b"\x30\x14"
"""A library first compares its own address, which its deployment writes here, with the current one."""
_LENGTH_BYTES = 2


@dataclass(frozen=True, slots=True)
class CompiledCode:
    """Runtime code as the compiler returns it, with zeros where a deployment fills in values."""

    code: bytes
    gaps: Sequence[Sequence[slice]]
    """The places of each immutable and of each linked library."""
    has_hash: bool
    """Whether the compiler appended a hash of the sources and settings."""


def compare(deployed: bytes, compiled: CompiledCode, compile_edited: Callable[[], bytes]) -> Match | None:
    """Return how well the code matches, or None if it does not.

    `compile_edited` returns the code of the same sources with added white space. It is called only for a factory, whose code contains
    the metadata hashes of other contracts.
    """
    if not deployed or len(deployed) != len(compiled.code):
        return None
    expected = bytearray(compiled.code)
    own_address = [[slice(1, 21)]] if expected.startswith(_LIBRARY_START) else []
    for places in (*compiled.gaps, *own_address):
        for place in places:
            expected[place] = deployed[places[0]]
    if not compiled.has_hash:
        return "partial" if expected == deployed else None
    if expected == deployed:
        return "exact"
    hashes = [slice(*found.span(1)) for found in _HASH.finditer(compiled.code)]
    differing = [place for place in hashes if expected[place] != deployed[place]]
    for place in differing:
        expected[place] = deployed[place]
    if expected != deployed:
        return None
    metadata_start = len(expected) - _LENGTH_BYTES - int.from_bytes(compiled.code[-_LENGTH_BYTES:])
    embedded = [place for place in differing if place.start < metadata_start]
    return "partial" if not embedded or _are_hashes(embedded, compiled.code, compile_edited()) else None


def _are_hashes(places: Sequence[slice], code: bytes, edited: bytes) -> bool:
    """Return whether editing the sources changed each of these places, and nothing but hashes."""
    return _HASH.sub(b"", code) == _HASH.sub(b"", edited) and all(code[place] != edited[place] for place in places)
