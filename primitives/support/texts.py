"""Decoding of text files that users edit, and cleaning of text that comes from the network."""

from __future__ import annotations

import json
import re
from pathlib import Path


def decode_text(content: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, with or without a byte-order mark, as Windows editors and shells write it.

    Raises:
        ValueError: the content is not valid in the detected encoding. The message names the line.
    """
    encoding = json.detect_encoding(content)  # by the byte-order mark or zero bytes; the first character must be ASCII
    try:
        return content.decode(encoding)
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        name = encoding.removesuffix("-sig").upper()
        raise ValueError(f"line {line} has a character that is not valid {name}: save the file in the encoding UTF-8") from error


def decode_leniently(content: bytes) -> str:
    """Decode as `decode_text` does, or else in the Western code page of Windows. The caller must validate all text that it uses."""
    try:
        return decode_text(content)
    except ValueError:
        return content.decode("cp1252", errors="replace")


def read_text(path: Path) -> str:
    """Read a text file with `decode_text`, ignoring the locale and keeping line endings. Raise OSError or ValueError on failure."""
    return decode_text(path.read_bytes())


def printable(text: str) -> str:
    """Replace line breaks and control characters with spaces, so that text from the network cannot control a terminal."""
    return text if text.isprintable() else "".join(character if character.isprintable() else " " for character in text)


def spreadsheet_text(text: str) -> str:
    """Escape a CSV cell so that spreadsheets do not run it as a formula. Text after `;` is escaped too, as some split cells there."""
    return re.sub(r'(^|;)(?=[ "]*[=+@-])', r"\1'", printable(text))
