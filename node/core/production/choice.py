"""Chooses the production policy of a daemon."""

from __future__ import annotations

import functools
from collections.abc import Collection

from node.core.local_validators import runs_all_validators
from node.core.production.developer.production import DeveloperProduction
from node.core.production.developer.settings import MiningSettings
from node.core.production.interface import ProductionFactory
from node.core.production.network.production import NetworkProduction
from primitives.genesis import Genesis


def production_for(genesis: Genesis, local: Collection[int]) -> ProductionFactory:
    """Return the developer's production if `local` has every validator of a genesis with developer controls, else the network's."""
    if genesis.parameters.developer_controls and runs_all_validators(local, genesis):
        return functools.partial(DeveloperProduction, MiningSettings())
    return NetworkProduction
