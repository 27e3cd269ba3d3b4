"""Places an adapter with development controls, which can choose its address, ids and gas, and copy its satellites."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.operations import Operation, OperationKind
from shardnet.client.abis import Contract
from shardnet.client.abis.adapters import DIRECTORY_NAME, AdapterBuild, adapter_build, adapter_builds, kit_contract, relayer_gas_build
from shardnet.client.adapters.directory import LIST_SLOT, default_address, directory_address, satellite_addresses
from shardnet.client.adapters.placements import ID_NAMES, POOL_COINS, BadPlacement, Placement
from shardnet.client.format import with_checksum
from shardnet.client.rpc import ShardClient

_FIRST_ENTRY_SLOT = int.from_bytes(keccak256(LIST_SLOT.to_bytes(32, "big")), "big")
_JOB_GAS_SLOT = int.from_bytes(keccak256(b"shardnet.erc7786.jobGas"), "big")
_ADAPTER_SLOT = 0
"""The slot in which a satellite has its adapter's address."""


class SiteAccount(NamedTuple):
    """The state of an account that a placement touches."""

    code: bytes
    nonce: int
    balance: int
    words: Sequence[int]
    """The values of the slots that `site_slots` names."""


Site = Mapping[str, SiteAccount]
"""The accounts of `site_slots` on one shard."""


def build_of(placement: Placement) -> AdapterBuild:
    """Return the compiled adapter that a placement names."""
    return relayer_gas_build() if placement.has_relayer_gas else adapter_build(placement.standard, placement.is_strict)


def address_of(placement: Placement) -> str:
    """Return the address, in lower case, that a placement names or implies."""
    return (placement.address or default_address(build_of(placement).contract)).lower()


def site_slots(placement: Placement) -> dict[str, list[int]]:
    """Return the accounts that a placement touches, with the slots to read. Raise BadPlacement if two contracts have one address."""
    slots = {directory_address(): [LIST_SLOT]} | {default_address(module): [] for module in build_of(placement).modules}
    if address_of(placement) in slots:
        raise _in_use(address_of(placement))
    slots[address_of(placement)] = [_JOB_GAS_SLOT] if placement.gas else list(range(len(placement.ids or ())))
    for address, _ in _satellites(placement):
        if address in slots:
            raise BadPlacement(f"two of the adapter's contracts would be at {with_checksum(address)}: give each its own address")
        slots[address] = [_ADAPTER_SLOT]
    return slots


def check_kind(placement: Placement, code: bytes) -> None:
    """Raise BadPlacement if the code at a placement's address is another kind of its standard's adapter."""
    found = next((each for each in adapter_builds() if each.standard == placement.standard and each.contract.runtime_code == code), None)
    if found is None or found == build_of(placement):
        return
    if found.is_strict != placement.is_strict:
        problem = "is not strict: request it with strict=False or :no-strict" if placement.is_strict else "is strict: request a strict one"
    else:
        problem = "gives the relayer's gas: add that option" if found.has_relayer_gas else "lacks the relayer's gas: leave out that option"
    raise BadPlacement(f"the adapter at {with_checksum(address_of(placement))} {problem}, or choose another address")


def edits_for(placement: Placement, site: Site) -> list[Operation]:
    """Return the edits that complete a placement on one shard. Raise BadPlacement if an address is taken."""
    adapter = address_of(placement)
    own_edits = _adapter_edits(placement, site)
    edits = []
    for module in build_of(placement).modules:
        if site[default_address(module)].code != module.runtime_code:
            edits += _creation(default_address(module), module)
    for address, satellite in _satellites(placement):
        if (site[address].code, site[address].words[0]) != (satellite.runtime_code, int(adapter, 16)):
            _require_unused(address, site)
            edits += [_store(address, _ADAPTER_SLOT, int(adapter, 16)), *_creation(address, satellite)]
    if placement.gas and placement.gas != site[adapter].words[0]:
        edits.append(_store(adapter, _JOB_GAS_SLOT, placement.gas))
    # The adapter comes last, so that no tool finds an incomplete one.
    return edits + own_edits


def place(shards: Sequence[ShardClient], placement: Placement) -> None:
    """Place an adapter on all shards of a development chain. Change nothing unless that is possible on all of them."""
    placement.check_shards(len(shards))
    wanted = site_slots(placement)
    planned = [edits_for(placement, {address: _account(rpc, address, slots) for address, slots in wanted.items()}) for rpc in shards]
    for rpc, edits in zip(shards, planned, strict=True):
        for edit in edits:
            values = {OperationKind.CODE: ["0x" + edit.code.hex()], OperationKind.STORAGE: [hex(edit.slot), f"0x{edit.value:064x}"]}.get(
                edit.kind, [hex(edit.value)]
            )
            rpc.call(f"anvil_{edit.kind}", "0x" + edit.address.hex(), *values)


def _adapter_edits(placement: Placement, site: Site) -> list[Operation]:
    """Return the edits that create and register the adapter itself, or none if it is there."""
    build = build_of(placement)
    adapter = address_of(placement)
    if site[adapter].code == build.contract.runtime_code:
        if placement.ids is not None and list(placement.ids) != list(site[adapter].words):
            problem = f"the adapter at {with_checksum(adapter)} has other {ID_NAMES[placement.standard]}"
            raise BadPlacement(f"{problem}: choose another address for a second one")
        return []
    check_kind(placement, site[adapter].code)
    _require_unused(adapter, site)
    directory = directory_address()
    (registered,) = site[directory].words
    return [
        *([] if registered else _creation(directory, kit_contract(DIRECTORY_NAME))),
        *(_store(adapter, shard, id) for shard, id in enumerate(placement.ids or ())),
        Operation(OperationKind.BALANCE, bytes.fromhex(adapter[2:]), POOL_COINS * COIN),
        _store(directory, _FIRST_ENTRY_SLOT + registered, int(adapter, 16)),
        _store(directory, LIST_SLOT, registered + 1),
        *_creation(adapter, build.contract, nonce=1 + len(build.satellites)),
    ]


def _satellites(placement: Placement) -> list[tuple[str, Contract]]:
    """Return the address and contract of each satellite and of each copy."""
    build = build_of(placement)
    own = satellite_addresses(build, address_of(placement))
    found = [(address.lower(), build.satellites[role]) for role in own for address in (own[role], *placement.copies_of(role))]
    return list(dict.fromkeys(found))


def _require_unused(address: str, site: Site) -> None:
    if site[address].code or site[address].nonce or site[address].balance:
        raise _in_use(address)


def _in_use(address: str) -> BadPlacement:
    problem = f"{with_checksum(address)} is in use, and an adapter cannot replace a contract or an account"
    return BadPlacement(f"{problem}: choose another address")


def _store(address: str, slot: int, value: int) -> Operation:
    return Operation(OperationKind.STORAGE, bytes.fromhex(address[2:]), value, slot)


def _creation(address: str, contract: Contract, nonce: int = 1) -> list[Operation]:
    account = bytes.fromhex(address[2:])
    return [Operation(OperationKind.CODE, account, code=contract.runtime_code), Operation(OperationKind.NONCE, account, nonce)]


def _account(rpc: ShardClient, address: str, slots: Sequence[int]) -> SiteAccount:
    calls = [(method, (address, "latest")) for method in ("eth_getCode", "eth_getTransactionCount", "eth_getBalance")]
    code, *numbers = rpc.batch([*calls, *(("eth_getStorageAt", (address, hex(slot), "latest")) for slot in slots)])
    nonce, balance, *words = (int(number, 16) for number in numbers)
    return SiteAccount(bytes.fromhex(code[2:]), nonce, balance, words)
