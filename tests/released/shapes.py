"""The names and types of the fields of JSON responses, inferred from examples."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable
from typing import Any

from tests.released.kept import differs

_SIZED = {40: "20 bytes", 64: "32 bytes", 512: "256 bytes"}
_LARGE = frozenset({"r", "s"})
"""Numbers that usually have as many digits as a hash."""
_BYTES = frozenset({
    "accountProof", "code", "data", "error", "extraData", "input", "memory", "output", "proof", "publicKey", "randaoReveal", "returnData",
    "returnValue", "signature", "debug_getRawBlock", "debug_getRawHeader", "debug_getRawReceipts", "debug_getRawTransaction", "eth_call",
    "eth_getCode", "eth_getRawTransactionByHash", "eth_getRawTransactionByBlockHashAndIndex", "eth_getRawTransactionByBlockNumberAndIndex",
    "ots_getTransactionError", "forkId", "header", "load", "raw", "successor",
})  # fmt: skip
"""Fields and methods that give bytes of any length; their digits alone do not tell them from a number."""
_WORDS = frozenset({"event", "method", "outcome", "state", "status", "step", "type"})
"""Fields whose text is one of a few words, which programs compare."""
_IS_VALUE = re.compile(r"0x[0-9a-fA-F]+|\d+")
"""Names that are values themselves: an object by address, slot or nonce."""
ABSENT = "absent"


class Shape:
    """The common structure of several examples of one response."""

    def __init__(self, words: Collection[str] = ()) -> None:
        self._words = _WORDS.union(words)
        self._kinds: dict[str, set[str]] = defaultdict(set)
        self._seen: Counter[str] = Counter()
        self._parents: dict[str, str] = {}

    def add(self, value: Any, place: str = "result", name: str = "") -> None:
        """Add an example."""
        self._kinds[place].add(_kind(value, name, self._words))
        self._seen[place] += 1
        if isinstance(value, dict):
            self._seen[place + ".*"] += 1
            for member, inner in value.items():
                is_value = _IS_VALUE.fullmatch(member) is not None
                below = f"{place}.{'*' if is_value else member}"
                if not is_value:
                    self._parents[below] = place + ".*"
                self.add(inner, below, member)
        elif isinstance(value, list):
            for inner in value:
                self.add(inner, place + "[]", name)

    def fields(self) -> dict[str, str]:
        """Return each field's types by place. They include "absent" if some examples lack the field."""
        return {place: " or ".join(sorted(self._kinds_of(place))) for place in sorted(self._kinds)}

    def _kinds_of(self, place: str) -> set[str]:
        kinds, parent = set(self._kinds[place]), self._parents.get(place)
        if parent is not None and self._seen[place] < self._seen[parent]:
            kinds.add(ABSENT)
        return kinds


def _kind(value: Any, name: str, words: Collection[str]) -> str:
    if isinstance(value, str):
        return _text_kind(value, name, words)
    kinds = {bool: "boolean", int: "integer", float: "number", dict: "object", list: "array", type(None): "null"}
    return kinds[type(value)]


def _text_kind(text: str, name: str, words: Collection[str]) -> str:
    if not re.fullmatch(r"0x[0-9a-fA-F]*", text):
        return f"'{text}'" if name in words else "text"
    digits = text[2:]
    if name in _BYTES:
        return "bytes"
    if len(digits) in _SIZED and name not in _LARGE:
        return _SIZED[len(digits)]
    return "bytes" if not digits or (digits[0] == "0" and len(digits) > 1) else "quantity"


def shape_of(examples: Iterable[Any], name: str = "", words: Collection[str] = ()) -> dict[str, str]:
    """Return the fields of the examples. `name` is the method that returned them, and `words` lists further fields like `_WORDS`."""
    shape = Shape(words)
    for example in examples:
        shape.add(example, name=name.partition(" ")[0])
    return shape.fields()


def strange(old: Any, new: Any) -> str:
    """Describe the change if a client written for a field's old types cannot handle the new ones. See `kept.compare`."""
    if not isinstance(old, str) or not isinstance(new, str):
        return differs(old, new)
    known, found = set(old.split(" or ")), set(new.split(" or "))
    if "number" in known:
        found.discard("integer")
    lost = {kind for kind in known - found if kind.startswith("'")}
    return f"was {old} and is {new}" if found - known or lost else ""
