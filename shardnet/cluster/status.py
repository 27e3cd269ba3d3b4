"""Polls the nodes of a network for their status over JSON-RPC."""

from __future__ import annotations

from contextlib import closing, suppress
from dataclasses import dataclass

from msgspec import UNSET

from primitives.api.beacon import BeaconHead
from primitives.api.forms import BlockId
from primitives.api.network import BeaconOverview, Network, ShardOverview
from shardnet.client.api.beacon import BeaconEndpoint
from shardnet.client.api.committees import get_validators
from shardnet.client.api.reading import InvalidResult, parse
from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.cluster.layout import Options
from shardnet.cluster.upgrading.versions import Versions, fetch_versions

STATUS_TIMEOUT_SECONDS = 2.0
"""Timeout of a status request. A node that takes longer counts as down."""
_EXTRA_DATA_BYTES = 29
"""Size of a shard header's extra data, which holds epoch and view (docs/reference/protocol/shards.md#shard-blocks)."""


@dataclass(frozen=True, slots=True)
class Block:
    """A block's height and hash."""

    number: int
    hash: str


@dataclass(frozen=True, slots=True)
class ChainStatus:
    """The state of one chain as one node reports it."""

    name: str
    """The chain's display name, such as `shard 0` or `beacon`."""
    chain_id: int
    head: Block
    safe: Block
    finalized: Block
    epoch: int | None
    """Epoch of the head block, or None if it was not requested or is unknown."""
    view: int | None
    """Consensus view of the head block, or None if it was not requested or is unknown."""
    base_fee: int | None
    """Base fee in wei per gas, or None for the beacon chain."""
    pending: int | None
    """Number of executable transactions in the pool. None for the beacon chain and for shards that the node does not run."""
    is_here: bool = True
    """Whether the node runs this chain itself."""


@dataclass(frozen=True, slots=True)
class Slashed:
    """A validator that has been slashed, as a node reports it."""

    validator: int
    beacon_height: int
    """Height of the beacon block that included the slashing evidence."""
    stake: int
    """The validator's remaining stake in wei."""


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """The status that one node reports."""

    index: int
    is_ready: bool
    """Whether the node has caught up and has finalized at least block 1 on every chain."""
    peers: int
    chains: tuple[ChainStatus, ...]
    """The status of each shard in order, followed by that of the beacon chain."""
    slashed: tuple[Slashed, ...] = ()
    """Slashed validators in ascending order. Empty unless the poll asked for details (`with_views`)."""
    genesis_root: str | None = None
    version: str | None = None
    """The node's release, such as `0.11.0`. None unless the poll asked for details."""
    versions: Versions | None = None
    """The node's active and accepted block versions. None unless the poll asked for details, or if it reports none."""


class StatusPoller:
    """Polls the status of a network's nodes over persistent connections."""

    def __init__(self, options: Options) -> None:
        self._clients = {node: Client(options.url(node), STATUS_TIMEOUT_SECONDS) for node in options.here}

    def poll(self, node: int, with_views: bool = False) -> NodeStatus | None:
        """Return a node's status, or None if it does not respond. Pass `with_views` for more detail, such as consensus views."""
        try:
            return _fetch_status(self._clients[node], node, with_views)
        except InvalidResult:
            return None  # Another program has taken the node's port.

    def poll_all(self, with_views: bool = False) -> list[NodeStatus | None]:
        """Return the status of each node in the network's folder, or None for a node that does not respond. See `poll` for `with_views`."""
        return [self.poll(node, with_views) for node in self._clients]

    def close(self) -> None:
        for client in self._clients.values():
            client.close()


def fetch_status_at(url: str, option: str) -> NodeStatus | None:
    """Return the status of the node at `url`, or None if it is unreachable. An invalid URL raises `InvalidConfig` for the flag `option`."""
    with closing(Client(url, STATUS_TIMEOUT_SECONDS, option=option)) as client:
        return _fetch_status(client, 0, with_views=True)


def _fetch_status(client: Client, index: int, with_views: bool) -> NodeStatus | None:
    try:
        raw_network, raw_head = client.batch([("shard_getNetwork", ()), ("beacon_getHead", ())], "/beacon")
        network = parse("shard_getNetwork", raw_network, Network)
        beacon_head = parse("beacon_getHead", raw_head, BeaconHead)
        slashed = _fetch_slashed(client) if with_views else ()
        version = str(BeaconEndpoint(client).call("web3_clientVersion")).rpartition("shardnet/v")[2] if with_views else None
        versions = _fetch_versions(client) if with_views else None
    except (CallRefused, Unreachable):
        return None
    heads: list[bytes | None] = [None] * len(network.shards)
    # Only these requests need an executor. If one is hung, the node still responds, and its health report says why.
    for number, shard in enumerate(network.shards if with_views else ()):
        with suppress(CallRefused, Unreachable):
            heads[number] = _fetch_extra_data(client, shard)
    chains = [_shard_status(shard, head) for shard, head in zip(network.shards, heads, strict=True)]
    chains.append(_beacon_status(network.beacon, beacon_head))
    is_ready = network.ready and (network.mines_on_demand is not UNSET or all(chain.finalized.number >= 1 for chain in chains))
    return NodeStatus(
        index=index,
        is_ready=is_ready,
        peers=int(network.peers),
        chains=tuple(chains),
        slashed=slashed,
        genesis_root=network.genesis_root,
        version=version,
        versions=versions,
    )


def _fetch_versions(client: Client) -> Versions | None:
    with suppress(CallRefused):
        return fetch_versions(client)
    return None


def _fetch_slashed(client: Client) -> tuple[Slashed, ...]:
    return tuple(
        Slashed(int(validator.index), int(validator.slashed_at), int(validator.stake))
        for validator in get_validators(BeaconEndpoint(client))
        if validator.slashed_at is not None
    )


def _fetch_extra_data(client: Client, shard: ShardOverview) -> bytes | None:
    """Return the extra data of a shard's latest block. Return None for genesis, or if the node does not run the shard."""
    if shard.latest is None:
        return None
    block = client.batch([("eth_getBlockByHash", (shard.latest.hash, False))], f"/shard/{shard.shard}")[0]
    extra = bytes.fromhex(block["extraData"][2:]) if block is not None else b""
    return extra if len(extra) == _EXTRA_DATA_BYTES else None


def _block(block: BlockId) -> Block:
    return Block(int(block.number), block.hash)


def _shard_status(shard: ShardOverview, extra: bytes | None) -> ChainStatus:
    return ChainStatus(
        name=f"shard {shard.shard}",
        chain_id=int(shard.chain_id),
        head=_block(shard.latest or shard.finalized),
        safe=_block(shard.safe or shard.finalized),
        finalized=_block(shard.finalized),
        epoch=None if extra is None else int.from_bytes(extra[1:9], "little"),
        view=None if extra is None else int.from_bytes(extra[9:17], "little"),
        base_fee=int(shard.base_fee_per_gas),
        pending=None if shard.pool is None else int(shard.pool.pending),
        is_here=shard.latest is not None,
    )


def _beacon_status(beacon: BeaconOverview, head: BeaconHead) -> ChainStatus:
    block = _block(head)
    return ChainStatus(
        name="beacon",
        chain_id=int(beacon.chain_id),
        head=block,
        safe=block,
        finalized=block,
        epoch=int(head.epoch),
        view=int(head.view),
        base_fee=None,
        pending=None,
    )
