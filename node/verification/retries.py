"""Lets Hardhat 2 repeat a failed submission with all sources of its build (docs/guide/verifying.md#hardhat-2).

Hardhat 2 does that only if the status is exactly `BARE_FAILURE`, without a reason. Its requests have nothing that names it, so its
configuration opts in with the API key `API_KEY`. Only the first of two submissions gets the bare text. The second one gets the reason.
"""

from __future__ import annotations

from typing import TypeVar

from node.verification.limits import RESULTS_MAX

API_KEY = "hardhat2"
BARE_FAILURE = "Fail - Unable to verify"
Attempt = tuple[str | None, str]
"""The name of a client, or None for a local one, and the address that it submits."""
Key = TypeVar("Key")
Value = TypeVar("Value")


class Retries:
    """Tells the first submissions of Hardhat 2 from their repetitions."""

    def __init__(self) -> None:
        self._first: dict[str, Attempt] = {}
        """The first submissions, by `guid`."""
        self._expected: dict[Attempt, bool] = {}

    def note_submission(self, guid: str, attempt: Attempt) -> None:
        if not self._expected.pop(attempt, False):
            _add(self._first, guid, attempt)

    def invite(self, guid: str) -> bool:
        """Return whether a failed job was a first submission. If so, the next one for its address counts as the repetition."""
        if guid in self._first:
            _add(self._expected, self._first[guid], True)
        return guid in self._first


def _add(entries: dict[Key, Value], key: Key, value: Value) -> None:
    entries[key] = value
    if len(entries) > RESULTS_MAX:
        del entries[next(iter(entries))]
