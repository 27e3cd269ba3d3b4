"""Reads funded accounts from a genesis file of geth, or from its `alloc` object alone. Balances there are in wei."""

from __future__ import annotations

import json
from collections.abc import Iterator

from primitives.support.json_depth import exceeds_depth
from shardnet.cluster.accounts.entries import ADDRESS, FundingEntry, UnreadableEntry, parse_wei

NESTING_MAX = 16
PRECOMPILES_BELOW = 0x101
_FORM = 'write it like geth\'s alloc, {"ADDRESS": {"balance": "WEI"}}'
_NOTHING = (None, "", "0", "0x", "0x0", "0x00", ())


def read_alloc(text: str) -> Iterator[FundingEntry]:
    """Yield the accounts of a JSON document. Raise `UnreadableEntry` for one that has more than a balance."""
    if exceeds_depth(text.encode(errors="replace"), NESTING_MAX):
        raise UnreadableEntry("the JSON", f"nests deeper than {NESTING_MAX} levels: {_FORM}")
    try:
        # Objects become tuples of pairs, because a dictionary would hide a repeated address. Numbers stay exact as text.
        document = json.loads(text, object_pairs_hook=tuple, parse_int=str, parse_float=str)
    except json.JSONDecodeError as error:
        raise UnreadableEntry(f"line {error.lineno}", f"is not valid JSON: {_FORM}") from None
    alloc = _fields("the JSON", document)["alloc"] if isinstance(document, tuple) and "alloc" in dict(document) else document
    if not isinstance(alloc, tuple):
        raise UnreadableEntry("the JSON", f"has no object of accounts: {_FORM}")
    for number, (address, account) in enumerate(alloc, 1):
        place = f"entry {number}"
        fields = _fields(place, account) if isinstance(account, tuple) else {}
        balance = fields.get("balance")
        if not ADDRESS.fullmatch(address) or not isinstance(balance, str):
            raise UnreadableEntry(place, f"is malformed: {_FORM}")
        if any(fields.get(name) not in _NOTHING for name in ("code", "storage", "nonce")):
            raise UnreadableEntry(place, "has code, storage or a nonce, but only balances can be funded: remove them")
        wei = parse_wei(place, balance, 1, points_may_group=True)
        # Such files often give each precompile one wei, only to make its account exist.
        if wei > 1 or int(address, 16) >= PRECOMPILES_BELOW:
            yield FundingEntry(place, address, wei)


def _fields(place: str, pairs: tuple[tuple[str, object], ...]) -> dict[str, object]:
    fields = {name.lower(): value for name, value in pairs}
    if len(fields) < len(pairs):
        raise UnreadableEntry(place, "repeats a field: remove one of the two")
    return fields
