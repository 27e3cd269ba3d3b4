"""Readers for `beacon_getParameters`."""

from __future__ import annotations

from primitives.api.parameters import EconomyParameters, GenesisId, NetworkParameters
from primitives.errors import UserError
from shardnet.client.api.reading import Caller, read


def get_parameters(rpc: Caller) -> NetworkParameters:
    """Return the network's genesis parameters and the state of its upgrades."""
    return read(rpc, "beacon_getParameters", NetworkParameters)


def get_economy_parameters(rpc: Caller) -> EconomyParameters:
    """Return the parameters of staking and governance. Raise UserError if the network has no staking."""
    economy = get_parameters(rpc).economy
    if economy is None:
        raise UserError("this network uses protocol version 1, which has no staking: create a new one with `shardnet start`")
    return economy


def get_genesis_root(rpc: Caller) -> str:
    """Return the hash that identifies the network."""
    return read(rpc, "beacon_getParameters", GenesisId).genesis_root
