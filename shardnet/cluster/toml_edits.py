"""Changes single values in TOML text, and leaves its comments, order and line endings as they are."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Mapping
from typing import Any

import tomli_w

Key = tuple[str | int, ...]
"""The path of a value: `("rpc_port",)`, or `("peers", 0, "port")`."""

_STRING = r""""{3}(?:\\.|[^\\])*?"{3,5}|'{3}.*?'{3,5}|"(?:\\.|[^"\\])*"|'[^']*\'"""
_TOKEN = re.compile(rf"#[^\n]*|{_STRING}|=[ \t]*(?P<value>{_STRING}|[\w.:+-]+)", re.DOTALL)
"""Matches comments and strings too, so that an equals sign inside them is skipped."""


def set_values(text: str, values: Mapping[Key, object]) -> str:
    """Return `text` with these strings and numbers. A missing top-level key is added. Raise KeyError for any other missing key."""
    old, spans = tomllib.loads(text), _find_values(text)
    for key in sorted(values.keys() & spans.keys(), key=spans.__getitem__, reverse=True):
        if _value_at(old, key) != values[key]:
            text = text[: spans[key][0]] + _literal(values[key]) + text[spans[key][1] :]
    for key, value in values.items():
        if key not in spans:
            if len(key) > 1 or key[0] in old:
                raise KeyError(key[-1])
            text = add_setting(text, str(key[0]), value)
    return text


def add_setting(text: str, name: str, value: object, comment: str = "") -> str:
    """Return `text` with a new first line, where a key is outside every table. `comment` is appended to the line."""
    return f"{name} = {_literal(value)}{comment}" + ("\r\n" if "\r\n" in text else "\n") + text


def comment_out(text: str, name: str) -> str:
    """Return `text` with the lines of a top-level string or number turned into comments."""
    start, end = _find_values(text)[(name,)]
    start = text.rfind("\n", 0, start) + 1
    return text[:start] + "# " + text[start:end].replace("\n", "\n# ") + text[end:]


def _find_values(text: str) -> dict[Key, tuple[int, int]]:
    """Return where the string, number or boolean of each key is. The parser finds the keys, in a copy whose values are their indices."""
    spans: list[tuple[int, int]] = []

    def numbered(token: re.Match[str]) -> str:
        if token["value"] is None:
            return token[0]
        spans.append(token.span("value"))
        return f"= {len(spans) - 1}"

    found: dict[Key, tuple[int, int]] = {}
    pending: list[tuple[Key, Any]] = [((), tomllib.loads(_TOKEN.sub(numbered, text)))]
    while pending:
        key, value = pending.pop()
        if isinstance(value, dict | list):
            pending += [((*key, part), each) for part, each in (value.items() if isinstance(value, dict) else enumerate(value))]
        elif isinstance(key[-1], str):
            found[key] = spans[value]
    return found


def _value_at(document: Any, key: Key) -> object:
    for part in key:
        document = document[part]
    return document


def _literal(value: object) -> str:
    return tomli_w.dumps({"v": value}).removeprefix("v = ").rstrip("\n")
