"""Names the contracts that a script has created, by their code. A proxy takes the name and the ABI of its implementation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from shardnet.client.abis import Abis, Contract
from shardnet.client.abis.contracts import starts_with
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.format import with_checksum
from shardnet.client.rpc import ShardClient

IMPLEMENTATION_SUFFIX = "_Implementation"
_UNKNOWN = Contract("Unknown", ())


@dataclass(frozen=True, slots=True)
class NamedContract:
    """One name of a created contract. A proxy has two, and contracts with equal code have each other's too."""

    name: str
    address: str
    compiled: Contract


def creations_in(frame: dict[str, Any]) -> Iterator[tuple[str | None, bytes]]:
    """Yield the address and the init code of each creation in a `callTracer` frame, in order. One that was undone has no address."""
    frames = [(frame, False)]
    while frames:
        frame, is_undone = frames.pop()
        is_undone |= bool(frame.get("error"))
        if frame["type"] in ("CREATE", "CREATE2"):
            yield None if is_undone else frame["to"].lower(), bytes.fromhex(frame["input"][2:])
        frames += [(call, is_undone) for call in reversed(frame.get("calls") or ())]


def artifacts_for(abis: Abis, init_code: bytes) -> list[Contract]:
    """Return the project's contracts whose creation code starts `init_code`. Without metadata, several can have the same code."""
    return list({each.full_name: each for each in abis.contracts if starts_with(init_code, each.creation_code)}.values())


def name_contracts(rpc: ShardClient, abis: Abis, init_codes: Mapping[str, bytes]) -> list[NamedContract]:
    """Return the names of the contracts at the addresses of `init_codes`, in their order."""
    finder = ContractFinder(rpc, abis, "latest")

    def artifacts_of(address: str) -> list[Contract]:
        return artifacts_for(abis, init_codes.get(address, b"")) or list(filter(None, [finder.contract(address)]))

    chains = {address: finder.addresses(address) for address in init_codes if finder.code(address)}
    implementations = {each for chain in chains.values() for each in chain[1:]}
    named = []
    for address, chain in chains.items():
        artifacts = artifacts_of(address) + (artifacts_of(chain[-1]) if len(chain) > 1 else [])
        suffix = IMPLEMENTATION_SUFFIX if address in implementations else ""
        named += [NamedContract(each.name + suffix, with_checksum(address), each) for each in artifacts or [_UNKNOWN]]
    return named
