"""Readers for the methods that describe the whole network."""

from __future__ import annotations

from primitives.api.network import Network, NetworkSettings, NetworkSize
from shardnet.client.api.reading import Caller, read


def get_network(rpc: Caller) -> Network:
    """Return the network's chains, as the node sees them."""
    return read(rpc, "shard_getNetwork", Network)


def get_network_settings(rpc: Caller) -> NetworkSettings:
    """Return the facts about the network that no block changes."""
    return read(rpc, "shard_getNetwork", NetworkSettings)


def get_shard_count(rpc: Caller) -> int:
    """Return the number of shards."""
    return int(read(rpc, "shard_getNetwork", NetworkSize).shard_count)


def is_rollup(rpc: Caller) -> bool:
    """Return whether the server is a rollup's sequencer, which presents itself as a network without validators."""
    return not get_network(rpc).beacon.committee
