"""The protocol parameters of benchmarks that start no network."""

from __future__ import annotations

from typing import Any

from primitives.parameters import Parameters
from shardnet.cluster.fork_options import fork_parameters
from shardnet.cluster.layout import Options


def new_network_parameters(**changes: Any) -> Parameters:
    """Return parameters with the protocol version, message limits and hard fork of a new network. `changes` overrides any field."""
    return Parameters(**fork_parameters(Options().fork_options, genesis_time=0) | changes)
