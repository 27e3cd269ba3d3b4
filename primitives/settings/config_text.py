"""Parses the text of a node.toml. It is TOML, except that the setting `storage` may be repeated with an equal value.

Stored files have such a repetition if a script added the line that `genesis` or `up` had already written.
"""

from __future__ import annotations

import re
import tomllib
from typing import Any

_REPEATABLE = "storage"
_LINE = re.compile(rf"""^[ \t]*["']?{_REPEATABLE}["']?[ \t]*=.*\n?""", re.MULTILINE)


def parse_config(text: str) -> dict[str, Any]:
    """Return the settings in a node's configuration. Raise ValueError if the text is invalid."""
    try:
        return tomllib.loads(without_repetitions(text))
    except RecursionError as error:
        raise ValueError("its values are nested too deeply") from error


def without_repetitions(text: str) -> str:
    """Return the text with each repetition of `storage` commented out. Raise ValueError if a repetition has another value."""
    result = ""
    position = 0
    for line in _LINE.finditer(text):
        result += text[position : line.start()]
        result += f"# {line[0]}" if _is_repetition(result, line[0]) else line[0]
        position = line.end()
    return result + text[position:]


def _is_repetition(before: str, line: str) -> bool:
    """Return whether `line` repeats the setting in the text `before` it. A line inside a string or a table does not."""
    first = _value_in(before)
    second = _value_in(line)
    if first is None or second is None or _value_in(before + line) is not None:
        return False
    if first != second:
        raise ValueError(f"{_REPEATABLE} is set to both {first!r} and {second!r}: delete one of the two lines")
    return True


def _value_in(text: str) -> object:
    """Return the top-level value of `storage`, or None if the text has none or is not TOML."""
    try:
        return tomllib.loads(text).get(_REPEATABLE)
    except tomllib.TOMLDecodeError:
        return None
