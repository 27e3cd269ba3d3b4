"""Combines artifacts that have one name and one code, but different ABIs.

Without a metadata hash, code does not show the names of parameters, nor always the types of results. No such artifact is more right than
another, so the combined ABI drops the names that they put in different places, and has an entry for each reading of the types.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.system import Entry

_SIDES = ("inputs", "outputs")


def combined(namesakes: Sequence[Contract]) -> Contract:
    """Return the first contract, or a copy of it with the combined ABI if another one contradicts it."""
    first = namesakes[0]
    if all(each.abi == first.abi for each in namesakes):
        return first
    readings: dict[object, list[Entry]] = {}
    for contract in namesakes:
        for entry in contract.abi:
            readings.setdefault((entry["type"], entry.get("name"), *(_types(entry.get(side, ())) for side in _SIDES)), []).append(entry)
    abi = tuple(
        entries[0] | {side: _agreed([each.get(side, []) for each in entries]) for side in _SIDES if side in entries[0]}
        for entries in readings.values()
    )
    return first if abi == first.abi else replace(first, abi=abi)


def _types(parameters: Sequence[Entry]) -> tuple[object, ...]:
    return tuple((each["type"], bool(each.get("indexed")), _types(_members(each))) for each in parameters)


def _members(parameter: Entry) -> list[Entry]:
    return list(parameter["components"]) if parameter["type"].startswith("tuple") else []


def _agreed(lists: list[list[Entry]]) -> list[Entry]:
    """Return the first of several parameter lists of equal types. It loses its names if one name occurs in different places."""
    places = {(each["name"], at) for parameters in lists for at, each in enumerate(parameters) if each.get("name")}
    unnamed = {"name": ""} if len(places) > len(dict(places)) else {}
    return [
        versions[0] | unnamed | ({"components": _agreed(list(map(_members, versions)))} if _members(versions[0]) else {})
        for versions in zip(*lists, strict=True)
    ]
