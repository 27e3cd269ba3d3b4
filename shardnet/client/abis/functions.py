"""Finds the ABI entry of the function that a user names, by the code at the called address."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from difflib import get_close_matches

from shard.contracts.artefacts import abi_type
from shardnet.client.abis.catalog import Abis, Owners
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.lookup import NAMES_SHOWN_MAX
from shardnet.client.abis.signatures import NAME, BadCall, parse_signature
from shardnet.client.abis.system import Entry


@dataclass(frozen=True, slots=True)
class Function:
    """A function to call."""

    entry: Entry
    """Its ABI entry. "outputs" is missing if the result's types are unknown."""
    contract: Contract | None = None
    """The contract whose ABI has the entry. None if only a signature is known."""
    warning: str = ""
    """A sentence for the user if the code at the address may lack the function."""
    is_guess: bool = False
    """True if the entry is from an artifact that does not have the code at the address."""

    @property
    def signature(self) -> str:
        return _signature(self.entry)

    @property
    def mutability(self) -> str | None:
        """The state mutability, such as "view" or "payable", or None if it is unknown."""
        if "stateMutability" in self.entry or "payable" not in self.entry:
            return self.entry.get("stateMutability")
        # Compilers before 2018 wrote two flags.
        return "payable" if self.entry["payable"] else "view" if self.entry.get("constant") else "nonpayable"


def find_function(text: str, count: int, owners: Owners, abis: Abis, *, needs_outputs: bool) -> Function:
    """Return the function that `text`, a name or a signature, stands for with `count` arguments. Raise BadCall unless there is exactly one.

    `owners` are the contract at the address and its implementations. The other ABIs are searched only if the last of these is unknown.
    """
    known = [owner for owner in owners if owner is not None]
    # Some system contracts have no ABI.
    is_identified = owners[-1] is not None and bool(owners[-1].abi)
    if not NAME.fullmatch(text):
        return _by_signature(parse_signature(text), count, known, is_identified, needs_outputs)
    if found := _named(text, known):
        # A proxy's own function hides that of its implementation.
        entry = _only(list({_signature(entry): entry for entry in reversed(found)}.values())[::-1], count)
        source = _source(entry, known)
        if needs_outputs:
            _require_one_result(entry, source)
        return Function(entry, source)
    if is_identified:
        problem = f"{known[-1].label} has no function {text}" + " (its fallback needs a signature)" * _has_fallback(known[-1])
        raise BadCall(f"{problem}: {_suggestion(text, known)}")
    found = _named(text, abis.contracts)
    if not found:
        example = f"{text}({'uint256' if count else ''})"
        remedy = f"compile the project, name its artifacts with --abi, verify the contract, or write a signature, like '{example}'"
        if count:
            remedy += " with the function's own types"
        raise BadCall(f"no artifact has the code at this address or a function {text}: {remedy}")
    distinct = {_signature(entry, with_outputs=needs_outputs): entry for entry in found}
    entry = _only(list(distinct.values()), count, with_outputs=needs_outputs)
    source = _source(entry, abis.contracts)
    problem = f"no artifact has the code at this address, so {_signature(entry)} is taken from {source.name}"
    warning = f"{problem}: deploy again if the contract has changed, or write a signature"
    # Another contract's ABI does not say whether this code writes or accepts coins.
    return Function({field: entry[field] for field in ("type", "name", "inputs", "outputs")}, source, warning, is_guess=True)


def find_with_records(
    text: str, count: int, owners: Owners, abis: Abis, records: Callable[[], list[Contract]], *, needs_outputs: bool
) -> Function:
    """Return the result of `find_function`. Only if that fails for a name, search the verified `records` of the code.

    So a stranger who verifies a contract cannot change the call data, the output or the exit code of a command that works without it.
    """
    try:
        function = find_function(text, count, owners, abis, needs_outputs=needs_outputs)
    except BadCall:
        if not NAME.fullmatch(text) or _named(text, list(filter(None, owners))):
            raise
        found = records()
        if not found or (owners[-1] is not None and not _named(text, found)):
            raise
        exact = [each for each in found if each.match == "exact" and _named(text, [each])]
        function = find_function(text, count, exact or found, abis, needs_outputs=needs_outputs)
        assert function.contract is not None
        origin = f"{function.signature} is taken from {function.contract.label}, a partial match whose names anybody could have chosen"
        return function if exact else replace(function, warning=f"{origin}: write a signature, or name the artifact with --abi")
    if function.is_guess:
        for record in records():
            forms = [_signature(entry, with_outputs=needs_outputs) for entry in _named(text, [record])]
            if forms and _signature(function.entry, with_outputs=needs_outputs) not in forms:
                return replace(function, warning=f"{function.warning} ({record.label} has '{forms[0]}')")
    return function


def _require_one_result(entry: Entry, contract: Contract) -> None:
    """Raise BadCall if `contract` combines artifacts that give the function's result different types."""
    readings = {_signature(each, with_outputs=True): each for each in _named(entry["name"], [contract])}
    _only([each for each in readings.values() if _signature(each) == _signature(entry)], len(entry["inputs"]), with_outputs=True)


def _by_signature(given: Entry, count: int, known: Sequence[Contract], is_identified: bool, needs_outputs: bool) -> Function:
    signature = _signature(given)
    own = next((entry for entry in _named(given["name"], known) if _signature(entry) == signature), None)
    if own is not None:
        if needs_outputs and "outputs" not in given:
            _require_one_result(own, _source(own, known))
        return Function(_only([given | own | {"outputs": given.get("outputs", own["outputs"])}], count), _source(own, known))
    is_missing = is_identified and not _has_fallback(known[-1])
    warning = f"{known[-1].name} has no function {signature}: {_suggestion(given['name'], known)}" if is_missing else ""
    return Function(_only([given], count), None, warning)


def _source(entry: Entry, contracts: Sequence[Contract]) -> Contract:
    return next(contract for contract in contracts if entry in contract.abi)


def _has_fallback(contract: Contract) -> bool:
    return any(entry["type"] == "fallback" for entry in contract.abi)


def _named(name: str, contracts: Sequence[Contract]) -> list[Entry]:
    return [entry for contract in contracts for entry in contract.abi if entry["type"] == "function" and entry["name"] == name]


def _only(entries: Sequence[Entry], count: int, *, with_outputs: bool = False) -> Entry:
    """Return the one entry that takes `count` arguments. The arguments' values never decide, because `1` fits many types."""
    fitting = [entry for entry in entries if len(entry["inputs"]) == count]
    name = entries[0]["name"]
    if len(fitting) > 1:
        choices = " or ".join(f"'{_signature(entry, with_outputs=with_outputs)}'" for entry in fitting[:NAMES_SHOWN_MAX])
        raise BadCall(f"several functions are named {name}: write {choices}")
    if not fitting:
        lists = (", ".join(f"{abi_type(each)} {each['name']}".strip() for each in entry["inputs"]) for entry in entries[:NAMES_SHOWN_MAX])
        wanted = " or ".join(f"({each})" for each in lists)
        counts = " or ".join(map(str, sorted({len(entry["inputs"]) for entry in entries})))
        advice = "no arguments: leave them out" if counts == "0" else f"{wanted}: the number of arguments must be {counts}, not {count}"
        raise BadCall(f"{name} takes {advice}")
    return fitting[0]


def _suggestion(name: str, contracts: Sequence[Contract]) -> str:
    """Return advice that lists the functions with names like `name`, or else the first functions."""
    names = sorted({entry["name"] for contract in contracts for entry in contract.abi if entry["type"] == "function"})
    if close := [name] if name in names else get_close_matches(name, names, n=1):
        return "did you mean " + " or ".join(dict.fromkeys(f"'{_signature(entry)}'" for entry in _named(close[0], contracts))) + "?"
    listed = ", ".join(names[:NAMES_SHOWN_MAX]) + (f" and {len(names) - NAMES_SHOWN_MAX} more" if len(names) > NAMES_SHOWN_MAX else "")
    return f"check the address, or choose from {listed}" if names else "check the address"


def _signature(entry: Entry, *, with_outputs: bool = False) -> str:
    sides = ("inputs", "outputs") if with_outputs else ("inputs",)
    return str(entry["name"]) + "".join(f"({','.join(map(abi_type, entry[side]))})" for side in sides)
