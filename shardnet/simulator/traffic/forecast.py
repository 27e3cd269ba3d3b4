"""Predicts the course of a replay from its plan, without running any node.

The model fills each shard's blocks from queues of rows, within the limits of gas, bytes, Outbox, deliveries and the pool. The base fee
follows the gas of these blocks. Faults, bandwidth and committee changes are left out.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, deque
from operator import attrgetter
from typing import NamedTuple

from node.core.building.pending_block import CANDIDATES_WAITING_MAX
from primitives.forks import GENESIS_VERSION
from shard.executor.blocks.terms import adjusted_base_fee
from shard.inbound_budget import deliveries_max
from shard.prices import CrossingGas
from shard.transactions.model import TRANSACTION_GAS
from shardnet.simulator.traffic.bottleneck import BASE_DELAY_MS, DELAYS_PER_BLOCK
from shardnet.simulator.traffic.plan import CROSSING_GAS_LIMIT, Plan
from shardnet.simulator.traffic.wallets import POOL, arrivals_ms

DELIVERY_BLOCKS = 2
"""Number of blocks from the sending of a message to its delivery."""
TRANSFER_BYTES = 125
"""About the size of a local transfer in a block."""
START_BLOCKS = 2
"""Number of empty blocks before the first row is sent, including genesis."""


class Forecast(NamedTuple):
    """The predicted size of a replay."""

    steps: int
    """The run's length, in intervals between blocks."""
    blocks: int
    """Number of blocks of all shards."""
    crossings: int
    passed_over: int
    """Number of times that a proposer draws a waiting row for a block that has no room for it."""
    outbid_after: int | None
    """Number of rows that are mined before the base fee first keeps one out of a block, or None if it never does."""


class _Row(NamedTuple):
    step: int
    """The first step whose block may hold the row."""
    number: int
    destination: int


class _Shard:
    """The queues of one shard, each in the order of its steps."""

    def __init__(self, rows: list[_Row], number: int, base_fee_wei: int) -> None:
        rows.sort()
        self.local = deque(row for row in rows if row.destination == number)
        self.crossing = deque(row for row in rows if row.destination != number)
        self.inbound: deque[_Row] = deque()
        self.base_fee_wei = base_fee_wei
        self.last_step = 0

    def next_step(self) -> int | None:
        return min((queue[0].step for queue in (self.local, self.crossing, self.inbound) if queue), default=None)


class _Model:
    """All shards, which build at most one block in each step."""

    def __init__(self, plan: Plan) -> None:
        parameters = plan.parameters()
        self._parameters = parameters
        self._max_fee_wei = plan.max_fee_wei
        self._crossing_gas = CrossingGas.of(parameters.block_rules(GENESIS_VERSION))
        self._messages_max = parameters.limits(GENESIS_VERSION).receipts_per_block_max
        self._deliveries_max = deliveries_max(parameters, GENESIS_VERSION)
        step_ms = plan.block_time_ms + (DELAYS_PER_BLOCK * (BASE_DELAY_MS + plan.delay_ms) if plan.nodes > 1 else 0)
        self._idle_steps = max(1, round(parameters.idle_block_time_ms / step_ms))
        base_fee_wei = self._fee_after_empty_blocks(parameters.base_fee_initial, START_BLOCKS)
        self._shards = [_Shard(rows, number, base_fee_wei) for number, rows in enumerate(_rows_by_shard(plan, step_ms))]
        self._blocks = 0
        self._mined = 0
        self._passed_over = 0
        self._outbid_after: int | None = None

    def run(self) -> Forecast:
        crossings = sum(len(shard.crossing) for shard in self._shards)
        step = 0
        while waiting := [(due, shard) for shard in self._shards if (due := shard.next_step()) is not None]:
            step = max(step + 1, min(due for due, _ in waiting))
            for due, shard in waiting:
                if due <= step:
                    self._idle(shard, step)
                    self._build(shard, step)
        for shard in self._shards:
            self._idle(shard, step)
        return Forecast(step, self._blocks, crossings, self._passed_over, self._outbid_after)

    def _idle(self, shard: _Shard, step: int) -> None:
        """Add the empty blocks between a shard's last block and `step`."""
        count = max(0, step - shard.last_step - 1) // self._idle_steps
        shard.base_fee_wei = self._fee_after_empty_blocks(shard.base_fee_wei, count)
        shard.last_step = step
        self._blocks += count

    def _fee_after_empty_blocks(self, fee_wei: int, count: int) -> int:
        for _ in range(count):
            fee_wei = adjusted_base_fee(fee_wei, 0, self._parameters.gas_limit)
        return fee_wei

    def _build(self, shard: _Shard, step: int) -> None:
        delivered = 0
        while delivered < self._deliveries_max and _is_due(shard.inbound, step):
            shard.inbound.popleft()
            delivered += 1
        gas = delivered * self._crossing_gas.credit
        if shard.base_fee_wei <= self._max_fee_wei:
            gas = self._mine(shard, step, gas)
        elif self._outbid_after is None and (_is_due(shard.local, step) or _is_due(shard.crossing, step)):
            self._outbid_after = self._mined
        fee_wei = adjusted_base_fee(shard.base_fee_wei, gas, self._parameters.gas_limit)
        shard.base_fee_wei = min(fee_wei, self._parameters.base_fee_max or fee_wei)
        self._blocks += 1

    def _mine(self, shard: _Shard, step: int, gas: int) -> int:
        """Take the oldest rows that fit into a block that has used `gas`. Return the block's gas."""
        gas_limit = self._parameters.gas_limit
        sent = 0
        for _ in range(self._parameters.block_bytes_max // TRANSFER_BYTES):
            fits_local = _is_due(shard.local, step) and gas + TRANSACTION_GAS <= gas_limit
            fits_crossing = _is_due(shard.crossing, step) and gas + CROSSING_GAS_LIMIT <= gas_limit and sent < self._messages_max
            if fits_local and not (fits_crossing and shard.crossing[0] < shard.local[0]):
                shard.local.popleft()
                gas += TRANSACTION_GAS
            elif fits_crossing:
                row = shard.crossing.popleft()
                self._shards[row.destination].inbound.append(row._replace(step=step + DELIVERY_BLOCKS))
                gas += self._crossing_gas.sending
                sent += 1
            else:
                break
            self._mined += 1
        crossing = min(_count_due(shard.crossing, step), self._messages_max - sent)
        self._passed_over += min(_count_due(shard.local, step) + crossing, CANDIDATES_WAITING_MAX)
        return gas


def forecast(plan: Plan) -> Forecast:
    """Return the predicted blocks of a replay, and whether its base fee will exceed what the senders pay."""
    return _Model(plan).run()


def _is_due(queue: deque[_Row], step: int) -> bool:
    return bool(queue) and queue[0].step <= step


def _count_due(queue: deque[_Row], step: int) -> int:
    """Return the number of rows that are due, up to as many as a proposer draws at once."""
    return bisect_right(queue, step, hi=min(len(queue), CANDIDATES_WAITING_MAX), key=attrgetter("step"))


def _rows_by_shard(plan: Plan, step_ms: int) -> list[list[_Row]]:
    rows: list[list[_Row]] = [[] for _ in range(plan.shards)]
    sent: Counter[bytes] = Counter()
    for number, ((sender, receiver), sent_ms) in enumerate(zip(plan.traffic.transfers, arrivals_ms(plan), strict=True)):
        step = 1 + max(sent_ms // step_ms, sent[sender] // POOL.transactions_per_sender_max)
        rows[plan.home(sender)].append(_Row(step, number, plan.home(receiver)))
        sent[sender] += 1
    return rows
