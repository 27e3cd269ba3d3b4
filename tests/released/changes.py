"""Reads `changes.txt`, which lists the deliberate breaks with the last release.

A line is `FAILURE | ENTRY`. FAILURE is the line that a test reports, in which `*` stands for any text. ENTRY is the bold opening of the
changelog's entry that tells users what to do.
"""

import re
from typing import NamedTuple

from tests.released.history import LAST, RECORDS

CHANGES = RECORDS / LAST / "changes.txt"
HEADER = "# Deliberate breaks, one per line: the failure's line, where * stands for any text | the bold opening of its changelog entry\n"


class Change(NamedTuple):
    """A deliberate break."""

    failure: str
    entry: str

    def covers(self, failure: str) -> bool:
        return re.fullmatch(".*".join(map(re.escape, self.failure.split("*"))), failure) is not None

    def is_below(self, place: str) -> bool:
        return self.failure.startswith((f"{place} > ", f"{place}: "))


def listed() -> list[Change]:
    """Return the deliberate breaks."""
    return [_parse(line) for line in CHANGES.read_text().splitlines() if line and not line.startswith("#")]


def _parse(line: str) -> Change:
    found = re.fullmatch(r"(\w+ > [^*].*|\w+ > \*.+) \| (\S.*)", line)
    assert found, f"{line}\nWrite KIND > PLACE: PROBLEM | CHANGELOG ENTRY"
    return Change(*found.groups())
