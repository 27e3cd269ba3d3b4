"""Records the transactions that an application has signed, so that it finds them again after a crash."""

from __future__ import annotations

from pathlib import Path

import msgspec

from primitives.errors import UserError
from primitives.support.stored_values import from_json
from shardnet.client.files import replace_file


class Call(msgspec.Struct, frozen=True):
    """The recipient, data and value of a transaction."""

    to: str
    data: bytes
    value: int


class Pending(msgspec.Struct):
    """All transactions that were signed with one nonce. At most one of them gets into a block."""

    job: str | None
    """The name of the job that sent the transactions. None for an empty transaction that only fills the nonce."""
    nonce: int
    call: Call
    gas: int
    max_fee: int = 0
    tip: int = 0
    hashes: list[str] = []
    """Hashes of the transactions signed for `call`, oldest first. They differ only in their fees and gas limits."""
    earlier: list[str] = []
    """Hashes of the transactions signed with this nonce for earlier calls, which `call` has replaced."""


class Journal:
    """The pending transactions of one account on one chain, by nonce. Without a path, they are kept only in memory."""

    def __init__(self, path: Path | None, owner: str) -> None:
        """Load the pending transactions of `owner` from the journal file, if it exists. `owner` identifies an account and its chain."""
        self._path = path
        self._owner = owner
        self.entries: dict[int, Pending] = {}
        if path is None:
            return
        try:
            stored = from_json(path.read_bytes(), dict[str, list[Pending]])
        except FileNotFoundError:
            return
        except (OSError, ValueError) as error:
            raise UserError(f"cannot read {path}, the list of pending transactions: move the file aside once they are mined") from error
        self.entries = {entry.nonce: entry for entry in stored.get(owner, [])}

    def of_job(self, job: str) -> Pending | None:
        return next((entry for entry in self.entries.values() if entry.job == job), None)

    def remove(self, entry: Pending) -> None:
        if self.entries.get(entry.nonce) is entry:
            del self.entries[entry.nonce]
            self.save()

    def save(self) -> None:
        if self._path is None:
            return
        try:
            self._path.parent.mkdir(parents=True, exist_ok=True)
            replace_file(self._path, msgspec.json.encode({self._owner: list(self.entries.values())}).decode(), mode=0o600)
        except OSError as error:
            raise UserError(f"cannot save the pending transactions to {self._path} ({error.strerror}): make it writable") from error
