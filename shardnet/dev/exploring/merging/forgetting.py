"""Decides what the keys of a search may still forget. It only ever remembers more."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass

from shard.contracts import INBOX, OUTBOX, SYSTEM_ADDRESS
from shardnet.dev.exploring.model.keys import Observed

Holder = tuple[int, bytes]
"""A shard, and an account on it."""
_SYSTEM_EMITTERS = {OUTBOX, INBOX, SYSTEM_ADDRESS}
"""The logs of these accounts show the amounts of refunds."""


@dataclass(slots=True)
class _Margin:
    """Bounds the difference between the balances of one account in states that have merged."""

    charge_max: int = 0
    """The most wei that were forgotten in one block."""
    blocks_max: int = 0
    spare_min: float = math.inf
    """The fewest wei that the account had beyond a payment."""

    @property
    def is_too_small(self) -> bool:
        """Whether the account might afford a payment in only some of the merged states."""
        return self.charge_max > 0 and self.spare_min < self.charge_max * self.blocks_max


class Forgetting:
    """Shared by all shards and all attempts of one search. An attempt is invalid once `revision` has changed."""

    def __init__(self) -> None:
        self.revision = 0
        self.exact_reason: str | None = None
        """Why nothing may be forgotten. It completes "because"."""
        self.identities_reason: str | None = None
        """Why the ids and the order of pending jobs must be remembered."""
        self.shared: set[Holder] = set()
        """The accounts whose balances depend on the gas of jobs or deliveries. They are exact only if everything is."""
        self.has_exact_fees = False
        """Whether an account whose balance is remembered has paid for gas."""
        self._exact: set[Holder] = set()
        self._margins: dict[Holder, _Margin] = {}
        self._balance_reason: str | None = None

    @property
    def reason(self) -> str | None:
        """The main reason why fewer states merge than could, or None."""
        return self.exact_reason or self.identities_reason or self._balance_reason

    def remember_all(self, reason: str) -> None:
        """Use exact keys."""
        if self.exact_reason is None:
            self.exact_reason = reason
            self.revision += 1

    def remember_identities(self, reason: str) -> None:
        """Keep states apart if their pending jobs differ in their ids or in their order of arrival."""
        if self.identities_reason is None:
            self.identities_reason = reason
            self.revision += 1

    def remember_balance(self, holder: Holder, reason: str) -> None:
        """Keep an account's exact balance. `reason` is completed by the account."""
        reason = f"{reason} 0x{holder[1].hex()} on shard {holder[0]}"
        if holder in self.shared:
            self.remember_all(reason)
        elif holder not in self._exact:
            self._exact.add(holder)
            if self.has_forgotten(holder):
                self._balance_reason = self._balance_reason or reason
                self.revision += 1

    def remember_observed(self, observed: Iterable[Observed]) -> None:
        """Remember whatever the logs and blocks depend on that steps and checks have read."""
        for each in observed:
            if each.has_head or each.has_history:
                self.remember_all("a step or check reads a block, or an earlier receipt or state")
            elif each.emitters & _SYSTEM_EMITTERS:
                self.remember_all("a step or check reads the logs of a system contract")
            elif each.emitters:
                self.remember_identities("a step or check reads logs, whose transaction hashes depend on the ids of jobs")

    def has_forgotten(self, holder: Holder) -> bool:
        """Return whether any key may have lacked a part of an account's balance."""
        return holder in self.shared or (holder in self._margins and self._margins[holder].charge_max > 0)

    def may_forget(self, holder: Holder, wei: int, blocks: int) -> bool:
        """Return whether a key may ignore a payment or refund for gas, in a shard's block number `blocks` since the start."""
        if holder in self._exact:
            self.has_exact_fees = True
            return False
        margin = self._margins.setdefault(holder, _Margin())
        margin.charge_max = max(margin.charge_max, wei)
        margin.blocks_max = max(margin.blocks_max, blocks)
        self._check(holder, margin)
        return True

    def note_spare(self, holder: Holder, wei: int) -> None:
        """Note how much an account would have left after a payment. It is negative if the account cannot pay."""
        margin = self._margins.setdefault(holder, _Margin())
        margin.spare_min = min(margin.spare_min, wei)
        self._check(holder, margin)

    def _check(self, holder: Holder, margin: _Margin) -> None:
        if margin.is_too_small:
            self.remember_balance(holder, "fees may use up the coins of")
