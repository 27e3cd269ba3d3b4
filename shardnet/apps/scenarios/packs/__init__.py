"""The built-in scenarios. Each module of this package is one scenario and implements the `Pack` protocol.

To add a scenario, copy a module. Then add the new module's name to `OF_CONTRACTS` or `OF_NETWORK`
(docs/apps/scenarios.md#write-your-own).
"""

from __future__ import annotations

import importlib
from typing import Protocol

from shardnet.apps.scenarios.report import Story
from shardnet.apps.scenarios.stage import Actor, Stage

OF_NETWORK = {
    "fees": "A crowd that makes a shard expensive, and who gets its fees",
    "inflation": "New coins against burned ones, before and after a vote",
    "staking": "Delegators, commissions, and a validator that is slashed",
}
"""Scenarios about the network's own economy, such as fees and staking. They need a network with small blocks and short epochs."""
OF_CONTRACTS = {
    "token": "A token that is sold, used, burned and unlocked",
    "holders": "Fees of trades for those who stake a token",
    "lending": "Interest, liquidation, and the price of liquidity",
    "dao": "A treasury, votes, and a raid that fails",
    "art": "NFT sales and royalties",
    "land": "A place with five incomes",
    "storage": "Storage that is paid by the proof",
    "data": "Data sold with the consent of those it is about",
    "tools": "Calls of a node, paid by signed vouchers",
    "science": "Research funded by milestones, and its licences",
    "farming": "Yield farming: trading fees, token rewards and dilution",
    "subscribe": "A subscription compared with paying per call",
}
"""Scenarios that use the bundled contracts in shard/contracts/kit. They need no special network."""
NAMES = OF_NETWORK | OF_CONTRACTS
"""The one-line description of every scenario, by name."""


class Pack(Protocol):
    """The interface of a scenario's module.

    A module that declares parameters (see `parameters`) may also define `check()`, which raises InvalidParameter if their values do not
    fit together. It runs before anything is sent.
    """

    SHARDS: int
    """The number of shards that the scenario is written for. On a smaller network it uses all the shards there are."""

    def cast(self, stage: Stage) -> dict[str, Actor]:
        """Create the scenario's actors and return them by short name."""
        ...

    def play(self, stage: Stage, cast: dict[str, Actor]) -> Story:
        """Run the scenario once and return its report."""
        ...


def load(name: str) -> Pack:
    """Import and return the module of the scenario called `name`."""
    module: Pack = importlib.import_module(f"shardnet.apps.scenarios.packs.{name}")
    return module
