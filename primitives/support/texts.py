"""Decoding of text files that users edit, and cleaning of text that comes from the network."""

from __future__ import annotations

import re
from pathlib import Path

_UNICODE = ("ascii", "utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "utf-32-le", "utf-32-be")
_CODE_PAGE = "cp1252"
_EXAMINED_BYTES_MAX = 16 * 1024 * 1024


def detect_encoding(content: bytes, *, allows_code_page: bool = False) -> str:
    """Return the encoding of a text file, given its content or its start. It is a form of Unicode, unless `allows_code_page` is set.

    A few letters do not tell code pages apart, so all are read as the Western one. That keeps ASCII and the no-break space,
    but can change other letters.
    """
    import chardet  # slow to import

    default = _CODE_PAGE if allows_code_page else "utf-8"
    encodings = {*_UNICODE, default}
    found = chardet.detect(
        content, max_bytes=_EXAMINED_BYTES_MAX, include_encodings=encodings, no_match_encoding=default, compat_names=False
    )
    # Text that starts with ASCII may continue in UTF-8.
    return (found["encoding"] or default).replace("ascii", "utf-8")


def decode_text(content: bytes, *, allows_code_page: bool = False) -> str:
    """Decode a text file, as editors, spreadsheets and shells save it.

    Set `allows_code_page` only if a wrong letter cannot change the result, because the caller validates all text that it uses.
    It never raises then. Leave it unset for free text, such as the paths in a configuration.

    Raises:
        ValueError: the content is not valid Unicode. The message names the line.
    """
    encoding = detect_encoding(content, allows_code_page=allows_code_page)
    try:
        return content.decode(encoding, errors="replace" if allows_code_page else "strict")
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        name = encoding.removesuffix("-sig").upper()
        raise ValueError(f"line {line} has a character that is not valid {name}: save the file in the encoding UTF-8") from error


def read_text(path: Path) -> str:
    """Read a text file with `decode_text`, ignoring the locale and keeping line endings. Raise OSError or ValueError on failure."""
    return decode_text(path.read_bytes())


def printable(text: str) -> str:
    """Replace line breaks and control characters with spaces, so that text from the network cannot control a terminal."""
    return text if text.isprintable() else "".join(character if character.isprintable() else " " for character in text)


def spreadsheet_text(text: str) -> str:
    """Escape a CSV cell so that spreadsheets do not run it as a formula. Text after `;` is escaped too, as some split cells there."""
    return re.sub(r'(^|;)(?=[ "]*[=+@-])', r"\1'", printable(text))
