"""geth's prestateTracer: the state that a transaction touches, before and after it runs."""

from __future__ import annotations

from typing import Any

import msgspec
from eth.abc import ComputationAPI, MessageAPI

from primitives.headers import EMPTY_CODE_HASH
from shard.engine.interface import Meter, NodeReader
from shard.engine.reference.tracing.computation import InboundTracedComputation, TracedComputation
from shard.engine.reference.tracing.tracer import TraceBudget, TracedTransaction
from shard.engine.state.accesses import SimulatedAccounts
from shard.engine.state.account import DELEGATION_PREFIX, EMPTY_ACCOUNT, Account, is_delegation
from shard.views import TraceConfig

ACCOUNT_BYTES = 160
"""Estimated size of an account in JSON, without code and storage."""
SLOT_BYTES = 140
_encode = msgspec.json.Encoder().encode
_Body = dict[str, Any]


class TouchedAccounts(SimulatedAccounts):
    """Account state that records every address and storage slot that goes through the warm/cold access tracking of EIP-2929."""

    def __init__(self, reader: NodeReader, state_root: bytes) -> None:
        super().__init__(reader, state_root)
        self.touched: dict[bytes, set[int]] = {}

    def is_address_warm(self, address: bytes) -> bool:
        self.touched.setdefault(address, set())
        return super().is_address_warm(address)

    def mark_address_warm(self, address: bytes) -> None:
        self.touched.setdefault(address, set())
        super().mark_address_warm(address)

    def is_storage_warm(self, address: bytes, slot: int) -> bool:
        self.note_slot(address, slot)
        return super().is_storage_warm(address, slot)

    def note_address(self, address: bytes, *, is_listed: bool, accessor: bytes | None = None) -> None:
        """Record that the transaction has accessed an account, whether or not it could pay for that."""
        self.touched.setdefault(address, set())

    def note_slot(self, address: bytes, slot: int) -> None:
        """Record that the transaction has accessed a slot."""
        self.touched.setdefault(address, set()).add(slot)

    def before_transaction(self) -> tuple[dict[bytes, Account | None], dict[tuple[bytes, int], int]]:
        """Return the values that the changed accounts and storage slots had before this transaction.

        If an account's whole storage was deleted, only the slots that the transaction accessed are included.
        """
        accounts: dict[bytes, Account | None] = {}
        words: dict[tuple[bytes, int], int] = {}
        wiped: set[bytes] = set()
        undo: list[tuple[Any, ...]] = self._undo
        for kind, key, value in undo:
            if kind == "account":
                accounts.setdefault(key, value)
            elif kind == "word" and key[0] not in wiped:
                words.setdefault(key, value)
            elif kind == "storage" and key not in wiped:
                wiped.add(key)
                for slot in self.touched.get(key, ()):
                    old = value.words.get(slot)
                    words.setdefault((key, slot), value.stored_word(slot) if old is None else old)
        return accounts, words


class PrestateTracer:
    """Reports the prior state of all accessed accounts and slots. In `diff_mode`, it reports the old and new values of the changed ones."""

    user_class = TracedComputation
    inbound_class = InboundTracedComputation

    def __init__(self, config: TraceConfig, budget: TraceBudget, accounts: TouchedAccounts, coinbase: bytes, meter: Meter) -> None:
        self._meter = meter
        self._config = config
        self._budget = budget
        self._accounts = accounts
        self._coinbase = coinbase
        self._result: object = {}
        self._begun = False
        accounts.touched.clear()

    def _touch(self, address: bytes) -> None:
        self._accounts.touched.setdefault(address, set())
        code = self._accounts.get_code(address)
        if is_delegation(code):
            self._accounts.touched.setdefault(code[len(DELEGATION_PREFIX) :], set())

    def enter(self, message: MessageAPI, parent: ComputationAPI | None) -> None:
        if not self._begun:
            # An access list alone touches nothing. Accounts changed by authorizations are picked up in `end_transaction`.
            self._begun = True
            self._accounts.touched.clear()
            for address in (message.sender, self._coinbase):
                self._touch(address)
        self._touch(message.storage_address)

    def leave(self, computation: ComputationAPI) -> None:
        """Do nothing: the state is read once, at the end of the transaction."""

    def log(self, address: bytes, topics: tuple[int, ...], data: bytes) -> None:
        """Do nothing: logs are not part of the state."""

    def end_transaction(self) -> None:
        accounts, words = self._accounts.before_transaction()
        # Every account whose record changed counts as touched.
        touched = {address: set(slots) for address, slots in self._accounts.touched.items()}
        for address in accounts:
            touched.setdefault(address, set())
        for address, slot in words:
            touched.setdefault(address, set()).add(slot)
        before: _Body = {}
        after: _Body = {}
        for address in sorted(touched):
            self._meter()
            old = accounts.get(address, self._accounts.get(address))
            new = self._accounts.get(address)
            slots = sorted(touched[address])
            was = {slot: words.get((address, slot), self._read_slot(address, slot)) for slot in slots}
            if self._config.diff_mode:
                self._compare(address, old, new, was, before, after)
            elif old is not None and not (old.is_empty and not any(was.values())):
                before["0x" + address.hex()] = self._body(old, was, old)
        self._result = {"post": after, "pre": before} if self._config.diff_mode else before

    def _read_slot(self, address: bytes, slot: int) -> int:
        # An instruction that runs out of gas touches a slot without paying for it. So gas does not bound these reads.
        self._meter()
        return self._accounts.get_storage(address, slot)

    def _compare(self, address: bytes, old: Account | None, new: Account | None, was: dict[int, int], before: _Body, after: _Body) -> None:
        name = "0x" + address.hex()
        now = {slot: self._read_slot(address, slot) for slot in was}
        changed = {slot for slot in was if was[slot] != now[slot]}
        if new is None:
            if old is not None and not old.is_empty:
                before[name] = self._body(old, {slot: word for slot, word in was.items() if word}, old)
            return
        first = old or EMPTY_ACCOUNT
        same = (first.balance, first.nonce, first.code_hash) == (new.balance, new.nonce, new.code_hash)
        if same and not changed:
            return
        if old is not None and not old.is_empty:
            before[name] = self._body(old, {slot: was[slot] for slot in sorted(changed) if was[slot]}, old)
        after[name] = self._body(new, {slot: now[slot] for slot in sorted(changed) if now[slot]}, first, only_changes=True)

    def _body(self, account: Account, words: dict[int, int], first: Account, *, only_changes: bool = False) -> _Body:
        self._budget.take(ACCOUNT_BYTES + SLOT_BYTES * len(words))
        body: _Body = {}
        if not only_changes or account.balance != first.balance:
            body["balance"] = hex(account.balance)
        if account.nonce and (not only_changes or account.nonce != first.nonce):
            body["nonce"] = account.nonce
        has_code = account.code_hash != EMPTY_CODE_HASH
        if has_code and not self._config.disable_code and (not only_changes or account.code_hash != first.code_hash):
            code = self._accounts.code_of(account.code_hash)
            self._budget.take(2 * len(code))
            body["code"] = "0x" + code.hex()
        if words and not self._config.disable_storage:
            body["storage"] = {f"0x{slot:064x}": f"0x{word:064x}" for slot, word in words.items()}
        return body

    def result(self, traced: TracedTransaction) -> bytes:
        return _encode(self._result)
