"""Parses a function's signature in the notation of cast, such as `balanceOf(address owner)(uint)`, into an ABI entry."""

from __future__ import annotations

import re

from primitives.errors import UserError
from shardnet.client.abis.formats import TUPLE_DEPTH_MAX, TYPE_CHARACTERS_MAX
from shardnet.client.abis.system import Entry
from shardnet.client.abis.values import shortened

NAME = re.compile(r"[A-Za-z_$][\w$]*", re.ASCII)
_TOKEN = re.compile(r"[\w$]+|\[\s*\d*\s*\]|\S", re.ASCII)
_DIMENSION = re.compile(r"\[([1-9]\d{0,8})?\]", re.ASCII)
_ALIASES = {"uint": "uint256", "int": "int256"}
_TYPES = {
    *("address", "bool", "string", "bytes", "function"),
    *(f"bytes{size}" for size in range(1, 33)),
    *(f"{kind}{bits}" for kind in ("uint", "int") for bits in range(8, 257, 8)),
}
_LOCATIONS = ("memory", "calldata", "storage")
_MODIFIERS = ("external", "public", "view", "pure", "payable", "nonpayable", "virtual", "override")


class BadCall(UserError):
    """Raised when a function or its arguments cannot be turned into a call. No transaction was sent."""

    exit_code = 2


def parse_signature(text: str) -> Entry:
    """Return the ABI entry of a signature. It has "outputs" only if the signature lists them. Raise BadCall if it is malformed."""
    try:
        return _Parser(text).function()
    except ValueError as error:
        raise BadCall(f"{shortened(text, 80)!r} is not a function's name or signature: {error}") from None


class _Parser:
    def __init__(self, text: str) -> None:
        self._tokens = ["".join(token.split()) for token in reversed(_TOKEN.findall(text))]

    def function(self) -> Entry:
        self._take("function")
        name = self._take_matching(NAME)
        if not name:
            raise self._malformed()
        entry: Entry = {"type": "function", "name": name, "inputs": self._parameters(0)}
        while self._take(*_MODIFIERS):
            pass
        if self._take("returns") or self._tokens:
            entry["outputs"] = self._parameters(0)
        if self._tokens:
            raise self._malformed()
        return entry

    def _parameters(self, depth: int) -> list[Entry]:
        if depth > TUPLE_DEPTH_MAX:
            raise ValueError(f"nest structs at most {TUPLE_DEPTH_MAX} deep")
        if not self._take("("):
            raise self._malformed()
        parameters: list[Entry] = []
        has_comma = True
        while not self._take(")"):
            if not has_comma:
                raise self._malformed()
            parameters.append(self._parameter(depth))
            has_comma = bool(self._take(","))
        return parameters

    def _parameter(self, depth: int) -> Entry:
        parameter: Entry = {}
        word = self._take_matching(NAME)
        kind = _ALIASES.get(word, word or "tuple")
        if kind == "tuple":
            parameter["components"] = self._parameters(depth + 1)
        elif kind not in _TYPES:
            advice = "write a contract as address, an enum as uint8, and a struct as its fields, like (uint256,bool)"
            raise ValueError(f"{shortened(kind, 40)} is not an ABI type; {advice}")
        elif kind == "address":
            self._take("payable")
        while len(kind) <= TYPE_CHARACTERS_MAX and (dimension := self._take_matching(_DIMENSION)):
            kind += dimension
        self._take(*_LOCATIONS)
        return parameter | {"type": kind, "name": self._take_matching(NAME)}

    def _take(self, *words: str) -> str:
        """Consume and return the next token if it is one of `words`. Otherwise return an empty string."""
        return self._tokens.pop() if self._tokens and self._tokens[-1] in words else ""

    def _take_matching(self, pattern: re.Pattern[str]) -> str:
        return self._tokens.pop() if self._tokens and pattern.fullmatch(self._tokens[-1]) else ""

    def _malformed(self) -> ValueError:
        return ValueError("write it like buy, 'buy(uint256)' or 'sold()(uint256)', and put the arguments after it")
