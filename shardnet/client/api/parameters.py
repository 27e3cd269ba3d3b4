"""Readers for `beacon_getParameters`."""

from __future__ import annotations

from primitives.api.parameters import GenesisId, NetworkParameters
from shardnet.client.api.reading import Caller, read


def get_parameters(rpc: Caller) -> NetworkParameters:
    """Return the network's genesis parameters and the state of its upgrades."""
    return read(rpc, "beacon_getParameters", NetworkParameters)


def get_genesis_root(rpc: Caller) -> str:
    """Return the hash that identifies the network."""
    return read(rpc, "beacon_getParameters", GenesisId).genesis_root
