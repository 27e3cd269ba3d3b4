"""Parses one account of the file of --alloc. Errors quote no values, because genesis files often hold secret keys."""

from __future__ import annotations

import re

from node.hosting.genesis import SYSTEM_ACCOUNTS
from primitives.forks import FORKS
from primitives.genesis import SUPPLY_LIMIT, GenesisAccount
from shard import contracts
from shard.engine.state.account import DELEGATION_BYTES, DELEGATION_PREFIX
from shard.sync.storage import CODE_BYTES_MAX
from shardnet.cluster.accounts.alloc import FORM, JsonNumber, unique_fields
from shardnet.cluster.accounts.entries import UnreadableEntry

_FIELDS = {"balance", "nonce", "code", "storage"}
_NOTES = {"comment", "privatekey", "secretkey"}
"""Fields in the files of geth and Besu that are not part of the state."""
_OCCUPIED: dict[bytes, str] = {
    **{address: "a precompiled contract" for fork in FORKS for address in fork.precompiles},
    **SYSTEM_ACCOUNTS,
    contracts.DEPLOYER_ADDRESS: "the deterministic deployer",
}
_DUMPED: dict[bytes, bytes] = {
    contracts.DEPLOYER_ADDRESS: contracts.DEPLOYER_CODE,
    contracts.BEACON_ROOTS: contracts.BEACON_ROOTS_CODE,
    contracts.BLOCK_HASHES: contracts.BLOCK_HASHES_CODE,
    contracts.REPLAY: bytes([contracts.REPLAY_OPCODE]),
}
"""The code of the network's own contracts that dumps contain unasked. Their storage there describes another chain."""
_QUANTITY = re.compile(r"0[xX][0-9a-fA-F]{1,80}|0|[1-9][0-9]{0,99}")
_WORD = re.compile(r"0[xX][0-9a-fA-F]{1,64}|[0-9a-fA-F]{64}|0?[0-9]")
"""Without 0x, geth reads 10 as sixteen, but its writer may mean ten. So only whole words and single digits may omit it."""


def parse_account(address: str, pairs: object) -> GenesisAccount | None:
    """Return an account, or None if it is empty or the network has it already. Raise `UnreadableEntry` if it is invalid."""
    place = f"account {address}"
    if not isinstance(pairs, tuple):
        raise UnreadableEntry(place, f"is not an object: {FORM}")
    fields = unique_fields(place, pairs)
    if unknown := sorted(fields.keys() - _FIELDS - _NOTES):
        field = f"the unknown field {unknown[0]!a}" if len(unknown[0]) <= 24 else "an unknown field"
        raise UnreadableEntry(place, f"has {field}: use only balance, nonce, code and storage")
    balance = _quantity(place, "balance in wei", fields.get("balance", "0"))
    if balance >= 2**256:
        raise UnreadableEntry(place, "has 2^256 wei or more, which no chain can hold: lower its balance")
    nonce = _quantity(place, "nonce", fields.get("nonce", "0"))
    if nonce >= 2**63:
        raise UnreadableEntry(place, "has a nonce of 2^63 or more: lower it")
    code = _code(place, fields.get("code"))
    storage = _storage(place, fields.get("storage"))
    raw = bytes.fromhex(address[2:])
    if raw in _OCCUPIED:
        # Genesis files often give such an account one wei, only to make it exist.
        if balance > 1 or (code != _DUMPED.get(raw) and (code or storage)):
            raise UnreadableEntry(place, f"would change {_OCCUPIED[raw]}: remove it")
        return None
    if balance or nonce or code:
        # The model cannot hold every balance. One at the limit must be capped just the same, or the supply is refused.
        return GenesisAccount(address=raw, balance=min(balance, SUPPLY_LIMIT), nonce=nonce, code=code, storage=storage)
    if storage:
        raise UnreadableEntry(place, "has only storage, which an empty account loses: give it code or a nonce")
    return None


def _quantity(place: str, name: str, value: object) -> int:
    # An exponent is refused, because tools write one for a number that they have rounded.
    if not isinstance(value, str) or not _QUANTITY.fullmatch(value):
        raise UnreadableEntry(place, f'has a malformed or ambiguous {name}: write a whole number, like "1000" or "0x3e8"')
    return int(value, 0)


def _code(place: str, value: object) -> bytes:
    if value in (None, ""):
        return b""
    if not isinstance(value, str) or len(value) % 2 or not re.fullmatch(r"0[xX][0-9a-fA-F]*", value):
        raise UnreadableEntry(place, "has malformed code: write 0x and two hex digits per byte, with all libraries linked")
    code = bytes.fromhex(value[2:])
    if len(code) > CODE_BYTES_MAX:
        raise UnreadableEntry(place, f"has {len(code):,} bytes of code, but nodes sync at most {CODE_BYTES_MAX:,}: split or remove it")
    if code.startswith(b"\xef") and not (code.startswith(DELEGATION_PREFIX) and len(code) == DELEGATION_BYTES):
        raise UnreadableEntry(place, "has code that starts with 0xef (EIP-3541), and is no delegation: remove it")
    return code


def _storage(place: str, pairs: object) -> dict[int, int]:
    """Return the words that are not zero, sorted by slot."""
    if pairs is None:
        return {}
    if not isinstance(pairs, tuple):
        raise UnreadableEntry(place, 'has malformed storage: write it like {"0x00": "0x2a"}')
    words: dict[int, int] = {}
    for number, (slot, word) in enumerate(pairs, 1):
        if not (_is_word(slot) and _is_word(word)):
            remedy = "write its slot and value in quotes, each as 0x and 1 to 64 hex digits"
            raise UnreadableEntry(f"storage entry {number} in {place}", f"is malformed or ambiguous: {remedy}")
        if int(slot, 16) in words:
            raise UnreadableEntry(f"storage entry {number} in {place}", "repeats a slot: remove one of the two")
        words[int(slot, 16)] = int(word, 16)
    return {slot: word for slot, word in sorted(words.items()) if word}


def _is_word(value: object) -> bool:
    return isinstance(value, str) and not isinstance(value, JsonNumber) and _WORD.fullmatch(value) is not None
