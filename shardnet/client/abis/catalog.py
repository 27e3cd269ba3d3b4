"""Looks up contracts, functions, events and errors in a set of ABIs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property, lru_cache
from pathlib import Path

from shardnet.client.abis.contracts import Contract, starts_with
from shardnet.client.abis.files import read_contracts
from shardnet.client.abis.system import STANDARD, Entry, system_contracts
from shardnet.client.abis.values import Decoded, decode_values, shortened

CODES_CACHED_MAX = 256
REASON_CHARACTERS_MAX = 1_000


class Abis:
    """A project's contracts together with the system contracts.

    The decoding methods try the ABI of `contract` first, and then all others. So they also decode a proxy's calls, and an error that a
    contract passes on. They return None if no ABI fits.
    """

    def __init__(self, contracts: Sequence[Contract] = (), problems: Sequence[str] = ()) -> None:
        self.contracts = tuple(contracts)
        """The project's contracts, without the system contracts."""
        self.problems = tuple(problems)
        """One sentence for each file that was skipped."""
        self._by_code = lru_cache(CODES_CACHED_MAX)(self._match)

    def identify(self, address: bytes, code: bytes = b"") -> Contract | None:
        """Return the system contract at `address`, or the contract whose deployment has the runtime code `code`."""
        return system_contracts().get(address) or (self._by_code(code) if code else None)

    def creation(self, data: bytes) -> tuple[Contract, Decoded | None] | None:
        """Return the contract that the creation data `data` deploys, with its constructor's arguments."""
        for contract in self.contracts:
            if starts_with(data, contract.creation_code):
                inputs: list[Entry] = next((entry["inputs"] for entry in contract.abi if entry["type"] == "constructor"), [])
                return contract, decode_values(contract.name, inputs, data[len(contract.creation_code) :])
        return None

    def call(self, data: bytes, contract: Contract | None = None) -> Decoded | None:
        """Decode call data."""
        return next((decoded for _, decoded in self._fitting("function", data, contract)), None)

    def result(self, data: bytes, output: bytes, contract: Contract | None = None) -> Decoded | None:
        """Decode the `output` of a successful call with the call data `data`."""
        entry = next((entry for entry, _ in self._fitting("function", data, contract)), None)
        return None if entry is None or (output and not entry["outputs"]) else decode_values("", entry["outputs"], output)

    def error(self, output: bytes, contract: Contract | None = None) -> Decoded | None:
        """Decode revert data: a custom error, `Error(string)` or `Panic(uint256)`."""
        return next((decoded for _, decoded in self._fitting("error", output, contract)), None)

    def reason(self, output: bytes, contract: Contract | None = None) -> str:
        """Describe revert data in one printable line: a message, a panic's meaning, a custom error, or else hex. Empty for no data."""
        from shard.reverts import revert_reason

        standard = revert_reason(output)
        if standard is not None:
            return shortened(standard, REASON_CHARACTERS_MAX)
        decoded = self.error(output, contract)
        if decoded is not None:
            return shortened(decoded.text, REASON_CHARACTERS_MAX)
        return shortened("0x" + output.hex()) if output else ""

    def event(self, topics: Sequence[bytes], data: bytes, contract: Contract | None = None) -> Decoded | None:
        """Decode a log. An indexed string, array or tuple appears as its hash."""
        for entry in self._entries("event", topics[0], contract) if topics else ():
            indexed = [_as_topic(each) for each in entry["inputs"] if each["indexed"]]
            if len(indexed) != len(topics) - 1:
                continue
            head = decode_values("", indexed, b"".join(topics[1:]))
            body = decode_values(entry["name"], [each for each in entry["inputs"] if not each["indexed"]], data)
            if head is not None and body is not None:
                sides = {True: iter(head.arguments), False: iter(body.arguments)}
                return Decoded(body.name, tuple(next(sides[each["indexed"]]) for each in entry["inputs"]))
        return None

    def _fitting(self, kind: str, data: bytes, contract: Contract | None) -> Iterator[tuple[Entry, Decoded]]:
        for entry in self._entries(kind, data[:4], contract):
            decoded = decode_values(entry["name"], entry["inputs"], data[4:])
            if decoded is not None:
                yield entry, decoded

    def _entries(self, kind: str, key: bytes, contract: Contract | None) -> list[Entry]:
        found = self.index.get((kind, key), [])
        return [entry for _, entry in sorted(found, key=lambda pair: pair[0] is not contract)]

    @cached_property
    def index(self) -> dict[tuple[str, bytes], list[tuple[Contract, Entry]]]:
        """All functions and errors by selector, and all events by first topic."""
        from shard.contracts.artefacts import signature_hash

        index: dict[tuple[str, bytes], list[tuple[Contract, Entry]]] = {}
        for contract in (STANDARD, *self.contracts, *system_contracts().values()):
            for entry in contract.abi:
                if entry["type"] in ("function", "error", "event"):
                    digest = signature_hash(entry)
                    index.setdefault((entry["type"], digest if entry["type"] == "event" else digest[:4]), []).append((contract, entry))
        return index

    def _match(self, code: bytes) -> Contract | None:
        """Return the contract that is most like `code`. Return None if contracts of different names are equally like it."""
        scored = [(contract.likeness(code), contract) for contract in self.contracts]
        best = max((score for score, _ in scored), default=0)
        found = [contract for score, contract in scored if score == best > 0]
        return found[0] if len({contract.name for contract in found}) == 1 else None


def _as_topic(parameter: Entry) -> Entry:
    kind = parameter["type"]
    return {**parameter, "type": "bytes32"} if kind in ("string", "bytes") or kind.startswith("tuple") or "[" in kind else parameter


def load_abis(paths: Sequence[Path] = (), folder: Path = Path()) -> Abis:
    """Load the ABIs in the files and folders `paths`, or by default in `out/` and `artifacts/` of `folder`.

    Raise UserError if one of `paths` is missing or is a bad file. A bad file inside a folder only adds to `Abis.problems`.
    """
    return Abis(*read_contracts(paths, folder))
