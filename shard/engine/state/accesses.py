"""Account state for simulated calls, and access recording for eth_createAccessList."""

from __future__ import annotations

from collections.abc import Set
from typing import Protocol

from shard.engine.interface import NodeReader
from shard.engine.state.accounts import Accounts
from shard.views import AccessList


class AccessRecorder(Protocol):
    """Observer of the accesses of a message that runs natively. The native interpreter tracks warm accounts and slots itself."""

    def note_address(self, address: bytes, *, is_listed: bool, accessor: bytes | None = None) -> None:
        """Record an access to an account. `is_listed` is False if the instruction ran out of gas before the account became warm.

        `accessor` is the contract that has made the access, if it is known to be the only one.
        """

    def note_slot(self, address: bytes, slot: int) -> None:
        """Record an access to a storage slot."""


class SimulatedAccounts(Accounts):
    """Account state for simulated calls. State overrides can make balances and nonces overflow, so both wrap around, as in geth."""

    def set_balance(self, address: bytes, balance: int) -> None:
        super().set_balance(address, balance % 2**256)

    def set_nonce(self, address: bytes, nonce: int) -> None:
        super().set_nonce(address, nonce % 2**64)


class AccessListAccounts(SimulatedAccounts):
    """Account state that records the addresses and slots that a transaction accesses, even in frames that fail."""

    def __init__(self, reader: NodeReader, state_root: bytes) -> None:
        super().__init__(reader, state_root)
        self._found: dict[bytes, set[int]] = {}
        self._implicitly_warm: set[bytes] = set()

    def access_list(self, warm: Set[bytes]) -> AccessList:
        """Return the recorded accesses as an access list.

        Omit an address that would be warm anyway, unless its storage was accessed.
        """
        skipped = warm | self._implicitly_warm
        return tuple(
            (address, tuple(slot.to_bytes(32, "big") for slot in sorted(slots)))
            for address, slots in sorted(self._found.items())
            if slots or address not in skipped
        )

    def end_transaction(self) -> None:
        self._found.clear()
        self._implicitly_warm.clear()
        super().end_transaction()

    def note_address(self, address: bytes, *, is_listed: bool, accessor: bytes | None = None) -> None:
        if is_listed:
            self._found.setdefault(address, set())

    def note_slot(self, address: bytes, slot: int) -> None:
        self._found.setdefault(address, set()).add(slot)

    def mark_address_warm(self, address: bytes) -> None:
        self.note_address(address, is_listed=True)
        super().mark_address_warm(address)

    def mark_storage_warm(self, address: bytes, slot: int) -> None:
        self.note_slot(address, slot)
        super().mark_storage_warm(address, slot)

    def set_code(self, address: bytes, code: bytes) -> None:
        self._implicitly_warm.add(address)
        super().set_code(address, code)

    def set_nonce(self, address: bytes, nonce: int) -> None:
        if not self.get_nonce(address):
            # This is a contract being created, which may end up without code, or a first-time sender. Both are warm anyway.
            self._implicitly_warm.add(address)
        super().set_nonce(address, nonce)
