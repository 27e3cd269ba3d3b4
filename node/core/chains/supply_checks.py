"""Whether the balances of one shard add up here, and by how much they did not when its state came from peers (PROTOCOL 4)."""

from __future__ import annotations

from consensus.beacon.economy import term_mismatches
from consensus.beacon.state import BeaconState
from consensus.beacon.supply import imbalance
from node.core.context import Context
from node.core.records import surplus_key
from primitives.receipts import Summary
from shard.results import BlockResult
from shard.views import small

ABSTENTION_NOTICE = "this node casts no vote until it is started again and adds up"


def state_imbalance(state: BeaconState) -> str:
    """What is wrong with the supply of a final beacon state; empty while all adds up."""
    wei, wrong = imbalance(state), term_mismatches(state)
    if wei:
        return f"the supply invariant is off by {wei} wei at beacon block {state.height}: {ABSTENTION_NOTICE}"
    return f"the accounts of the epoch do not give {', '.join(wrong)} at beacon block {state.height}: {ABSTENTION_NOTICE}" if wrong else ""


def record_imbalance(shard: int, state: BeaconState, genesis_supply: int) -> str:
    """What is wrong with the supply that a final beacon state records of a shard; empty while it adds up."""
    record = state.shards[shard]
    wei = record.supply - genesis_supply - record.summary.net
    return f"the recorded supply of shard {shard} is off by {wei} wei at beacon block {state.height}: {ABSTENTION_NOTICE}" if wei else ""


def block_imbalance(shard: int, number: int, supply: int, genesis_supply: int, summary: Summary) -> str:
    """What is wrong with the balances of a shard after a block executed here; empty while they add up.

    `supply` is wei of all accounts as the executor has added them up since genesis, change by change.
    """
    wei = supply - genesis_supply - summary.net
    return f"the balances of shard {shard} are off by {wei} wei at block {number}: {ABSTENTION_NOTICE}" if wei else ""


class ShardSupply:
    """The checks of one shard. A corrupted committee may have left wrong balances, which are no fault of this node."""

    def __init__(self, context: Context, shard: int, genesis_supply: int, *, is_at_genesis: bool) -> None:
        """`genesis_supply` is in wei."""
        self._context, self._shard, self._genesis_supply = context, shard, genesis_supply
        stored = context.read(surplus_key(shard))
        if stored is not None and is_at_genesis:  # it is of a database that was lost
            context.persist(surplus_key(shard), None)
            stored = None
        self.surplus = 0 if stored is None else int.from_bytes(stored, "big", signed=True)
        """Wei that accounts held beyond the recorded supply when the state came from peers; less than 0: that they lacked."""
        self._is_from_peers = stored is not None

    def accept(self, result: BlockResult, summary: Summary) -> None:
        """Allows for the difference in a state that a committee has made final and that was not worked out here."""
        self.surplus = small(result.supply) - self._genesis_supply - summary.net
        self._is_from_peers = True
        self._context.persist(surplus_key(self._shard), self.surplus.to_bytes(self.surplus.bit_length() // 8 + 1, "big", signed=True))
        if self.surplus:
            self._context.observe("supply_differs", shard=str(self._shard), height=str(result.number), wei=str(self.surplus))

    def is_forged(self, result: BlockResult, summary: Summary) -> bool:
        """Whether the balances after a block are wrong on a state from peers, whose system contracts a committee may have changed."""
        is_wrong = small(result.supply) != self._genesis_supply + self.surplus + summary.net
        return is_wrong and self._is_from_peers and self._context.parameters.rules.checks_block_supply

    def check_block(self, result: BlockResult, summary: Summary) -> None:
        """Has this node abstain if the balances after a block are wrong."""
        expected = self._genesis_supply + self.surplus
        self._context.report_imbalance(block_imbalance(self._shard, result.number, small(result.supply), expected, summary))

    def check_record(self, state: BeaconState) -> None:
        """Has this node abstain if a final beacon state records a wrong supply."""
        self._context.report_imbalance(record_imbalance(self._shard, state, self._genesis_supply))
