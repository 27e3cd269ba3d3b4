"""The scenarios, a file for each. To make another one, copy a file and add its name here."""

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
"""Scenarios about the network itself. They need small blocks and short epochs."""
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
}
"""Scenarios with contracts, which any network can play."""
NAMES = OF_NETWORK | OF_CONTRACTS
"""What each scenario is about."""


class Pack(Protocol):
    """A scenario's module."""

    SHARDS: int
    """Shards that it plays on, where the network has as many."""

    def cast(self, stage: Stage) -> dict[str, Actor]:
        """Everybody who takes part, by a short name."""
        ...

    def play(self, stage: Stage, cast: dict[str, Actor]) -> Story:
        """Plays it once."""
        ...


def load(name: str) -> Pack:
    """The module of a scenario in `NAMES`."""
    module: Pack = importlib.import_module(f"shardnet.apps.scenarios.packs.{name}")
    return module
