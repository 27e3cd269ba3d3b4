"""Finds the accounts in the file of --alloc (docs/guide/usual-addresses.md#the-accounts-file).

geth, forge and anvil all write an object that maps addresses to accounts. They differ only in what surrounds it.
"""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from node.hosting.dumps import OversizedDump, dumped_block, unwrap_dump
from primitives.errors import InvalidConfig
from primitives.genesis import GenesisAccount
from primitives.support.json_depth import count_values
from shardnet.cluster.accounts.alloc import FORM, Pairs, decode_json
from shardnet.cluster.accounts.alloc_account import parse_account
from shardnet.cluster.accounts.entries import ADDRESS, UnreadableEntry
from shardnet.cluster.accounts.funding import checked_address, read_bounded

OPTION = "--alloc"
FILE_BYTES_MAX = 64 * 1024 * 1024
"""Size limit of the file, also after decompression."""
NESTING_MAX = 64
JSON_VALUES_MAX = 4_000_000
"""Bounds the memory of the decoded file."""
ENTRIES_MAX = 50_000
"""Limit on accounts and storage slots together. Every shard builds its genesis state from them before the node is ready."""
TOTAL_CODE_BYTES_MAX = 8 * 1024 * 1024
"""With `ENTRIES_MAX`, this keeps the genesis file below its size limit."""
_SHRINK = "keep only the accounts that you need, without blocks and transactions"


class AllocFile(NamedTuple):
    """The content of an accounts file."""

    accounts: tuple[GenesisAccount, ...]
    """Sorted by address."""
    block: int
    """The block at which they were dumped, or 0 if the file names none."""


def read_alloc_file(path: Path) -> AllocFile:
    """Return the file's content. Raise `InvalidConfig` if it is unreadable, ambiguous or too large."""
    content = read_bounded(path, OPTION, FILE_BYTES_MAX, "name a file with geth's alloc or the accounts of anvil's state")
    try:
        text, document = _document(content)
        return AllocFile(_accounts(_listed(document)), dumped_block(text))
    except UnreadableEntry as error:
        raise InvalidConfig(OPTION, f"{error.place} of {path} {error.problem}") from None


def _document(content: bytes) -> tuple[str, object]:
    """Return the text and the value of the JSON in a file."""
    try:
        text = unwrap_dump(content, FILE_BYTES_MAX)
    except OversizedDump:
        raise UnreadableEntry("the compressed state", f"expands to over {FILE_BYTES_MAX:,} bytes: {_SHRINK}") from None
    except ValueError:
        raise UnreadableEntry("the compressed state", "is damaged or cut off: save it again") from None
    document = _json(text)
    if isinstance(document, tuple) and any(
        name == "result" and isinstance(value, str) and "1f8b" in value[:6].lower() for name, value in document
    ):
        raise UnreadableEntry("the JSON", "has more than a JSON-RPC response: keep only its result")
    return text, document


def _json(text: str) -> object:
    if not text.strip():
        raise UnreadableEntry("the content", f"is empty: {FORM}")
    if count_values(text.encode(errors="replace")) > JSON_VALUES_MAX:
        raise UnreadableEntry("the JSON", f"has too many values: {_SHRINK}")
    return decode_json(text, NESTING_MAX)


def _listed(document: object) -> Pairs:
    """Return the object of accounts: `alloc` of a genesis file, `accounts` of a state dump, or the whole document."""
    if isinstance(document, tuple) and (inner := [value for name, value in document if name.lower() in ("alloc", "accounts")]):
        if len(inner) > 1 or any(ADDRESS.search(name) for name, _ in document):
            raise UnreadableEntry("the JSON", "lists accounts in two places: merge them into one object")
        document = inner[0]
    if not isinstance(document, tuple):
        raise UnreadableEntry("the JSON", f"has no object of accounts: {FORM}")
    return document


def _accounts(listed: Pairs) -> tuple[GenesisAccount, ...]:
    seen: set[str] = set()
    accounts = []
    entries = 0
    for number, (written, fields) in enumerate(listed, 1):
        if not ADDRESS.fullmatch(written):
            raise UnreadableEntry(f"entry {number}", f"is not named by an address of 40 hex digits: {FORM}")
        address = checked_address(f"entry {number}", written)
        if address in seen:
            raise UnreadableEntry(f"account {address}", "is listed twice: merge the two entries")
        seen.add(address)
        if (account := parse_account(address, fields)) is not None:
            accounts.append(account)
            entries += 1 + len(account.storage)
        if entries > ENTRIES_MAX:
            raise UnreadableEntry("the state", f"has over {ENTRIES_MAX:,} accounts and storage slots: keep only those that you need")
    if sum(len(account.code) for account in accounts) > TOTAL_CODE_BYTES_MAX:
        raise UnreadableEntry("the state", f"has over {TOTAL_CODE_BYTES_MAX:,} bytes of code: keep only the contracts that you need")
    return tuple(sorted(accounts, key=lambda account: account.address))
