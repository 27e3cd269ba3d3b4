"""Deploys an adapter on all shards of a running network, and fills its pools."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

from primitives.errors import UserError
from shard.contracts import INBOX, INBOX_CONTRACT
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import AdapterBuild
from shardnet.client.adapters.directory import default_address, find_adapters, read, read_by_shard, satellite_addresses
from shardnet.client.advice import funding_advice
from shardnet.client.api.network import get_shard_count
from shardnet.client.calls import call_object, submit
from shardnet.client.deployment import Deployment, deploy_everywhere
from shardnet.client.format import coins_text, show_coins, with_checksum
from shardnet.client.rpc import CallRefused, Client, ShardClient
from shardnet.client.sender import NotCompleted, TransactionSender
from shardnet.client.tracker import Step


def shards_of(client: Client) -> list[ShardClient]:
    """Return a client for each shard of the network."""
    return [ShardClient(client, shard) for shard in range(get_shard_count(client))]


def existing_adapters(shards: Sequence[ShardClient], build: AdapterBuild) -> list[str]:
    """Return the addresses that have this adapter's code on all shards, oldest first."""
    code = "0x" + build.contract.runtime_code.hex()
    listed = [each.address for each in find_adapters(shards[0]) if each.standard == build.standard]
    return [address for address in listed if all(rpc.call("eth_getCode", address, "latest") == code for rpc in shards)]


def adapter_address(shards: Sequence[ShardClient], build: AdapterBuild) -> str:
    """Return the address of the network's adapter with this code. If it has none, return the address at which one is deployed."""
    return with_checksum(next(iter(existing_adapters(shards, build)), default_address(build.contract)))


def deploy_adapter(client: Client, build: AdapterBuild, sender: str, pool_wei: int, timeout: float) -> Iterator[Step]:
    """Deploy an adapter unless the network has one, and fill each of its pools up to `pool_wei`. Yield progress."""
    shards = shards_of(client)
    _require_rules_3(client, shards[0])
    deployment = Deployment(build.contract, b"", 0, 0, tuple(Deployment(module, b"", 0, 0) for module in build.modules))
    address = adapter_address(shards, build)
    if address == deployment.address:
        yield from deploy_everywhere(client, deployment, sender, Abis([deployment.contract]), timeout)
    deadline = time.monotonic() + timeout
    lacking = {shard: pool_wei - read(rpc, address, "pool") for shard, rpc in enumerate(shards)}
    hashes = {shard: _pay(client, shard, sender, address, wei) for shard, wei in lacking.items() if wei > 0}
    for shard, hash in hashes.items():
        late = partial(NotCompleted, f"the pool on shard {shard} is not filled after {timeout:g} s: {client.place.growth}")
        (receipt,) = TransactionSender(shards[shard]).wait_for_receipts([hash], deadline, late)
        if receipt["status"] != "0x1":
            raise NotCompleted(f"the transfer {hash} to the pool on shard {shard} failed: try again")
        details: dict[str, object] = {"shard": shard, "hash": hash, "amount": str(lacking[shard])}
        yield Step("funded", f"added {coins_text(lacking[shard])} to the pool on shard {shard}: {hash}", details)


def ids_of(rpc: ShardClient, address: str, shard_count: int) -> list[int]:
    """Return the id by which an adapter's standard names each shard."""
    return read_by_shard(rpc, address, "idOf", shard_count)


def describe_adapter(build: AdapterBuild, address: str, ids: list[int]) -> dict[str, Any]:
    """Return an adapter as commands print it in JSON."""
    fields: dict[str, Any] = {"standard": build.standard, "address": with_checksum(address), "ids": ids}
    if build.has_relayer_gas:
        fields["relayer_gas"] = True
    return {**fields, "strict": True, "contracts": satellite_addresses(build, address)} if build.is_strict else fields


def _require_rules_3(client: Client, rpc: ShardClient) -> None:
    try:
        rpc.call("eth_call", {"to": "0x" + INBOX.hex(), "data": "0x" + INBOX_CONTRACT.encode_call("thisShard").hex()}, "latest")
    except CallRefused as error:
        if "revert" not in error.message:
            raise
        raise UserError(f"adapters need version 3 of the rules: move the network to it with {client.place.command('upgrade')}") from None


def _pay(client: Client, shard: int, sender: str, to: str, wei: int) -> str:
    rpc = ShardClient(client, shard)
    call = call_object(sender, to, wei, b"")
    if (balance := int(rpc.call("eth_getBalance", call["from"], "pending"), 16)) <= wei:
        funds = f"account {call['from']} has {coins_text(balance)} on shard {shard}, too few to add {show_coins(wei)} to the pool"
        raise UserError(f"{funds}: choose a smaller pool, or {funding_advice(client, call['from'], shard)}")
    return submit(rpc, sender, call, int(rpc.call("eth_estimateGas", call), 16))
