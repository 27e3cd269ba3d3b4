"""Defines `Contract`, a name with an ABI. Also compares a contract's compiled code with deployed code."""

from __future__ import annotations

import re
import zlib
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from shard.contracts.artefacts import Artefact

LIBRARY_PLACEHOLDER = re.compile(r"__.{36}__")
"""solc's placeholder, in hex code, for the address of a library that is not linked yet."""
_FILLED_IN = re.compile(rb"\x7f\x00{32}|\x73\x00{20}")
"""A PUSH32 or PUSH20 of zero. Deployment replaces the operand with an immutable or with a library's address."""
_VYPER_TRAILER = re.compile(rb"(?:\x84|\x85\x58\x20.{32})(?:\x19(..)|\x18(.)).{2,64}\xa1\x65vyper\x83.{5}", re.DOTALL)
"""The CBOR array that ends Vyper's creation code. Its first number is the size of the runtime code, which comes right before it."""
_ANCHOR_BYTES = 16
"""Number of bytes by which runtime code is found within creation code. Immutables come later."""
MATCH_PREFIXES = {"exact": "verified:", "partial": "unproven:"}
"""The text before each name that comes from a verified record, by the record's match."""


@dataclass(frozen=True, eq=False)
class Contract:
    """A compiled contract, or only an interface if it has no code."""

    name: str
    abi: tuple[dict[str, Any], ...]
    bytecode: str = ""
    """Creation code in hex, without 0x. It holds placeholders if the contract needs libraries."""
    deployed: str = ""
    """Runtime code in the same form, with zeros in place of immutables."""
    path: Path | None = None
    source: str = ""
    """The source file, if the artifact names it."""
    libraries: dict[str, str] = field(default_factory=dict)
    """The `full_name` of libraries by placeholder, as far as the artifact names them."""
    match: str = ""
    """Either "exact" or "partial" for a node's record of a verified contract. Empty for all other contracts."""
    is_borrowed: bool = False
    """Whether the record was verified for another address with the same code."""

    @property
    def label(self) -> str:
        """The name as users see it, which marks a verified record."""
        return "similar:" * self.is_borrowed + MATCH_PREFIXES.get(self.match, "") + self.name

    @cached_property
    def entries(self) -> dict[tuple[str, bytes], list[dict[str, Any]]]:
        """The functions and errors by kind and selector, and the events by kind and first topic."""
        from shard.contracts.artefacts import signature_hash

        entries: dict[tuple[str, bytes], list[dict[str, Any]]] = {}
        for entry in self.abi:
            if entry["type"] in ("function", "error", "event"):
                digest = signature_hash(entry)
                entries.setdefault((entry["type"], digest if entry["type"] == "event" else digest[:4]), []).append(entry)
        return entries

    @property
    def full_name(self) -> str:
        return f"{self.source}:{self.name}" if self.source else self.name

    @property
    def placeholders(self) -> list[str]:
        """The library link placeholders in the creation code, without duplicates."""
        return list(dict.fromkeys(LIBRARY_PLACEHOLDER.findall(self.bytecode)))

    def artefact(self) -> Artefact:
        """Return an `Artefact`, the helper that encodes calls to this contract. Its bytecode is empty if libraries are not linked yet."""
        from shard.contracts.artefacts import Artefact

        return Artefact(self.name, {"abi": self.abi, "bytecode": "" if self.placeholders else self.bytecode})

    @cached_property
    def creation_code(self) -> bytes:
        """Creation code, with zeros in place of library addresses."""
        return code_bytes(self.bytecode)

    @cached_property
    def runtime_code(self) -> bytes:
        """Runtime code, with zeros in place of immutables and library addresses. Vyper's is also found in its creation code."""
        return code_bytes(self.deployed) or _vyper_runtime(self.creation_code)

    def likeness(self, code: bytes) -> int:
        """Rate whether deployed bytecode belongs to this contract: 2 means certainly, 1 probably, and 0 no.

        For example, bytecode that differs only in its compiler metadata rates 1.
        """
        compiled = self.runtime_code
        if not compiled:
            return int(2 * len(code) > len(self.creation_code) and _is_embedded(code, self.creation_code))
        # Vyper appends immutables to the code, one word each.
        if (len(code) - len(compiled)) % 32 == 0 and starts_with(code, compiled):
            return 2
        compiled = _without_metadata(compiled)
        code = _without_metadata(code)
        return int(len(code) == len(compiled) and starts_with(code, compiled))

    def fingerprints(self) -> list[dict[str, Any]]:
        """Return checksums of the runtime code, with and without metadata. The explorer uses them to recognize deployed contracts.

        Each entry also lists `gaps`: the byte ranges that are filled in at deployment, such as immutables.
        """
        code = self.runtime_code
        gaps = [(gap.start() + 1, gap.end()) for gap in _FILLED_IN.finditer(code)]
        parts = dict.fromkeys(part for part in (code, _without_metadata(code)) if part)
        return [{"size": len(code), "length": len(part), "gaps": gaps, "crc32": zlib.crc32(part)} for part in parts]


def code_bytes(text: str) -> bytes:
    """Return hex code as bytes, with zeros for library placeholders. Raise ValueError if it is not hex."""
    return bytes.fromhex(LIBRARY_PLACEHOLDER.sub("0" * 40, text))


def starts_with(code: bytes, compiled: bytes) -> bool:
    """Return whether deployed code starts with this compiled bytecode. Bytes filled in at deployment are not compared."""
    if not 0 < len(compiled) <= len(code):
        return False
    start = 0
    for gap in _FILLED_IN.finditer(compiled):
        if not code.startswith(compiled[start : gap.start() + 1], start):
            return False
        start = gap.end()
    return code.startswith(compiled[start:], start)


def _vyper_runtime(creation: bytes) -> bytes:
    """Return the runtime code within Vyper's creation code, or nothing for other code."""
    end = len(creation) - int.from_bytes(creation[-2:], "big")
    trailer = _VYPER_TRAILER.fullmatch(creation, end) if end > 0 else None
    size = int.from_bytes(trailer[1] or trailer[2], "big") if trailer else 0
    return creation[end - size : end] if 0 < size < end else b""


def _is_embedded(code: bytes, creation: bytes) -> bool:
    """Return whether creation code contains deployed code, apart from the immutables that solc's constructors fill in."""
    # The constructor's own code may start with the same bytes. It comes first.
    start = creation.rfind(code[:_ANCHOR_BYTES], 0, len(creation) - len(code) + _ANCHOR_BYTES)
    return code in creation or (start >= 0 and starts_with(code, creation[start : start + len(code)]))


def _without_metadata(code: bytes) -> bytes:
    """Remove solc's trailer: a small CBOR map, followed by its length in two bytes."""
    start = len(code) - 2 - int.from_bytes(code[-2:], "big")
    return code[:start] if 0 < start < len(code) - 2 and 0xA1 <= code[start] <= 0xA5 else code
