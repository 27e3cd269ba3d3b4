"""Finds the adapters of a shard through the directory contract, with which each of them registers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from typing import Any

from eth_abi.exceptions import DecodingError

from primitives.errors import UserError
from shard.contracts.artefacts import Artefact, created_address
from shard.transactions.rlp import creation_address
from shardnet.client.abis import Contract
from shardnet.client.abis.adapters import ADAPTER_NAMES, DIRECTORY_NAME, AdapterBuild, adapter_builds, kit_contract
from shardnet.client.api.views import read_numbers
from shardnet.client.format import with_checksum
from shardnet.client.rpc import REVERTED_CODE, CallRefused, ShardClient

HOLD_SLOT = 0
LIST_SLOT = 1
"""The storage slots of the directory's two variables."""
LISTED_MAX = 64
"""Number of entries that the directory shows."""
READ_GAS = 10_000_000
"""Gas for reading an adapter. A page of jobs needs less than a third."""
PROBE_GAS = 100_000
"""Gas for asking a contract whether it is an adapter. It may be an endless loop."""


class NotAnAdapter(UserError):
    """Raised when a contract does not respond as an adapter does. Anybody can register a contract, or imitate an adapter's messages."""


@dataclass(frozen=True, slots=True)
class Listed:
    """An adapter on one shard."""

    standard: str
    address: str
    """In lower case."""


def default_address(contract: Contract) -> str:
    """Return the address, in lower case, at which the deterministic deployer creates an adapter, a module or the directory."""
    return created_address(bytes(32), contract.creation_code)


def satellite_addresses(build: AdapterBuild, adapter: str) -> dict[str, str]:
    """Return the address, with its checksum, of each satellite of the adapter at `adapter`, by role."""
    creator = bytes.fromhex(adapter[2:])
    return {role: with_checksum("0x" + creation_address(creator, nonce).hex()) for nonce, role in enumerate(build.satellites, 1)}


def with_defaults(listed: Sequence[str]) -> list[str]:
    """Return a directory's entries. If it is full, and so may hide an adapter, add the default addresses."""
    builds = adapter_builds() if len(listed) >= LISTED_MAX else []
    return list(dict.fromkeys([*listed, *(default_address(build.contract) for build in builds)]))


@cache
def directory_address() -> str:
    """Return the directory's address, which is the same on all shards of all networks."""
    return default_address(kit_contract(DIRECTORY_NAME))


@cache
def adapter_interface() -> Artefact:
    """Return the ABI of IAdapter, which all adapters share."""
    return kit_contract(ADAPTER_NAMES["erc7786"]).artefact()


def read(rpc: ShardClient, address: str, function: str, *arguments: object, block: str = "latest", gas: int = READ_GAS) -> Any:
    """Call a function of IAdapter, and return its decoded result. Raise NotAnAdapter if it reverts or returns something else."""
    interface = adapter_interface()
    with _suppress_failure():
        output = rpc.call("eth_call", {"to": address, "gas": hex(gas), "data": "0x" + interface.call(function, arguments).hex()}, block)
        return interface.decode_result(function, len(arguments), bytes.fromhex(output[2:]))
    raise _not_an_adapter(address, function)


def read_by_shard(rpc: ShardClient, address: str, function: str, shard_count: int) -> list[int]:
    """Return the number that a function of IAdapter returns for each shard. Raise NotAnAdapter as `read` does."""
    calls = [adapter_interface().encode_call(function, shard) for shard in range(shard_count)]
    with _suppress_failure():
        if (numbers := read_numbers(rpc, address, calls, "latest", READ_GAS)) is not None:
            return numbers
    raise _not_an_adapter(address, function)


@contextmanager
def _suppress_failure() -> Iterator[None]:
    """Leave the `with` block without an error if a contract fails, or returns something that cannot be decoded."""
    try:
        yield
    except CallRefused as error:
        if error.code != REVERTED_CODE and not any(words in error.message.lower() for words in ("revert", "out of gas", "invalid")):
            raise
    except (DecodingError, OverflowError, UnicodeDecodeError):
        pass


def _not_an_adapter(address: str, function: str) -> NotAnAdapter:
    return NotAnAdapter(f"{address} does not respond to {function} as an adapter does: check the address and the network")


def standard_of(rpc: ShardClient, address: str) -> str | None:
    """Return the standard of the adapter at `address`, or None if there is no adapter."""
    try:
        standard = str(read(rpc, address, "standard", gas=PROBE_GAS))
    except NotAnAdapter:
        return None
    return standard if standard in ADAPTER_NAMES else None


def registered(rpc: ShardClient) -> list[str]:
    """Return the first 64 addresses in a shard's directory, oldest first. Return none if the shard never had an adapter."""
    directory = kit_contract(DIRECTORY_NAME).artefact()
    output = rpc.call("eth_call", {"to": directory_address(), "data": "0x" + directory.encode_call("list").hex()}, "latest")
    return [] if output == "0x" else list(directory.decode_result("list", 0, bytes.fromhex(output[2:])))


def find_adapters(rpc: ShardClient) -> list[Listed]:
    """Return the adapters of a shard, oldest first."""
    found = {address: standard_of(rpc, address) for address in with_defaults(registered(rpc))}
    return [Listed(standard, address) for address, standard in found.items() if standard]


def holds_jobs(rpc: ShardClient) -> bool:
    """Return whether a developer has told the shard's adapters not to run jobs on arrival."""
    return int(rpc.call("eth_getStorageAt", directory_address(), hex(HOLD_SLOT), "latest"), 16) != 0


def set_hold(rpc: ShardClient, is_on: bool) -> None:
    """Hold or release the jobs of a shard that has an adapter. This needs development controls."""
    rpc.call("anvil_setStorageAt", directory_address(), hex(HOLD_SLOT), f"0x{int(is_on):064x}")
