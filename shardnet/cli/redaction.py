"""Removes secrets from a command's error, which may end up in a public log. An error quotes an argument that is in the wrong place."""

from __future__ import annotations

import re
from collections.abc import Sequence

from primitives.settings.phrases import resembles_phrase

HIDDEN = "..."
_LONG_WORD = re.compile(r"(?<![0-9a-z])(?:0x)?([0-9a-z]{56,70})(?![0-9a-z])")
"""Matches a word of about a key's length, because a mistyped key is still a secret."""
_PADDING = "0" * 8
"""A number or an address in 32 bytes starts with these digits, and a random key does not."""
_DIGITS = re.compile(r"[0-9a-fA-F]{8,}")


def without_phrases(message: str, arguments: Sequence[str]) -> str:
    """Return `message` without the arguments that may be a mnemonic."""
    for value in filter(resembles_phrase, (argument.rpartition("=")[2] for argument in arguments)):
        for form in (value, repr(value)[1:-1]):
            message = message.replace(form, HIDDEN).replace(" ".join(form.split()), HIDDEN)
    return message


def without_keys(message: str, arguments: Sequence[str]) -> str:
    """Return `message` without the arguments that may be a private key, also if it quotes them in part or in another case."""
    words = _LONG_WORD.finditer(" ".join(arguments).lower())
    keys = " ".join(word[1] for word in words if not word[0].isdecimal() and not word[1].startswith(_PADDING))
    return _DIGITS.sub(lambda digits: HIDDEN if digits[0].lower() in keys else digits[0], message)
