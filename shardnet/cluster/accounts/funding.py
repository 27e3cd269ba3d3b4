"""Reads and checks the file of --funded-accounts (docs/guide/running.md#own-accounts)."""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path

from node.hosting.predeployed import PREDEPLOYED
from primitives.dev_accounts import COIN, TEST_ACCOUNT_COINS, TEST_MNEMONIC
from primitives.errors import InvalidConfig
from primitives.genesis import ACCOUNTS_MAX
from primitives.settings.phrases import resembles_phrase
from primitives.settings.public_phrases import public_addresses
from primitives.support.tables import Table
from primitives.support.texts import decode_text
from shardnet.client.format import with_checksum
from shardnet.cluster.accounts.alloc import read_alloc
from shardnet.cluster.accounts.entries import FundingEntry, UnreadableEntry
from shardnet.cluster.accounts.table import read_table

OPTION = "--funded-accounts"
FILE_BYTES_MAX = 16 * 1024 * 1024
FUNDED_MAX = ACCOUNTS_MAX - 100
"""Leaves room in the genesis for the test accounts, the faucet and the predeployed contracts."""
RESERVED_BELOW = 2**16
"""Precompiles and system contracts have addresses below this number."""


def read_funding(path: Path) -> dict[str, int]:
    """Return the file's balances in wei, by lower-case address. Raise `InvalidConfig` if it is unreadable or has an invalid entry."""
    content = read_bounded(path, OPTION, FILE_BYTES_MAX, "name a text or CSV file with one address per line")
    table = Table(path, OPTION, "the line address,coins")
    table.reject_archive(content)
    text = decode_text(content, allows_code_page=True)
    try:
        funded = _balances(read_alloc(text) if text.lstrip().startswith(("{", "[")) else read_table(table, text))
    except UnreadableEntry as error:
        raise InvalidConfig(OPTION, f"{error.place} of {path} {error.problem}") from None
    if not 1 <= len(funded) <= FUNDED_MAX:
        raise InvalidConfig(OPTION, f"{path} lists {len(funded):,} accounts: list 1 to {FUNDED_MAX:,}, one address per line")
    return funded


def _balances(entries: Iterable[FundingEntry]) -> dict[str, int]:
    refused = dict.fromkeys(public_addresses(TEST_MNEMONIC), "has a publicly known key")
    refused |= {"0x" + account.address.hex(): "is a predeployed contract" for account in PREDEPLOYED}
    funded: dict[str, int] = {}
    for place, written, wei in entries:
        address = checked_address(place, written)
        if problem := "is reserved for the protocol" if int(address, 16) < RESERVED_BELOW else refused.get(address):
            raise UnreadableEntry(f"the account in {place}", f"{problem}: remove it")
        refused[address] = f"is already in {place}"
        funded[address] = TEST_ACCOUNT_COINS * COIN if wei is None else wei
    return funded


def checked_address(place: str, written: str) -> str:
    """Return an address in lower case, with 0x. Raise `UnreadableEntry` if it has a wrong checksum."""
    digits = written[-40:]
    address = "0x" + digits.lower()
    if digits not in (digits.lower(), digits.upper()) and digits != with_checksum(address)[2:]:
        raise UnreadableEntry(f"the address in {place}", "has a letter in the wrong case (EIP-55): check it for a typo")
    return address


def read_bounded(path: Path, option: str, bytes_max: int, remedy: str) -> bytes:
    """Return the content of the file that `option` names. Raise `InvalidConfig` if it is unreadable or too large."""
    try:
        with path.open("rb") as file:
            content = file.read(bytes_max + 1)
    except OSError as error:
        name = "the file" if resembles_phrase(str(path)) or re.search("[0-9a-fA-F]{64}", path.name) else path
        raise InvalidConfig(option, f"cannot read {name} ({error.strerror}): {remedy}") from None
    if len(content) > bytes_max:
        raise InvalidConfig(option, f"cannot read {path} (it has over {bytes_max:,} bytes): {remedy}")
    return content
