"""Keeps a project's secrets out of the error of a failed script, which often ends up in a public log.

Forge hides a key only in its own cheatcodes. Its traces show one that a script passes on, such as through a configuration contract.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

from primitives.support.texts import decode_text
from shardnet.client.endpoints import HIDDEN, public_url

_KEY = re.compile(r"\b(?:0x)?([0-9a-fA-F]{64})\b")
_KEY_MIN = 2**160
"""Smaller words are padded addresses or amounts."""
_KEY_LIMIT = 2**256 - 2**128
"""Larger words exceed the order of the curve. They are negative numbers or unlimited amounts."""
_DECIMAL_KEY = re.compile(r"\b[0-9]{49,78}\b")
_CALL_DATA = re.compile(r"(?:0x)?[0-9a-fA-F]{8}((?:[0-9a-fA-F]{64})+)")
_PHRASE = re.compile(r"\b[a-z]{3,8}(?: [a-z]{3,8}){11,23}\b")
_URL = re.compile(r"""(?:http|ws)s?://[^\s"')]+""")


def values_of_call(call: Sequence[str]) -> list[str]:
    """Return the texts in which a script's call may have a secret. For call data, those are its words and the strings in them."""
    if (data := _CALL_DATA.fullmatch(call[0])) is None:
        return list(call)
    words = re.findall(".{64}", data[1])
    # A string's length is left out, because it may look like the string's first letter.
    strings = b"".join(bytes.fromhex(word) if int(word, 16) >= _KEY_MIN else b"\n" for word in words)
    return [*words, strings.decode("ascii", errors="replace")]


def without_secrets(text: str, values: Iterable[str], folder: Path) -> str:
    """Hide the credentials of all URLs, and the keys and phrases that occur in `values`, or in a `.env` file in or above `folder`."""
    sources = list(values)
    for path in (each / ".env" for each in (folder, *folder.parents)):
        with suppress(OSError):
            if path.is_file():
                sources.append(decode_text(path.read_bytes(), allows_code_page=True))
    source = "\n".join(sources)
    numbers = [*(int(key, 16) for key in _KEY.findall(source)), *map(int, _DECIMAL_KEY.findall(source))]
    keys = [number for number in numbers if _KEY_MIN <= number < _KEY_LIMIT]
    for secret in (*(f"{key:064x}" for key in keys), *map(str, keys), *_PHRASE.findall(source)):
        text = re.sub(secret, HIDDEN, text, flags=re.IGNORECASE)
    return _URL.sub(lambda url: public_url(url[0]), text)
