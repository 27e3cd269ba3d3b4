"""Finds, deploys or places the adapter of a standard for a test."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shardnet.client.abis.adapters import adapter_build, relayer_gas_build
from shardnet.client.adapters.deploying import deploy_adapter, existing_adapters, ids_of
from shardnet.client.adapters.directory import satellite_addresses, standard_of
from shardnet.client.adapters.pending import Job as Job
from shardnet.client.adapters.placements import POOL_COINS, Placement
from shardnet.client.adapters.placing import address_of, build_of, check_kind, place
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused, ShardClient
from shardnet.client.tracker import run_steps
from shardnet.testing.contracts import Deployed
from shardnet.testing.shards import TIMEOUT_SECONDS, Session, Shard, client_of


class Adapter(Deployed):
    """A LayerZero endpoint, Hyperlane mailbox or ERC-7786 gateway at one address on all shards. Pass it wherever its address is needed."""

    def __init__(self, standard: str, address: str, shards: Sequence[Shard], strict: bool = False, relayer_gas: bool = False) -> None:
        build = relayer_gas_build() if relayer_gas else adapter_build(standard, strict)
        super().__init__(build.contract, with_checksum(address), shards)
        self.standard = standard
        self.strict: bool = strict
        """True if it behaves as the standard's published contracts do."""
        self.relayer_gas: bool = relayer_gas
        """True if its jobs get the gas that Hyperlane's relayer would give."""
        self.contracts: dict[str, Deployed] = {
            role: Deployed(build.satellites[role], at, shards) for role, at in satellite_addresses(build, address).items()
        }
        """The further contracts of a strict adapter by role, such as `send_library`."""
        self.ids: list[int] = ids_of(client_of(shards[0]), address, len(shards))
        """The endpoint id, domain or chain id of each shard."""


def provide_adapter(session: Session, shards: Sequence[Shard], placement: Placement) -> Adapter:
    """Implement `Network.adapter`."""
    __tracebackhide__ = True
    placement.check_shards(len(shards))
    clients = [client_of(shard) for shard in shards]
    if found := _find(clients, placement):
        placement = replace(placement, address=found, ids=None)
    if placement.gas or placement.contracts:
        require_controls(shards[0], "choose an adapter's gas or the addresses of its contracts")
        place(clients, placement)
    elif placement.address is None and placement.ids is None:
        run_steps(deploy_adapter(session.client, build_of(placement), session.signer(None), POOL_COINS * COIN, TIMEOUT_SECONDS))
    elif not found:
        require_controls(shards[0], "choose an adapter's address or ids")
        place(clients, placement)
    return Adapter(placement.standard, address_of(placement), shards, placement.is_strict, placement.has_relayer_gas)


def _find(clients: Sequence[ShardClient], placement: Placement) -> str | None:
    """Return the address of the oldest adapter that has a placement's kind, address and ids, or None if there is none."""
    __tracebackhide__ = True
    if placement.address is None:
        candidates = existing_adapters(clients, build_of(placement))
    else:
        candidates = [address_of(placement)] if all(_is_placed(rpc, placement) for rpc in clients) else []
    for address in candidates:
        if placement.ids is None or list(placement.ids) == ids_of(clients[0], address, len(clients)):
            return address
    return None


def _is_placed(rpc: ShardClient, placement: Placement) -> bool:
    """Return whether a placement's address has such an adapter. A basic one may be the project's own build, with other code."""
    code = bytes.fromhex(rpc.call("eth_getCode", address_of(placement), "latest")[2:])
    check_kind(placement, code)
    if placement.is_strict:
        return code == build_of(placement).contract.runtime_code
    return standard_of(rpc, address_of(placement)) == placement.standard


def require_controls(shard: Shard, purpose: str) -> None:
    """Raise UserError unless the network has development controls."""
    __tracebackhide__ = True
    try:
        shard.rpc("dev_getAutomine")
    except CallRefused:
        raise UserError(f"only a development chain can {purpose}: use shardnet dev") from None
