"""Chooses gas limits that suit a chain's current hard fork (docs/apps/amsterdam.md).

Tools state their fixed amounts of gas at Osaka's prices. They convert them for each transaction, because a running chain can be upgraded.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from primitives.prices import AMSTERDAM_PRICES, OSAKA_PRICES, Prices
from shardnet.client.rpc import ShardClient

BLOCK_PERCENT = 90
"""A gas limit is raised to at most this share of a block's gas, so that the transaction fits beside deliveries."""
_SLOT_FIELDS = ("slotNumber", "evmSlotNumber")
"""The names of a block's slot number, on Ethereum and on shardnet."""


class GasRules(NamedTuple):
    """The gas prices and the gas limit of a block."""

    prices: Prices
    block_gas: int

    @property
    def gas_max(self) -> int:
        return self.block_gas * BLOCK_PERCENT // 100

    def limit(self, gas: int, new_slots: int | None = None) -> int:
        """Return a gas limit for work that needs at most `gas` under Osaka.

        Pass `new_slots` if the work creates nothing but that many storage slots. The limit is then much lower.
        """
        wanted = self.prices.enough_for(gas) if new_slots is None else gas + new_slots * self.prices.slot_state
        return max(gas, min(wanted, self.gas_max))

    def deployment_advice(self, cause: str) -> str:
        """Return advice for a deployment that fails with `cause` although it has a whole block's gas. It is empty if there is none."""
        if not (self.prices.has_state_gas and "out of gas" in cause):
            return ""
        price = f"code costs {self.prices.code_byte_state:,} gas per byte under Amsterdam"
        return f"{price}, and a block has only {self.block_gas:,} gas, so start the chain with a higher --gas-limit"


def rules_of(block: dict[str, Any]) -> GasRules:
    """Return the rules of a JSON-RPC block of any chain. Only blocks since Amsterdam have a slot number (EIP-7843)."""
    if all(block.get(name) is None for name in _SLOT_FIELDS):
        return GasRules(OSAKA_PRICES, int(block.get("gasLimit", "0x0"), 16))
    return GasRules(AMSTERDAM_PRICES, int(block["gasLimit"], 16))


def latest_rules(rpc: ShardClient) -> GasRules:
    """Return the rules of the chain's newest block."""
    return rules_of(rpc.call("eth_getBlockByNumber", "latest", False))
