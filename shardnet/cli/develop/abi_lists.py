"""Splits the text of an array or struct argument into the texts of its scalars.

Strings in a list have two readings. In cast's, a backslash is an ordinary character, and an unquoted string ends at the next comma. In the
other, double quotes enclose JSON, an unquoted string may have commas in brackets, and a line break counts as a space. This module refuses a
text if both readings fit and differ, so its result never differs from cast's.

`node/explorer/static/contract/lists.js` is the explorer's copy.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from typing import Any

from shard.contracts.artefacts import abi_type
from shardnet.client.abis.values import shortened

Parameter = dict[str, Any]
Texts = str | list["Texts"]
"""The text of a scalar without its quotes, or the members of an array or struct."""

SPACES = "\t\n\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))
"""Unicode's white space."""
QUOTED = re.compile(r""""[^"]*"|'[^']*'""")
_JSON_QUOTED = re.compile(r""""(?:[^"\\]|\\.)*"|'[^']*'""")
_UNQUOTED = re.compile(r"""[^,()\[\]"'](?:[^,()\[\]]|\([^()]*\)|\[[^\[\]]*\])*""")
_CAST_UNQUOTED = {"]": re.compile(r"""[^,\]"'][^,\]]*"""), ")": re.compile(r"""[^,)"'][^,)]*""")}


def is_list(parameter: Parameter) -> bool:
    """Return whether a parameter is an array or a struct."""
    return bool(parameter["type"] == "tuple" or parameter["type"].endswith("]"))


def member_of(parameter: Parameter, index: int) -> Parameter:
    """Return the parameter of an array's elements, or of the field `index` of a struct."""
    kind = parameter["type"]
    return dict(parameter["components"][index]) if kind == "tuple" else {**parameter, "type": kind[: kind.rindex("[")]}


def split_list(parameter: Parameter, text: str) -> Texts:
    """Return the members of an array or struct, nested like its type. Raise ValueError if `text` is malformed or ambiguous."""
    as_cast = None
    with suppress(ValueError):
        as_cast = _Reader(text, is_cast=True).read(parameter)
    try:
        members = _Reader(text, is_cast=False).read(parameter)
    except ValueError:
        if as_cast is None:
            raise
        return as_cast
    if as_cast not in (None, members):
        problem = f"{shortened(text, 80)!r} is ambiguous, because cast would read other strings"
        raise ValueError(f"{problem}: put each string in single quotes, without escapes, and write no line breaks between them")
    return members


class _Reader:
    """One reading of one argument."""

    def __init__(self, text: str, *, is_cast: bool) -> None:
        self._text = text.strip(SPACES)
        self._is_cast = is_cast
        self._at = 0

    def read(self, parameter: Parameter) -> Texts:
        members = self._list(parameter)
        if self._at < len(self._text):
            raise self._malformed(parameter)
        return members

    def _list(self, parameter: Parameter) -> Texts:
        kind = parameter["type"]
        is_struct = kind == "tuple"
        size = str(len(parameter["components"])) if is_struct else kind[kind.rindex("[") + 1 : -1]
        length = int(size) if size else None
        close = ")" if is_struct and self._skip("(") else "]"
        if close == "]" and not self._skip("["):
            raise self._malformed(parameter)
        members: list[Texts] = []
        while not self._skip(close):
            if members and not self._skip(","):
                raise self._malformed(parameter)
            if members and not is_struct and self._skip(close):
                break
            if len(members) == length:
                raise self._wrong_length(parameter, size)
            member = member_of(parameter, len(members))
            value = self._list(member) if is_list(member) else self._scalar(member, close)
            if value is None:
                raise self._malformed(parameter)
            members.append(value)
        if length not in (None, len(members)):
            raise self._wrong_length(parameter, size)
        return members

    def _scalar(self, parameter: Parameter, close: str) -> str | None:
        is_cast = self._is_cast and parameter["type"] == "string"
        self._skip_spaces(is_cast=is_cast)
        if quoted := self._match(QUOTED if is_cast else _JSON_QUOTED):
            try:
                return quoted[1:-1] if is_cast or quoted[0] == "'" else str(json.loads(quoted))
            except ValueError:
                return None
        unquoted = self._match(_CAST_UNQUOTED[close] if is_cast else _UNQUOTED)
        return unquoted.rstrip(SPACES) if unquoted else None

    def _skip(self, mark: str) -> bool:
        """Skip spaces, and then `mark` if it follows. Return whether it did."""
        self._skip_spaces(is_cast=self._is_cast)
        is_next = self._text.startswith(mark, self._at)
        self._at += len(mark) if is_next else 0
        return is_next

    def _skip_spaces(self, *, is_cast: bool) -> None:
        while self._at < len(self._text) and self._text[self._at] in (" \t" if is_cast else SPACES):
            self._at += 1

    def _match(self, pattern: re.Pattern[str]) -> str:
        found = pattern.match(self._text, self._at)
        self._at = found.end() if found else self._at
        return found[0] if found else ""

    def _malformed(self, parameter: Parameter) -> ValueError:
        expected = "a struct: write it as '(1,2)'" if parameter["type"] == "tuple" else "a list: write it as '[1,2]'"
        hint = ", with quotes around a string that is empty or has commas or brackets" if "string" in abi_type(parameter) else ""
        return ValueError(f"{shortened(self._text, 80)!r} is not {expected}{hint}")

    def _wrong_length(self, parameter: Parameter, size: str) -> ValueError:
        values = "1 value" if size == "1" else f"{size} values"
        return ValueError(f"{shortened(self._text, 80)!r} does not fit: give {values} for a {abi_type(parameter)}")
