"""The id of a restore: its time in UTC and a random part, such as `20261230-130512-6f3a`. A later restore has a greater id."""

from __future__ import annotations

import re
from datetime import UTC, datetime

RESTORE_ID_CHARACTERS = 20
_FORM = re.compile(r"([0-9]{4})([0-9]{2})([0-9]{2})-([0-9]{2})([0-9]{2})([0-9]{2})-[0-9a-f]{4}")


def make_restore_id(timestamp: int, random: bytes) -> str:
    """Return the id of a restore at a Unix time. `random` has two bytes."""
    return f"{datetime.fromtimestamp(timestamp, UTC):%Y%m%d-%H%M%S}-{random.hex()}"


def restore_timestamp(restore_id: str) -> int | None:
    """Return the Unix time of a restore, or None if the text is not a restore id."""
    found = _FORM.fullmatch(restore_id)
    if found is None:
        return None
    year, month, day, hour, minute, second = map(int, found.groups())
    try:
        return int(datetime(year, month, day, hour, minute, second, tzinfo=UTC).timestamp())
    except ValueError:
        return None
