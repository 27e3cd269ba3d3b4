"""Keeps the average cost of each action, and predicts from it the highest rate that blocks could hold."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field

from shard.transactions.model import TRANSACTION_GAS
from shardnet.workload.actions import Action
from shardnet.workload.engines import Engine

_GAS = "gas"
_DELIVERY_GAS = "gas of deliveries"
_MESSAGES = "messages"


@dataclass(slots=True)
class _Totals:
    actions: int = 0
    used: Counter[tuple[str, int]] = field(default_factory=Counter)
    """By resource and shard."""


class Costs:
    """The costs of the actions that have ended on one network."""

    def __init__(self, shares: Mapping[str, float], shard_count: int, engine: Engine) -> None:
        """`shares` has each action's share of the load."""
        self._shares = shares
        self._shard_count = shard_count
        self._engine = engine
        self._totals: dict[tuple[str, bool], _Totals] = defaultdict(_Totals)

    def add(self, action: Action) -> None:
        """Count an action that has ended."""
        totals = self._totals[action.name, action.should_cross]
        totals.actions += 1
        for part in action.parts:
            totals.used[_GAS, part.shard] += part.gas
            totals.used[_MESSAGES, part.shard] += part.messages
            if part.cause.is_delivery:
                totals.used[_DELIVERY_GAS, part.shard] += part.gas

    def clear(self) -> None:
        self._totals.clear()

    def actions_per_block(self, cross_share: float) -> float:
        """Return how many actions per block time would use up the scarcest resource. Real blocks leave some of it unused."""
        engine = self._engine
        supplies = {_GAS: engine.gas_limit, _DELIVERY_GAS: engine.gas_limit * engine.delivery_share, _MESSAGES: engine.messages_max}
        rates = [supplies[resource] / used for (resource, _), used in self._demands(cross_share).items() if used]
        return min([self._shard_count * engine.gas_limit / TRANSACTION_GAS, *rates])

    def _demands(self, cross_share: float) -> dict[tuple[str, int], float]:
        demands: dict[tuple[str, int], float] = defaultdict(float)
        for (name, should_cross), totals in self._totals.items():
            weight = self._shares[name] * (cross_share if should_cross else 1 - cross_share)
            for key, used in totals.used.items():
                demands[key] += weight * used / totals.actions
        return demands
