"""The id of a restore: its time in UTC and a random part, such as `20261230-130512-6f3a`. A later restore has a greater id."""

from __future__ import annotations

import re

RESTORE_ID_CHARACTERS = 20
_FORM = re.compile(r"[0-9]{8}-[0-9]{6}-[0-9a-f]{4}")


def is_restore_id(text: str) -> bool:
    """Return whether `text` has the form of a restore id."""
    return _FORM.fullmatch(text) is not None
