"""Changes single values in TOML text, and leaves its comments, order and line endings as they are."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import tomlkit

from primitives.settings.config_text import without_repetitions

Key = tuple[str | int, ...]
"""The path of a value: `("rpc_port",)`, or `("peers", 0, "port")`."""


def set_values(text: str, values: Mapping[Key, object]) -> str:
    """Return the TOML `text` with each key in `values` updated. Add missing top-level keys, and raise KeyError for a missing table."""
    document = tomlkit.parse(without_repetitions(text))
    missing = {}
    for (*path, name), value in values.items():
        table: Any = document
        for part in path:
            table = table[part]
        if not path and name not in table:
            missing[str(name)] = value
        elif table[name] != value:
            table[name] = value
    text = document.as_string()
    for name, value in missing.items():
        text = add_setting(text, name, value)
    return text


def add_setting(text: str, name: str, value: object, comment: str = "") -> str:
    """Return the TOML `text` with the top-level setting `name = value` as its new first line, followed by `comment`."""
    return tomlkit.dumps({name: value}).rstrip("\n") + comment + ("\r\n" if "\r\n" in text else "\n") + text


def remove_setting(text: str, name: str) -> str:
    """Return the TOML `text` without the top-level setting `name`. It is no error if the setting is absent."""
    document = tomlkit.parse(without_repetitions(text))
    document.pop(name, None)
    return document.as_string()


def comment_out(text: str, name: str, prefix: str = "# ") -> str:
    """Return the TOML `text` with `prefix` before each line of the top-level setting `name`."""
    document = tomlkit.parse(without_repetitions(text))
    setting: Any = document.item(name)
    # tomlkit has no way to replace a setting with a comment, but it writes the indentation before the key.
    setting.trivia.indent = prefix + setting.trivia.indent
    written = setting.as_string()
    text = document.as_string()
    start = text.index(written, text.index(setting.trivia.indent))
    return text[:start] + text[start:].replace(written, written.replace("\n", "\n" + prefix), 1)
