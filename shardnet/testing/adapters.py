"""Finds, deploys or places the adapter of a standard for a test."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shardnet.client.abis.adapters import ADAPTER_NAMES, kit_contract
from shardnet.client.adapters.deploying import deploy_adapter, existing_adapters, ids_of
from shardnet.client.adapters.directory import standard_of
from shardnet.client.adapters.pending import Job as Job
from shardnet.client.adapters.placements import POOL_COINS, Placement
from shardnet.client.adapters.placing import address_of, place
from shardnet.client.format import with_checksum
from shardnet.client.rpc import CallRefused
from shardnet.client.tracker import run_steps
from shardnet.testing.contracts import Deployed
from shardnet.testing.shards import TIMEOUT_SECONDS, Session, Shard, client_of


class Adapter(Deployed):
    """A LayerZero endpoint, Hyperlane mailbox or ERC-7786 gateway at one address on all shards. Pass it wherever its address is needed."""

    def __init__(self, standard: str, address: str, shards: Sequence[Shard]) -> None:
        super().__init__(kit_contract(ADAPTER_NAMES[standard]), with_checksum(address), shards)
        self.standard = standard
        self.ids: list[int] = ids_of(client_of(shards[0]), address, len(shards))
        """The endpoint id, domain or chain id of each shard."""


def provide_adapter(session: Session, shards: Sequence[Shard], placement: Placement) -> Adapter:
    """Implement `Network.adapter`."""
    __tracebackhide__ = True
    standard = placement.standard
    placement.check_shards(len(shards))
    clients = [client_of(shard) for shard in shards]
    for address in existing_adapters(clients, standard) if placement.address is None else [address_of(placement)]:
        if all(standard_of(rpc, address) == standard for rpc in clients):
            found = Adapter(standard, address, shards)
            if placement.ids is None or list(placement.ids) == found.ids:
                return found
    if placement.address is None and placement.ids is None:
        run_steps(deploy_adapter(session.client, standard, session.signer(None), POOL_COINS * COIN, TIMEOUT_SECONDS))
    else:
        require_controls(shards[0], "choose an adapter's address or ids")
        place(clients, placement)
    return Adapter(standard, address_of(placement), shards)


def require_controls(shard: Shard, purpose: str) -> None:
    """Raise UserError unless the network has development controls."""
    __tracebackhide__ = True
    try:
        shard.rpc("dev_getAutomine")
    except CallRefused:
        raise UserError(f"only a development chain can {purpose}: use shardnet dev") from None
