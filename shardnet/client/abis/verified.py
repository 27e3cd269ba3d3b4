"""Fetches the ABIs of verified contracts from a node (docs/reference/abis.md#verified-abis).

A record is requested by the hash of the code, so it fits the block that is decoded. Only if the code has one, a second request adds the
address, because contracts with equal code can have different sources. Records come from strangers. They never enter `Abis.contracts` or
`Abis.index`, and `Abis.identify` never returns one. So they decode only their own code, and nothing that depends on a contract's name
applies to them.
"""

from __future__ import annotations

import math
import re
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from http import HTTPStatus

from primitives.hashing import keccak256
from shardnet.client.abis.contracts import MATCH_PREFIXES, Contract
from shardnet.client.abis.formats import NAME_CHARACTERS_MAX, checked_entry
from shardnet.client.abis.signatures import NAME
from shardnet.client.abis.system import Entry
from shardnet.client.rpc import Client, Unreachable, decode_response

REQUESTS_MAX = 64
REQUEST_TIMEOUT_SECONDS = 5.0
RESPONSE_BYTES_MAX = 3 * 1024 * 1024
"""A node stores ABIs of up to 1 MiB, which grow when they are quoted as JSON text."""
TOTAL_SECONDS_MAX = 15.0
TOTAL_BYTES_MAX = 8 * 1024 * 1024
"""No further request starts once the earlier ones have taken this time, or returned this size."""
ENTRY_VALUES_MAX = 16_384
"""Maximum number of values in an entry, with its fixed arrays expanded. The decoder's work grows with it, even for short data."""
ENTRY_TYPE_CHARACTERS_MAX = 4096
SELECTOR_ENTRIES_MAX = 4
"""Maximum number of entries with one selector or topic. Each is tried for every call or log."""
_TYPE = re.compile(r"[a-z][a-z0-9]*(\[([1-9][0-9]*)?\])*")
_MALFORMED = (ValueError, TypeError, KeyError, AttributeError, RecursionError)


@dataclass(slots=True)
class _Budget:
    """The requests of one kind that a command has made."""

    requests: int = 0
    seconds: float = 0.0
    bytes: int = 0

    @property
    def is_spent(self) -> bool:
        return self.requests >= REQUESTS_MAX or self.seconds >= TOTAL_SECONDS_MAX or self.bytes >= TOTAL_BYTES_MAX


class VerifiedAbis:
    """The records that one command has requested. After a failure or at a limit, all further code counts as unverified.

    Requests for addresses have their own budget, so that many copies of one contract do not keep other code from being looked up.
    """

    def __init__(self, client: Client, warn: Callable[[str], None]) -> None:
        """`warn` gets one sentence if the requests end early, unless the node seems to lack the API."""
        self._client = client
        self._warn = warn
        self._by_code: dict[bytes, Contract | None] = {}
        self._by_address: dict[tuple[int | None, bytes, bytes], Contract | None] = {}
        self._code_budget = _Budget()
        self._address_budget = _Budget()
        self._is_stopped = False

    @property
    def may_have_records(self) -> bool:
        return not self._is_stopped or any(self._by_code.values())

    def record(self, code: bytes) -> Contract | None:
        """Return the main record of this runtime code, or None if no contract with it is verified."""
        if code not in self._by_code and not self._is_stopped:
            if self._code_budget.is_spent:
                self._stop("a command's limit is reached")
            else:
                self._by_code[code] = self._fetch(self._code_budget, code)
        return self._by_code.get(code)

    def record_at(self, shard: int | None, address: bytes, code: bytes) -> Contract | None:
        """Return the record that an address shows for this code. If it cannot be requested, return the code's, marked as borrowed."""
        key = (shard, address, code)
        if key not in self._by_address:
            main = self.record(code)
            if main is None:
                return None
            self._by_address[key] = replace(main, is_borrowed=True)
            if shard is not None and not self._is_stopped and not self._address_budget.is_spent:
                found = self._fetch(self._address_budget, code, shard, address)
                if not self._is_stopped:
                    self._by_address[key] = found
        return self._by_address[key]

    def _fetch(self, budget: _Budget, code: bytes, shard: int = 0, address: bytes = b"") -> Contract | None:
        code_hash = "0x" + keccak256(code).hex()
        query = f"module=contract&action=getabi&codehash={code_hash}" + (f"&address=0x{address.hex()}" if address else "")
        started = time.monotonic()
        budget.requests += 1
        try:
            status, body = self._client.get(f"/shard/{shard}/api", query, REQUEST_TIMEOUT_SECONDS, RESPONSE_BYTES_MAX)
            budget.bytes += len(body)
            if status == HTTPStatus.OK:
                return _parse(body, code_hash)
        except (Unreachable, *_MALFORMED):
            status = None
        finally:
            budget.seconds += time.monotonic() - started
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            self._stop("the node limits the rate of requests", is_certain=True)
        else:
            self._stop("a request failed")
        return None

    def _stop(self, cause: str, *, is_certain: bool = False) -> None:
        self._is_stopped = True
        if is_certain or self._by_code:
            self._warn(f"some verified ABIs were not loaded, because {cause}: name the missing artifacts with --abi")


def _parse(body: bytes, code_hash: str) -> Contract | None:
    """Return the contract in a response to `getabi`, or None if the code is not verified. Raise a built-in exception for other data."""
    response = decode_response(body)
    if response["status"] == "0" and "not verified" in response["result"]:
        return None
    about = response["contract"]
    abi = decode_response(response["result"].encode())
    if about["codeHash"] != code_hash or about["match"] not in MATCH_PREFIXES or not NAME.fullmatch(about["name"]):
        raise ValueError("the response is no record of this code")
    return Contract(about["name"][:NAME_CHARACTERS_MAX], tuple(_usable(abi)), match=about["match"], is_borrowed="similarMatch" in about)


def _usable(abi: list[Entry]) -> Iterator[Entry]:
    """Yield the entries that are well-formed and cheap to decode. Even solc writes others, such as a library's functions with enums."""
    from shard.contracts.artefacts import abi_type, signature_hash

    seen: Counter[bytes] = Counter()
    for given in abi:
        try:
            entry = checked_entry(given)
            parameters = entry["inputs"] + entry["outputs"]
            is_small = _count_values(parameters) <= ENTRY_VALUES_MAX
        except _MALFORMED:
            continue
        if is_small and _is_name(entry["name"]) and sum(len(abi_type(each)) for each in parameters) <= ENTRY_TYPE_CHARACTERS_MAX:
            selector = signature_hash(entry)[:4]
            seen[selector] += 1
            if seen[selector] <= SELECTOR_ENTRIES_MAX:
                yield entry


def _count_values(parameters: list[Entry]) -> int:
    """Return the number of values, counting one element for a dynamic array. Raise ValueError for an invalid name or type."""
    count = 0
    for each in parameters:
        members = _count_values(each["components"]) if each["type"].startswith("tuple") else 1
        if not (members and _is_name(each["name"]) and _TYPE.fullmatch(each["type"])):
            raise ValueError("the parameter has an invalid name or type")
        count += members * math.prod(map(int, re.findall(r"\[([0-9]+)\]", each["type"])))
    return count


def _is_name(text: str) -> bool:
    return not text or (len(text) <= NAME_CHARACTERS_MAX and NAME.fullmatch(text) is not None)
