"""Keeps a project's secrets out of the error of a failed script, which often ends up in a public log.

Forge hides a key only in its own cheatcodes. Its traces show one that a script passes on, such as through a configuration contract.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from shardnet.client.endpoints import HIDDEN, public_url

_KEY = re.compile(r"\b(?:0x)?([0-9a-fA-F]{64})\b")
_KEY_MIN = 2**160
"""Smaller words are padded addresses or amounts."""
_PHRASE = re.compile(r"\b[a-z]{3,8}(?: [a-z]{3,8}){11,23}\b")
_URL = re.compile(r"""(?:http|ws)s?://[^\s"')]+""")


def without_secrets(text: str, values: Iterable[str], folder: Path) -> str:
    """Hide the credentials of all URLs, and the keys and phrases that occur in `values`, or in a `.env` file in or above `folder`."""
    sources = list(values)
    for path in (each / ".env" for each in (folder, *folder.parents)):
        with suppress(OSError):
            if path.is_file():
                sources.append(path.read_text(errors="replace"))
    source = "\n".join(sources)
    keys = [key for key in _KEY.findall(source) if int(key, 16) >= _KEY_MIN]
    for secret in (*keys, *(str(int(key, 16)) for key in keys), *_PHRASE.findall(source)):
        text = re.sub(secret, HIDDEN, text, flags=re.IGNORECASE)
    return _URL.sub(lambda url: public_url(url[0]), text)
