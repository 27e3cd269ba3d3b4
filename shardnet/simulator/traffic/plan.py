"""Everything that decides the result of one replay."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from primitives.genesis import SUPPLY_LIMIT
from primitives.parameters import Committees, Parameters
from shardnet.simulator.rules import NO_CHOICE, RulesChoice
from shardnet.simulator.traffic.homes import home_by_hash
from shardnet.simulator.traffic.trace import Traffic
from shardnet.simulator.world import newest_parameters

CROSSING_GAS_LIMIT = 110_000
"""Gas limit of a transfer to another shard. It covers the first one on a channel, which takes the most."""


class _HeldParameters(Parameters):
    """Parameters under which the base fee never rises above that of genesis.

    The rule belongs to a class, and not to a field. So no genesis file can select it, and no real node can have it.
    """

    @property
    def base_fee_max(self) -> int:
        return self.base_fee_initial


@dataclass(frozen=True, slots=True)
class Plan:
    """The traffic, its placement and the network. The defaults are those of `shardnet up`."""

    seed: int
    traffic: Traffic
    shards: int = 2
    nodes: int = 4
    committees: Committees = Committees.EVERYONE
    homes: Mapping[bytes, int] = field(default_factory=dict)
    """The homes that a file has named. Other addresses are placed by hash."""
    rate: float | None = None
    """Mean number of transfers sent per second, or None to send all at once."""
    delay_ms: int = 0
    """One-way delay between nodes, on top of that of the fault profile."""
    bandwidth_mbit: float | None = None
    block_time_ms: int = 1000
    gas_limit: int = 150_000_000
    epoch_length: int = 60
    fee_cap_wei: int | None = None
    faults: str = "none"
    personas: Mapping[int, str] = field(default_factory=dict)
    rules: RulesChoice = NO_CHOICE
    holds_base_fee: bool = False

    def home(self, address: bytes) -> int:
        return self.homes[address] if address in self.homes else home_by_hash(address, self.shards)

    @property
    def seats(self) -> int:
        """Number of nodes that run each shard."""
        return self.nodes if self.committees is Committees.EVERYONE else self.nodes // self.shards

    @property
    def max_fee_wei(self) -> int:
        """The most that a sender pays per gas. It is limited by the coins that a genesis can hold."""
        affordable = SUPPLY_LIMIT // 2 // len(self.traffic.transfers) // CROSSING_GAS_LIMIT
        return min(affordable, self.fee_cap_wei or affordable)

    def parameters(self) -> Parameters:
        """Return the parameters that `shardnet up` gives such a network. Timeouts allow for twice the delay."""
        defaults = self.rules.apply_to(newest_parameters(self.shards, self.epoch_length, self.committees))
        call_gas = min(defaults.receipt_gas_max, self.gas_limit // 2)
        changes = {
            "block_time_ms": self.block_time_ms,
            "idle_block_time_ms": max(defaults.idle_block_time_ms, self.block_time_ms),
            "delta_ms": max(defaults.delta_ms, 2 * self.delay_ms),
            "execution_budget_ms": self.block_time_ms,
            "build_budget_ms": self.block_time_ms // 4,
            "gas_limit": self.gas_limit,
            "inbound_call_gas_max": call_gas,
            "receipt_gas_max": call_gas,
        }
        if self.holds_base_fee:
            defaults = _HeldParameters(**{name: getattr(defaults, name) for name in defaults.model_fields_set})
        return defaults.model_copy(update=changes)
