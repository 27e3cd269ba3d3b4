"""Fetches the ABIs of verified contracts from a node (docs/guide/calling.md#verified-contracts).

A record is requested by the hash of the code, so it fits the block that is decoded, and one request serves all shards. Records come from
strangers. They never enter `Abis.contracts` or `Abis.index`, and `Abis.identify` never returns one. So they decode only their own code,
and nothing that depends on a contract's name applies to them.
"""

from __future__ import annotations

import math
import re
import time
from collections import Counter
from collections.abc import Callable, Iterator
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


class VerifiedAbis:
    """The records that one command has requested. After a failure or at a limit, all further code counts as unverified."""

    def __init__(self, client: Client, warn: Callable[[str], None]) -> None:
        """`warn` gets one sentence if the requests end early, unless the node seems to lack the API."""
        self._client = client
        self._warn = warn
        self._by_code: dict[bytes, Contract | None] = {}
        self._seconds = 0.0
        self._bytes = 0
        self._is_stopped = False

    @property
    def may_have_records(self) -> bool:
        return not self._is_stopped or any(self._by_code.values())

    def record(self, code: bytes) -> Contract | None:
        """Return the verified contract with this runtime code, or None."""
        if code not in self._by_code and not self._is_stopped:
            if len(self._by_code) >= REQUESTS_MAX or self._seconds >= TOTAL_SECONDS_MAX or self._bytes >= TOTAL_BYTES_MAX:
                self._stop("a command's limit is reached")
            else:
                started = time.monotonic()
                self._by_code[code] = self._fetch("0x" + keccak256(code).hex())
                self._seconds += time.monotonic() - started
        return self._by_code.get(code)

    def _fetch(self, code_hash: str) -> Contract | None:
        query = f"module=contract&action=getabi&codehash={code_hash}"
        try:
            status, body = self._client.get("/shard/0/api", query, REQUEST_TIMEOUT_SECONDS, RESPONSE_BYTES_MAX)
            self._bytes += len(body)
            if status == HTTPStatus.OK:
                return _parse(body, code_hash)
        except (Unreachable, *_MALFORMED):
            status = None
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
    return Contract(about["name"][:NAME_CHARACTERS_MAX], tuple(_usable(abi)), match=about["match"])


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
