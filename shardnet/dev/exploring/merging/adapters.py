"""Recognizes the kit's compiled adapters, and locates the history in their storage."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache, cached_property, lru_cache
from pathlib import Path
from typing import Any

from primitives.hashing import keccak256
from shardnet.client.abis.adapters import AdapterBuild, adapter_builds
from shardnet.client.adapters.directory import default_address, satellite_addresses

LAYOUTS = Path(__file__).with_name("layouts.json")
"""The storage layouts of the adapters, from solc. `python -m tools.adapters.layouts` writes the file."""
_ARRAY_SLOTS_MAX = 2**32
_NONCES = {"hyperlane": slice(9, 13), "erc7786": slice(0, 8)}
"""The position of a message's nonce in its job's content, for the standards that number all destinations together."""
_BY_JOB = ("processor", "processed")
"""The mappings in which mailboxes record a delivered message."""
_PROTOCOL = "LayerZeroProtocol"
"""The module of the strict LayerZero endpoint. The next constants describe the content of that endpoint's jobs."""
_NONCE_AND_SOURCE = slice(1, 13)
_SENDER = slice(13, 33)
_RECEIVER = slice(33, 65)
_HEAD_BYTES = 95
"""The head ends with the number of compose options. They follow it, and precede the message."""
_COMPOSE_OPTION_BYTES = 22


@lru_cache(maxsize=16_384)
def slot_of(*words: int) -> int:
    """Return the slot of a mapping's entry, given its key and the mapping's slot. For an array's slot, return its first element's."""
    return int.from_bytes(keccak256(b"".join(word.to_bytes(32) for word in words)))


@cache
def _layouts() -> Any:
    return json.loads(LAYOUTS.read_text(encoding="utf-8"))


@dataclass(frozen=True)
class KnownAdapter:
    """An adapter on one shard, whose code and whose parts' code are exactly those of `build`."""

    address: bytes
    build: AdapterBuild
    parts: Mapping[bytes, str]
    """The contract name of each module and satellite."""
    shard: int
    shard_count: int

    @cached_property
    def slots(self) -> Mapping[str, int]:
        """The slot of each state variable."""
        return {name: each["slot"] for name, each in _layouts()[self.build.contract.name].items()}

    @property
    def nonce_bytes(self) -> slice | None:
        """The position of the nonce in a job's content. None for LayerZero, which counts each path separately."""
        return _NONCES.get(self.build.standard)

    def job_fields(self, id: int, read: Callable[[int], int]) -> dict[str, int]:
        """Return the fields of a job's `Record`. `read` returns a word of the adapter's storage."""
        start = slot_of(id, self.slots["records"])
        fields = _layouts()["Record"].items()
        return {name: read(start + each["slot"]) >> 8 * each["offset"] & 256 ** each["bytes"] - 1 for name, each in fields}

    def record_slots(self, id: int) -> range:
        """Return the slots of a job's `Record`."""
        start = slot_of(id, self.slots["records"])
        return range(start, start + 1 + max(each["slot"] for each in _layouts()["Record"].values()))

    def delivery_slots(self, id: int) -> list[int]:
        """Return the slots in which a mailbox records who has delivered a message."""
        return [slot_of(id, self.slots[name]) for name in _BY_JOB if name in self.slots]

    def content_slots(self, source: int, id: int, read: Callable[[int], int]) -> list[int]:
        """Return the slot with the number of a job's parts, and then the slot with the address of each part."""
        start = slot_of(id, slot_of(source, self.slots["contents"]))
        stored, parts = (start + _layouts()["Content"][name]["slot"] for name in ("stored", "parts"))
        return [stored, *(slot_of(index, parts) for index in range(read(stored)))]

    def attestation_slots(self, id: int, content: bytes, read: Callable[[int], int]) -> list[int]:
        """Return the slot in which a strict LayerZero endpoint records the verifiers of a job's message. Other adapters have none.

        This follows Contents.sol. For a compose job or a native drop, the result is a hash at which nothing is stored.
        """
        if _PROTOCOL not in self.parts.values() or len(content) < _HEAD_BYTES:
            return []
        local_id = read(self.slots["chosenIds"] + self.shard) or 1 + self.shard
        header = b"\1" + content[_NONCE_AND_SOURCE] + content[_SENDER].rjust(32, b"\0") + local_id.to_bytes(32)[-4:] + content[_RECEIVER]
        payload = id.to_bytes(32) + content[_HEAD_BYTES + content[_HEAD_BYTES - 1] * _COMPOSE_OPTION_BYTES :]
        by_payload = slot_of(int.from_bytes(keccak256(header)), _layouts()[_PROTOCOL]["attestations"]["slot"])
        return [slot_of(int.from_bytes(keccak256(payload)), by_payload)]

    def pending_ids(self, read: Callable[[int], int]) -> list[int]:
        """Return the ids of the jobs that have not succeeded."""
        slot = self.slots["pending"]
        return [read(slot_of(slot) + index) for index in range(read(slot))]

    @cached_property
    def history(self) -> dict[bytes, list[range]]:
        """The slots that hold sent messages or the order of jobs, by contract. The lengths of the lists are not among them."""
        arrays = [self.slots["pending"], *(slot_of(shard, self.slots["sent"]) for shard in range(self.shard_count))]
        found = {self.address: [range(slot_of(each), slot_of(each) + _ARRAY_SLOTS_MAX) for each in arrays]}
        variables = {self.address: (self.build.contract.name, "latestDispatchedId")}
        variables |= {address: (name, "lefts") for address, name in self.parts.items()}
        for address, (contract, name) in variables.items():
            if variable := _layouts().get(contract, {}).get(name):
                found.setdefault(address, []).append(range(variable["slot"], variable["slot"] + variable["bytes"] // 32))
        return found


def recognize(address: bytes, code_at: Callable[[bytes], bytes], shard: int, shard_count: int) -> KnownAdapter | None:
    """Return the adapter at an address, or None if its code or that of one of its parts is not the kit's."""
    build = next((each for each in adapter_builds() if each.contract.runtime_code == code_at(address)), None)
    if build is None:
        return None
    placed = {default_address(module): module for module in build.modules}
    placed |= {at: build.satellites[role] for role, at in satellite_addresses(build, "0x" + address.hex()).items()}
    parts = {bytes.fromhex(at[2:]): contract for at, contract in placed.items()}
    if any(code_at(at) != contract.runtime_code for at, contract in parts.items()):
        return None
    return KnownAdapter(address, build, {at: contract.name for at, contract in parts.items()}, shard, shard_count)
