"""Chooses the production policy of a daemon."""

from __future__ import annotations

import functools
from collections.abc import Sized

from node.core.production.developer.production import DeveloperProduction
from node.core.production.developer.settings import MiningSettings
from node.core.production.interface import ProductionFactory
from node.core.production.network.production import NetworkProduction
from primitives.genesis import Genesis


def production_for(genesis: Genesis, local: Sized) -> ProductionFactory:
    """Return the developer's production if the genesis enables developer controls and `local` has every validator, else the network's."""
    if genesis.parameters.developer_controls and len(local) == len(genesis.validators):
        return functools.partial(DeveloperProduction, MiningSettings())
    return NetworkProduction
