"""Checks that the coin supply and the balances on this node add up exactly. A node that fails a check stops voting.

Invalid blocks are rejected elsewhere (docs/reference/protocol/beacon.md#beacon-blocks). These checks catch local data that a bug, a damaged
store or faulty memory has corrupted after validation.
"""

from __future__ import annotations

from consensus.beacon.economy import term_mismatches
from consensus.beacon.state import BeaconState
from consensus.beacon.supply import imbalance
from node.core.context import Context
from node.core.records import surplus_key
from primitives.receipts import Summary
from shard.results import BlockResult
from shard.views import small

ABSTENTION_NOTICE = "this node casts no vote until it is restarted and passes this check"


def state_imbalance(state: BeaconState) -> str:
    """Return an error message if the coin supply in a final beacon state does not add up, otherwise an empty string."""
    wei = imbalance(state)
    wrong = term_mismatches(state)
    if wei:
        return f"the supply invariant is off by {wei} wei at beacon block {state.height}: {ABSTENTION_NOTICE}"
    return f"the accounts of the epoch do not give {', '.join(wrong)} at beacon block {state.height}: {ABSTENTION_NOTICE}" if wrong else ""


def record_imbalance(shard: int, state: BeaconState, genesis_supply: int) -> str:
    """Return an error message if a shard's supply in the beacon state is not its genesis supply plus net inflow, or else ""."""
    record = state.shards[shard]
    wei = record.supply - genesis_supply - record.summary.net
    return f"the recorded supply of shard {shard} is off by {wei} wei at beacon block {state.height}: {ABSTENTION_NOTICE}" if wei else ""


def block_imbalance(shard: int, number: int, supply: int, genesis_supply: int, summary: Summary) -> str:
    """Check that a shard's total balance equals its genesis supply plus net inflow. Return an error message, or "" if it does."""
    wei = supply - genesis_supply - summary.net
    return f"the balances of shard {shard} are off by {wei} wei at block {number}: {ABSTENTION_NOTICE}" if wei else ""


class ShardSupply:
    """Checks that a shard's balances add up to its expected supply. A mismatch inherited through state sync is tolerated."""

    def __init__(self, context: Context, shard: int, genesis_supply: int, *, is_at_genesis: bool) -> None:
        self._context = context
        self._shard = shard
        self._genesis_supply = genesis_supply
        stored = context.read(surplus_key(shard))
        if stored is not None and is_at_genesis:  # left over from a lost database
            context.persist(surplus_key(shard), None)
            stored = None
        self.surplus = 0 if stored is None else int.from_bytes(stored, "big", signed=True)
        """Wei by which the shard's balances exceeded its expected supply when its state was synced from peers. May be negative."""
        self._is_from_peers = stored is not None

    def accept(self, result: BlockResult, summary: Summary) -> None:
        """Accept the coin supply of a downloaded state. Store any difference from the expected supply, so later checks allow for it."""
        self.surplus = small(result.supply) - self._genesis_supply - summary.net
        self._is_from_peers = True
        self._context.persist(surplus_key(self._shard), self.surplus.to_bytes(self.surplus.bit_length() // 8 + 1, "big", signed=True))
        if self.surplus:
            self._context.observe("supply_differs", shard=str(self._shard), height=str(result.number), wei=str(self.surplus))

    def is_forged(self, result: BlockResult, summary: Summary) -> bool:
        """Return True if a state downloaded from peers has the wrong total coin supply.

        Such a state was probably forged by a dishonest committee.
        """
        is_wrong = small(result.supply) != self._genesis_supply + self.surplus + summary.net
        return is_wrong and self._is_from_peers and self._context.parameters.rules.checks_block_supply

    def check_block(self, result: BlockResult, summary: Summary) -> None:
        """Stop this node from voting if the balances after a block do not add up."""
        expected = self._genesis_supply + self.surplus
        self._context.report_imbalance(block_imbalance(self._shard, result.number, small(result.supply), expected, summary))

    def check_record(self, state: BeaconState) -> None:
        """Stop this node from voting if a finalized beacon state has the wrong coin supply for this shard."""
        self._context.report_imbalance(record_imbalance(self._shard, state, self._genesis_supply))
