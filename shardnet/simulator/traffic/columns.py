"""Finds the columns of a traffic file, and says what each of its rows stands for (docs/reference/traffic-files.md).

A file is never recognised as a whole, because users select and reorder columns. Each column is found by its name.
Only BlockEmulator's files have no names. They are read by position, so each of their rows must have that shape.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from primitives.support.tables import Row, Table, column_name, is_address

_FROM = ("from", "fromaddress")
_TO = ("to", "toaddress")
_BY_POSITION = ["", "", "", "from", "to", "toCreate", "fromIsContract", "toIsContract", "value"]
"""The first columns of XBlock's files of transactions."""
_EMULATOR_X = ["", "", "", "sender", "recipient", ""]
"""The start of BlockEmulator-X's header, which leaves most of these columns unnamed."""
_ABSENT = frozenset({"", "none", "null", "nan", "na", "n/a", "<nil>", "\\n", "0x", "\\x", "\\\\x"})
_FALSE = re.compile(r"false|f|no|[0.,]+(?:e\+?0+)?")
_TRUE = re.compile(r"true|t|yes|1(?:[.,]0+)?(?:e\+?0+)?")
_BYTES = ("0x", "\\x", "\\\\x")
_POSITION = re.compile(r"_(?:[0-9]|$)")
_CREATIONS = ("create", "create2")
_SELF_DESTRUCTS = ("suicide", "selfdestruct")
_WITHOUT_SENDER = ("reward", "genesis", *_SELF_DESTRUCTS)
_WITHOUT_COINS = ("delegatecall", "staticcall", "callcode")
_OF_TRACES_AND_TOKENS = {"tokenaddress", "contractaddress", "tracetype", "traceaddress", "typetraceaddress", "calltype", "parenttxto"}
"""Columns of files in which a contract can be the sender."""


class Entry(NamedTuple):
    """A row that has a sender."""

    sender: bytes
    receiver: bytes
    is_call: bool | None
    """None if the file does not say."""
    is_creation: bool
    is_coinless: bool
    """Whether it is a delegate call or a static call."""
    is_plain: bool | None
    """Whether BlockEmulator would replay it, or None if the row does not say."""


def is_header(cells: list[str]) -> bool:
    """Return whether a line has the usual names for the sender and the receiver."""
    names = set(map(column_name, cells))
    return not names.isdisjoint(_FROM) and not names.isdisjoint(_TO)


def is_other_start(cells: list[str]) -> bool:
    """Return whether a line has rarer names for them, or is a row of BlockEmulator."""
    names = set(map(column_name, cells))
    return _is_headless(cells) or not any(map(names.isdisjoint, _other_names(cells)))


def _other_names(cells: list[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
    # Etherscan's TxTo is the receiver of an internal transaction. Dune's tx_to is that of the enclosing one.
    names = set(map(str.lower, cells))
    etherscan = ("txto",) if {"from", "txto"} <= names and "txfrom" not in names else ()
    return (*_FROM, "sender"), (*_TO, "recipient", "receiver", *etherscan)


def _is_headless(cells: list[str]) -> bool:
    """Return whether a first line is a row of BlockEmulator. A damaged one counts too, so that the error names its bad cell."""
    return _has_positions(cells) or (len(cells) >= len(_BY_POSITION) and not any(cells[:3]) and any(map(is_address, cells[3:5])))


def _has_positions(cells: list[str]) -> bool:
    """Return whether a row fits `_BY_POSITION`. XBlock's token transfers, which have three addresses there, do not."""
    if len(cells) < len(_BY_POSITION):
        return False
    sender, receiver, created, *flags = (cell.lower() for cell in cells[3:8])
    named = [cell for cell in (receiver, created) if cell not in _ABSENT]
    has_flags = all(_FALSE.fullmatch(flag) or _TRUE.fullmatch(flag) for flag in flags)
    return is_address(sender) and len(named) <= 1 and all(map(is_address, named)) and has_flags


def _refuse_unknown_names(table: Table) -> None:
    """Raise `InvalidConfig` if a line above rows that look like BlockEmulator's gives their addresses other names."""
    for line, cells in table.titles:
        if len(cells) >= len(_BY_POSITION) and all(cells[3:5]):
            raise table.error("has neither the names from and to, nor two addresses: name those columns, or correct the row", line)


class Columns:
    """The columns of a table that starts with the row `first`. Every problem raises `InvalidConfig`."""

    def __init__(self, table: Table, first: Row) -> None:
        self._table = table
        self.has_header = is_header(first.cells) or not _is_headless(first.cells)
        if not self.has_header:
            _refuse_unknown_names(table)
        is_emulator_x = [column_name(cell) for cell in first.cells[:6]] == _EMULATOR_X and not is_header(first.cells)
        self._is_by_position = is_emulator_x or not self.has_header
        self._header = Row(first.line, _BY_POSITION) if self._is_by_position else first
        self._names = [column_name(cell) for cell in self._header.cells]
        senders, receivers = (_FROM, _TO) if is_header(self._header.cells) else _other_names(self._header.cells)
        sender_at = table.column(self._header, senders)
        receiver_at = table.column(self._header, receivers)
        assert sender_at is not None, "a header names the sender"
        assert receiver_at is not None, "a header names the receiver"
        self._sender_at = sender_at
        self._receiver_at = receiver_at
        self._to_contract_at = table.column(self._header, ("toiscontract",))
        self._call_at = table.column(self._header, ("input",)) if self._to_contract_at is None else self._to_contract_at
        self._from_contract_at = self._optional("fromiscontract")
        self._data_at = self._optional("data")
        self._type_at = self._optional("tracetype", "typetraceaddress", "type")
        self._call_type_at = self._optional("calltype")
        self._destroyed_at = self._optional("address")
        self._heir_at = self._optional("refundaddress")

    def require_contracts(self) -> None:
        """Raise `InvalidConfig` unless the file says which accounts are contracts. The sender of a transaction never is one."""
        has_contract_senders = not _OF_TRACES_AND_TOKENS.isdisjoint(self._names)
        lacks_sender = self._table.column(self._header, ("fromiscontract",)) is None and has_contract_senders
        missing = ["fromIsContract"] * lacks_sender + ["toIsContract"] * (self._to_contract_at is None)
        if missing:
            remedy = f"add a column {' and a column '.join(missing)}, or leave out --plain-transfers"
            raise self._table.error(f"does not say which accounts are contracts: {remedy}")

    def read(self, row: Row) -> Entry | None:
        """Return the meaning of a row, or None if it is a trace without a sender, such as a block's reward."""
        kind = _kind(row, self._type_at)
        sender_at = self._sender_at
        receiver_at = self._receiver_at
        if self._table.cell(row, sender_at, "sender").lower() in _ABSENT:
            if kind not in _WITHOUT_SENDER:
                raise self._table.error("has no sender, and no trace_type that makes it a reward: complete the row, or remove it", row.line)
            if kind not in _SELF_DESTRUCTS or self._destroyed_at is None or self._heir_at is None:
                return None
            sender_at = self._destroyed_at
            receiver_at = self._heir_at
        sender = self._table.address(row, sender_at, "sender")
        receiver = self._receiver(row, receiver_at)
        if self._is_by_position and not _has_positions(row.cells):
            raise self._table.error("does not have BlockEmulator's columns: correct the row, or name the columns in a header", row.line)
        is_creation = receiver is None or kind in _CREATIONS
        is_call = self._is_call(row)
        return Entry(
            sender,
            receiver or sender,
            is_call=is_call and not is_creation,
            is_creation=is_creation,
            is_coinless=kind in _WITHOUT_COINS or _kind(row, self._call_type_at) in _WITHOUT_COINS,
            is_plain=not is_creation and sender != receiver and self._has_no_contract(row),
        )

    def _optional(self, *names: str) -> int | None:
        """Return the position of the first of these names that exactly one column has, or None."""
        return next((self._names.index(name) for name in names if self._names.count(name) == 1), None)

    def _receiver(self, row: Row, column: int) -> bytes | None:
        if self._table.cell(row, column, "receiver").lower() not in _ABSENT:
            return self._table.address(row, column, "receiver")
        # A row that was cut off, or has lost a cell, can look like a creation.
        if any(self._header.cells[len(row.cells) :]):
            raise self._table.error("has no receiver, and fewer cells than the header: complete the row, or remove it", row.line)
        return None

    def _has_no_contract(self, row: Row) -> bool | None:
        flags = [_text(row, column) for column in (self._from_contract_at, self._to_contract_at) if column is not None]
        if any(map(_TRUE.fullmatch, flags)):
            return False
        return True if flags and all(map(_FALSE.fullmatch, flags)) else None

    def _is_call(self, row: Row) -> bool | None:
        if self._call_at is not None:
            cell = _text(row, self._call_at)
            return cell not in _ABSENT and not _FALSE.fullmatch(cell)
        # Dune names the call data `data`. In other files, such a column may hold anything.
        data = _text(row, self._data_at)
        if not data.startswith(_BYTES):
            return None
        return data not in _ABSENT


def _text(row: Row, column: int | None) -> str:
    return "" if column is None or column >= len(row.cells) else row.cells[column].lower()


def _kind(row: Row, column: int | None) -> str:
    """Return the type of a trace. XBlock appends its position, as in call_0_1, and Etherscan writes self-destruct."""
    return _POSITION.split(_text(row, column), 1)[0].replace("-", "")
