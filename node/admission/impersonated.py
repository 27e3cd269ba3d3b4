"""Account impersonation on a development chain (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from primitives.errors import ControlReason, InvalidControl
from primitives.rules import NEWEST, VERSIONS, Rules
from shard.contracts import DEVELOPER, SYSTEM_ADDRESS
from shard.operations import is_protected

IMPERSONATED_MAX = 4096
"""Maximum number of accounts impersonated at once."""


class Impersonated:
    """The set of accounts that may send unsigned transactions. A restart clears the set, and snapshots do not include it."""

    def __init__(self, rules: Rules = VERSIONS[NEWEST]) -> None:
        self._rules = rules
        self._accounts: set[bytes] = set()
        self.everyone = False
        """If True, any account may send unsigned transactions, except the protocol's own system accounts."""
        self.operations: frozenset[bytes] = frozenset()
        """Hashes of the unsigned transactions that the node last created for calls like dev_setBalance.

        The pool accepts no other transaction from the reserved `DEVELOPER` account.
        """
        self._permitted: set[bytes] = set()

    def __contains__(self, address: bytes) -> bool:
        return address in self._accounts or (self.everyone and not is_protected(address, self._rules))

    def listed(self) -> list[bytes]:
        """Return the explicitly impersonated addresses, sorted."""
        return sorted(self._accounts)

    def may_send(self, address: bytes, transaction: bytes) -> bool:
        """Return whether `address` may send the transaction with this hash without signing it."""
        return transaction in self.operations if address == DEVELOPER else address in self or transaction in self._permitted

    @contextmanager
    def permitting(self, hashes: set[bytes]) -> Iterator[None]:
        """Allow these unsigned transactions inside the `with` block, even if their senders are not being impersonated."""
        self._permitted |= hashes
        try:
            yield
        finally:
            self._permitted -= hashes

    def require(self, address: bytes) -> None:
        """Raise InvalidControl (NOT_IMPERSONATED) unless the account is impersonated."""
        if address not in self:
            raise InvalidControl(
                ControlReason.NOT_IMPERSONATED,
                f"0x{address.hex()} is not impersonated, and this node holds no keys: call dev_impersonateAccount first, or sign "
                "the transaction and use eth_sendRawTransaction",
            )

    def require_unprotected(self, address: bytes) -> None:
        """Raise InvalidControl (IMPOSSIBLE) if the address is a system account that may not be impersonated."""
        if is_protected(address, self._rules) and not (address == SYSTEM_ADDRESS and self._rules.has_free_edits):
            raise InvalidControl(ControlReason.IMPOSSIBLE, f"0x{address.hex()} belongs to the protocol: it cannot be impersonated")

    def add(self, address: bytes) -> None:
        """Start impersonating an account. Raise InvalidControl for a protocol account (IMPOSSIBLE) or at the limit (TOO_MANY_ACCOUNTS)."""
        self.require_unprotected(address)
        if address not in self._accounts and len(self._accounts) >= IMPERSONATED_MAX:
            raise InvalidControl(
                ControlReason.TOO_MANY_ACCOUNTS, f"{IMPERSONATED_MAX} accounts are already impersonated: stop impersonating one first"
            )
        self._accounts.add(address)

    def remove(self, address: bytes) -> None:
        self._accounts.discard(address)
