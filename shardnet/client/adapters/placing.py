"""Places an adapter with development controls, which can choose its address and ids."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.operations import Operation, OperationKind
from shardnet.client.abis.adapters import ADAPTER_NAMES, DIRECTORY_NAME, kit_contract
from shardnet.client.adapters.directory import LIST_SLOT, default_address, directory_address
from shardnet.client.adapters.placements import ID_NAMES, POOL_COINS, BadPlacement, Placement
from shardnet.client.format import with_checksum
from shardnet.client.rpc import ShardClient

_FIRST_ENTRY_SLOT = int.from_bytes(keccak256(LIST_SLOT.to_bytes(32, "big")), "big")


class Site(NamedTuple):
    """The state of a shard that decides how an adapter is placed."""

    code: bytes
    nonce: int
    balance: int
    chosen_ids: Sequence[int]
    """The first storage words at the adapter's address, one for each shard."""
    registered: int
    """The length of the directory's list."""


def address_of(placement: Placement) -> str:
    """Return the address, in lower case, that a placement names or implies."""
    return (placement.address or default_address(kit_contract(ADAPTER_NAMES[placement.standard]))).lower()


def edits_for(placement: Placement, site: Site) -> list[Operation]:
    """Return the edits that place an adapter on one shard, or none if it is there. Raise BadPlacement if the address is taken."""
    code = kit_contract(ADAPTER_NAMES[placement.standard]).runtime_code
    shown = with_checksum(address_of(placement))
    if site.code == code:
        if placement.ids is not None and list(placement.ids) != list(site.chosen_ids):
            raise BadPlacement(f"the adapter at {shown} has other {ID_NAMES[placement.standard]}: choose another address for a second one")
        return []
    if site.code or site.nonce or site.balance or shown.lower() == directory_address():
        raise BadPlacement(f"{shown} is in use, and an adapter cannot replace a contract or an account: choose another address")
    adapter = bytes.fromhex(shown[2:])
    directory = bytes.fromhex(directory_address()[2:])
    edits = [] if site.registered else _creation(directory, kit_contract(DIRECTORY_NAME).runtime_code)
    edits += [Operation(OperationKind.STORAGE, adapter, id, shard) for shard, id in enumerate(placement.ids or ())]
    return [
        *edits,
        Operation(OperationKind.BALANCE, adapter, POOL_COINS * COIN),
        Operation(OperationKind.STORAGE, directory, int.from_bytes(adapter, "big"), _FIRST_ENTRY_SLOT + site.registered),
        Operation(OperationKind.STORAGE, directory, site.registered + 1, LIST_SLOT),
        *_creation(adapter, code),
    ]


def place(shards: Sequence[ShardClient], placement: Placement) -> None:
    """Place an adapter on all shards of a development chain. Change nothing unless that is possible on all of them."""
    placement.check_shards(len(shards))
    planned = [edits_for(placement, _site(rpc, address_of(placement), len(shards))) for rpc in shards]
    for rpc, edits in zip(shards, planned, strict=True):
        for edit in edits:
            values = {OperationKind.CODE: ["0x" + edit.code.hex()], OperationKind.STORAGE: [hex(edit.slot), f"0x{edit.value:064x}"]}.get(
                edit.kind, [hex(edit.value)]
            )
            rpc.call(f"anvil_{edit.kind}", "0x" + edit.address.hex(), *values)


def _creation(address: bytes, code: bytes) -> list[Operation]:
    return [Operation(OperationKind.CODE, address, code=code), Operation(OperationKind.NONCE, address, 1)]


def _site(rpc: ShardClient, address: str, shard_count: int) -> Site:
    slots = [(directory_address(), LIST_SLOT), *((address, shard) for shard in range(shard_count))]
    calls = [(method, (address, "latest")) for method in ("eth_getCode", "eth_getTransactionCount", "eth_getBalance")]
    code, *words = rpc.batch([*calls, *(("eth_getStorageAt", (account, hex(slot), "latest")) for account, slot in slots)])
    nonce, balance, registered, *ids = (int(word, 16) for word in words)
    return Site(bytes.fromhex(code[2:]), nonce, balance, ids, registered)
