"""Sends each row of the traffic at its time, and again until it is mined."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache, partial
from itertools import accumulate
from random import Random

from primitives.hashing import keccak256
from shard.pool import PoolLimits
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.traffic.ledger import Witness
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.world import TrafficWorld, executor_of
from shardnet.simulator.world import WALLET_RESEND_MS

TICK_MS = 20
"""Interval at which rows are sent. The rows of one shard and tick go to one node, in batches."""
BATCH_TRANSACTIONS_MAX = 100
POOL = PoolLimits()


@dataclass(slots=True)
class _Queue:
    """The rows of one shard that no node has received yet."""

    rows: deque[int] = field(default_factory=deque)
    blocked: dict[bytes, deque[int]] = field(default_factory=dict)
    """The rows that are due, but wait because their sender has filled its part of the pool."""
    submitted: int = 0


class Wallets:
    """The clients of all senders. They hold back what a pool would refuse, and that time counts as waiting."""

    def __init__(self, world: TrafficWorld, plan: Plan) -> None:
        """Start sending."""
        self._world = world
        self._plan = plan
        self._rng = Random(f"wallets {plan.seed}")
        self.start_ms = world.now_ms
        self.sent_ms = [world.now_ms + offset_ms for offset_ms in arrivals_ms(plan)]
        """The time at which each row is due."""
        self.held_ms: dict[int, int] = {}
        """The time for which a row was held back, if it was."""
        self.resent: set[int] = set()
        self.witnesses: dict[int, tuple[Witness, Witness]] = {}
        """For each row, the node that first received it, and the node at which its receiver watches."""
        self._queues = [_Queue() for _ in range(plan.shards)]
        for row, (sender, _) in enumerate(plan.traffic.transfers):
            self._queues[plan.home(sender)].rows.append(row)
        self._tick()

    def _tick(self) -> None:
        world = self._world
        hosts_of = cache(world.hosts)
        for shard, queue in enumerate(self._queues):
            if (queue.blocked or self._is_due(queue)) and hosts_of(shard):
                rows = self._take(shard, hosts_of(shard))
                for start in range(0, len(rows), BATCH_TRANSACTIONS_MAX):
                    self._send(shard, rows[start : start + BATCH_TRANSACTIONS_MAX], hosts_of)
        if any(queue.rows or queue.blocked for queue in self._queues):
            world.at(world.now_ms + TICK_MS, self._tick)

    def _is_due(self, queue: _Queue) -> bool:
        return bool(queue.rows) and self.sent_ms[queue.rows[0]] <= self._world.now_ms

    def _take(self, shard: int, hosts: list[SimulatedNode]) -> list[int]:
        """Remove and return the due rows for which the shard's pools have room."""
        queue = self._queues[shard]
        room = POOL.transactions_max - queue.submitted + self._world.ledger.mined_by_shard[shard]
        taken: list[int] = []
        for sender, rows in list(queue.blocked.items()):
            while rows and len(taken) < room and self._has_room(shard, rows[0], hosts):
                taken.append(rows.popleft())
            if not rows:
                del queue.blocked[sender]
        while self._is_due(queue) and len(taken) < room:
            row = queue.rows.popleft()
            sender = self._plan.traffic.transfers[row].sender
            if sender not in queue.blocked and self._has_room(shard, row, hosts):
                taken.append(row)
            else:
                queue.blocked.setdefault(sender, deque()).append(row)
        queue.submitted += len(taken)
        return taken

    def _has_room(self, shard: int, row: int, hosts: list[SimulatedNode]) -> bool:
        accounts = self._world.accounts
        must_be_mined = accounts.nonces[row] - POOL.transactions_per_sender_max
        sender = accounts.on_chain(self._plan.traffic.transfers[row].sender)
        return must_be_mined < 0 or all(_next_nonce(node, shard, sender) > must_be_mined for node in hosts)

    def _send(self, shard: int, rows: list[int], hosts_of: Callable[[int], list[SimulatedNode]]) -> None:
        world = self._world
        node = self._rng.choice(hosts_of(shard))
        signed = {row: world.accounts.sign(row) for row in rows}
        for row, raw in signed.items():
            world.ledger.rows[keccak256(raw)] = row
            destination = self._plan.home(self._plan.traffic.transfers[row].receiver)
            watched = [node] if node in hosts_of(destination) else hosts_of(destination)
            at_destination = executor_of(self._rng.choice(watched), destination).witness if watched else Witness()
            self.witnesses[row] = executor_of(node, shard).witness, at_destination
            if world.now_ms > self.sent_ms[row]:
                self.held_ms[row] = world.now_ms - self.sent_ms[row]
        node.process.submit_batch(shard, list(signed.values()), is_local=True)
        world.at(world.now_ms + WALLET_RESEND_MS, partial(self._resend, shard, signed))

    def _resend(self, shard: int, signed: dict[int, bytes]) -> None:
        """Give a random node the transactions that it has neither pooled nor mined."""
        world = self._world
        waiting = {row: raw for row, raw in signed.items() if row not in world.ledger.mined}
        if not waiting:
            return
        if hosts := world.hosts(shard):
            node = self._rng.choice(hosts)
            unknown = {row: raw for row, raw in waiting.items() if not self._knows(node, shard, raw)}
            self.resent.update(unknown)
            node.process.submit_batch(shard, list(unknown.values()), is_local=True)
        world.at(world.now_ms + WALLET_RESEND_MS, partial(self._resend, shard, waiting))

    def _knows(self, node: SimulatedNode, shard: int, raw: bytes) -> bool:
        transaction, sender = self._world.transaction(raw)
        return node.core.shards[shard].pool.get(transaction.hash) is not None or _next_nonce(node, shard, sender) > transaction.nonce


def _next_nonce(node: SimulatedNode, shard: int, sender: bytes) -> int:
    return node.executors[shard].account(sender, node.core.shards[shard].tree.head.info.root)[0]


def arrivals_ms(plan: Plan) -> list[int]:
    """Return the times of a Poisson process that starts with the first row, rounded down to ticks."""
    count = len(plan.traffic.transfers)
    if plan.rate is None:
        return [0] * count
    rng = Random(f"arrivals {plan.seed}")
    gaps_ms = [rng.expovariate(plan.rate / 1000) for _ in range(count - 1)]
    return [int(time_ms) // TICK_MS * TICK_MS for time_ms in accumulate(gaps_ms, initial=0.0)]
