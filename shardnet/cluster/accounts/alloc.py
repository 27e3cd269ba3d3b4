"""The JSON of geth's `alloc`, alone or in a genesis file: decodes it, reads its balances in wei, and writes it."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence

from primitives.genesis import GenesisAccount
from primitives.support.json_depth import exceeds_depth
from shardnet.cluster.accounts.entries import ADDRESS, FundingEntry, UnreadableEntry, parse_wei
from shardnet.cluster.layout import Layout, replace_file

NESTING_MAX = 16
PRECOMPILES_BELOW = 0x101
FORM = 'write it like geth\'s alloc, {"ADDRESS": {"balance": "WEI"}}'
_NOTHING = (None, "", "0", "0x", "0x0", "0x00", ())
Pairs = tuple[tuple[str, object], ...]
"""The members of a JSON object, with any repeated names."""


class JsonNumber(str):
    """The text of a number that JSON has without quotes."""

    __slots__ = ()


def decode_json(text: str, levels_max: int) -> object:
    """Return a JSON document, with `Pairs` for objects and `JsonNumber` for numbers. Raise `UnreadableEntry` if it is invalid."""
    if exceeds_depth(text.encode(errors="replace"), levels_max):
        raise UnreadableEntry("the JSON", f"nests deeper than {levels_max} levels: {FORM}")
    try:
        # Objects become tuples of pairs, because a dictionary would hide a repeated address. Numbers stay exact as text.
        return json.loads(text, object_pairs_hook=tuple, parse_int=JsonNumber, parse_float=JsonNumber)
    except json.JSONDecodeError as error:
        raise UnreadableEntry(f"line {error.lineno}", f"is not valid JSON: {FORM}, without comments or trailing commas") from None


def read_alloc(text: str) -> Iterator[FundingEntry]:
    """Yield the accounts of a JSON document. Raise `UnreadableEntry` for one that has more than a balance."""
    document = decode_json(text, NESTING_MAX)
    alloc = unique_fields("the JSON", document)["alloc"] if isinstance(document, tuple) and "alloc" in dict(document) else document
    if not isinstance(alloc, tuple):
        raise UnreadableEntry("the JSON", f"has no object of accounts: {FORM}")
    for number, (address, account) in enumerate(alloc, 1):
        place = f"entry {number}"
        fields = unique_fields(place, account) if isinstance(account, tuple) else {}
        balance = fields.get("balance")
        if not ADDRESS.fullmatch(address) or not isinstance(balance, str):
            raise UnreadableEntry(place, f"is malformed: {FORM}")
        if any(fields.get(name) not in _NOTHING for name in ("code", "storage", "nonce")):
            raise UnreadableEntry(place, "has code, storage or a nonce, but only balances can be funded: remove them, or use --alloc")
        wei = parse_wei(place, balance, 1, points_may_group=True)
        # Such files often give each precompile one wei, only to make its account exist.
        if wei > 1 or int(address, 16) >= PRECOMPILES_BELOW:
            yield FundingEntry(place, address, wei)


def unique_fields(place: str, pairs: Pairs) -> dict[str, object]:
    """Return an object's fields by lower-case name. Raise `UnreadableEntry` if a name is repeated."""
    fields = {name.lower(): value for name, value in pairs}
    if len(fields) < len(pairs):
        raise UnreadableEntry(place, "repeats a field: remove one of the two")
    return fields


def save_alloc(layout: Layout, alloc: Sequence[GenesisAccount]) -> None:
    """Store the accounts of --alloc in geth's format, for the folder's next network."""
    if not alloc:
        layout.alloc.unlink(missing_ok=True)
        return
    listed = {
        "0x" + account.address.hex(): {
            "balance": hex(account.balance),
            "nonce": hex(account.nonce),
            "code": "0x" + account.code.hex(),
            "storage": {f"{slot:#066x}": f"{word:#066x}" for slot, word in account.storage.items()},
        }
        for account in alloc
    }
    replace_file(layout.alloc, json.dumps(listed, indent=2) + "\n")
