"""Starts the actions of a workload, sends their steps, and reports them when they have ended."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Iterator
from functools import partial
from random import Random
from typing import NamedTuple

from primitives.errors import UserError
from shardnet.client.rpc import CallRefused
from shardnet.testing.network import Network
from shardnet.testing.shards import Call, Reverted, estimate_gas, require_code, session_of
from shardnet.workload.actions import JOB, TRANSACTION, Action, Cause, Part
from shardnet.workload.costs import Costs
from shardnet.workload.engines import Block, Engine
from shardnet.workload.file import User, Workload
from shardnet.workload.joining import Joiner
from shardnet.workload.wallets import NO_COINS, Wallets

GAS_MARGIN = 1.25
NEW_SLOT_GAS = 25_000
"""A call's gas limit is its highest estimate times `GAS_MARGIN`, plus this much for a storage slot that the estimates found in use."""
PARTS_MAX = 1_000
"""Maximum number of transactions and deliveries of one action. Contracts can send each other messages without end."""
IDLE_BLOCKS_MAX = 60
"""Maximum number of block times in which no action in flight makes progress."""
_GOLDEN_RATIO = (1 + math.sqrt(5)) / 2


class Progress(NamedTuple):
    """A block, with the workload's part of it and the actions that it has ended."""

    block: Block
    parts: list[Part]
    ended: list[Action]


class Driver:
    """Runs one workload on one network."""

    def __init__(self, workload: Workload, network: Network, wallets: Wallets, engine: Engine, on_step: Callable[[int], None]) -> None:
        """`on_step` gets the number of actions that have ended, after each step of the engine."""
        self.workload = workload
        self.shards = network.shards
        self.users = wallets.users
        self.engine = engine
        self.costs = Costs(workload.shares, len(network.shards), engine)
        self.estimates_always = False
        """Whether every transaction gets a gas estimate. Otherwise, only the first of its kind does."""
        self.in_flight = 0
        self._wallets = wallets
        self._on_step = on_step
        self._joiner = Joiner(network.shards)
        self._random = Random(1)
        self._gas_limits: dict[tuple[object, ...], int] = {}
        self._contracts: set[tuple[int, str]] = set()
        """The shards and addresses at which code has been found."""
        self._unsent: list[Action] = []
        """The actions that have ended because a gas estimate failed. They are reported with the next block."""
        self._progress_time = engine.now

    def mix(self, cross_share: float) -> Iterator[tuple[str, User, int]]:
        """Yield the name, user and shard of action after action. Unlike with random draws, every stretch has the wanted shares."""
        count = len(self.shards)
        bounds = list(zip(self.workload.shares, itertools.accumulate(self.workload.shares.values()), strict=True))
        turns = {(home, should_cross): itertools.count() for home in range(count) for should_cross in (False, True)}
        for number in itertools.count():
            for home in range(count):
                crossed = math.floor(number * cross_share + home / count)
                should_cross = count > 1 and math.floor((number + 1) * cross_share + home / count) > crossed
                point = (next(turns[home, should_cross]) * _GOLDEN_RATIO + home / count) % 1
                name = next((name for name, bound in bounds if point < bound), bounds[-1][0])
                user = self.users[self._random.randrange(len(self.users) // count) * count + home]
                yield name, user, self.other_shard(home, crossed) if should_cross else home

    def other_shard(self, home: int, turn: int) -> int:
        """Return a shard other than `home`. They take turns."""
        return (home + 1 + turn % (len(self.shards) - 1)) % len(self.shards)

    def start(self, name: str, user: User, shard: int, time: float) -> Action:
        """Run an action's function, and sign its first transaction. `time` is when the user acts."""
        steps = self.workload.plan(name, session_of(self.shards[0]), user, shard, self._random)
        action = Action(name, shard != user.shard, steps, time)
        if not self.in_flight:
            self._progress_time = self.engine.now
        self.in_flight += 1
        if not self._send_next(action):
            self._unsent.append(action)
        return action

    def step(self) -> list[Progress]:
        """Send the signed transactions, and return what the next blocks do. Raise UserError if the load cannot go on."""
        signed = self._wallets.take_signed()
        try:
            blocks = self.engine.step(signed)
        except CallRefused as error:
            hash = self.engine.find_missing(signed) if error.method == "eth_sendRawTransaction" else None
            if hash is None:
                raise
            raise self.workload.mistake_at(self._joiner.action_of(hash).step, self._explain_refusal(error)) from error
        progress = [self._read(block) for block in blocks]
        if self.in_flight and self.engine.now - self._progress_time > IDLE_BLOCKS_MAX * self.engine.block_seconds:
            raise self._stalled()
        self._on_step(sum(len(each.ended) for each in progress))
        return progress

    def drain(self) -> None:
        """Wait until all actions have ended."""
        while self.in_flight:
            self.step()

    def _read(self, block: Block) -> Progress:
        joined = self._joiner.add(block)
        ended = self._unsent
        self._unsent = []
        for action in dict.fromkeys(action for action, _ in joined):
            if len(action.parts) > PARTS_MAX:
                problem = f"this action has caused over {PARTS_MAX:,} messages: check the contracts for a loop"
                raise self.workload.mistake_at(action.step, problem)
            if not action.awaited and not self._send_next(action):
                ended.append(action)
        for action in ended:
            action.has_ended = True
            self.costs.add(action)
        self.in_flight -= len(ended)
        if joined or ended:
            self._progress_time = block.time
        return Progress(block, [part for _, part in joined], ended)

    def _send_next(self, action: Action) -> bool:
        """Sign an action's next step. Return False if the action is complete or has failed."""
        if action.failure is not None or action.steps_sent == len(action.steps):
            return False
        action.steps_sent += 1
        call = action.step.call
        try:
            if call.needs_code and call.to is not None and (call.shard, call.to) not in self._contracts:
                require_code(self.shards[call.shard], call.to)
                self._contracts.add((call.shard, call.to))
            gas = self._gas_limit(action, call) if call.gas is None else call.gas
            hash = self._wallets.sign(call, gas, self.engine.base_fee_wei)
        except Reverted as error:
            action.failure = partial(str, error)
            return False
        except UserError as error:
            advice = f"the sender has too few coins on shard {call.shard}: send on `user.shard`, or raise --coins"
            raise self.workload.mistake_at(action.step, advice if NO_COINS in str(error) else str(error)) from error
        self._joiner.expect(hash, action, Cause(TRANSACTION, call.shard, call.to, call.data, self.engine.now))
        return True

    def _gas_limit(self, action: Action, call: Call) -> int:
        kind = action.name, action.should_cross, action.steps_sent, call.shard, call.data[:4], len(call.data)
        if self.estimates_always or kind not in self._gas_limits:
            estimate = estimate_gas(self.shards[call.shard], self._wallets.call_object(call))
            limit = int(estimate * GAS_MARGIN) + (NEW_SLOT_GAS if call.data else 0)
            self._gas_limits[kind] = max(limit, self._gas_limits.get(kind, 0))
        return self._gas_limits[kind]

    def _explain_refusal(self, error: CallRefused) -> str:
        if NO_COINS in error.message:
            return "the sender has too few coins left for this transaction's value and gas limit: lower them, or raise --coins"
        if "exceeds block gas limit" in error.message:
            remedy = "lower its gas" if self.engine.is_real else "lower its gas, or raise --gas-limit"
            return f"this transaction does not fit in a block of {self.engine.gas_limit:,} gas: {remedy}"
        return f"the node has rejected this transaction: {error.advised_message}"

    def _stalled(self) -> UserError:
        action, cause = self._joiner.oldest()
        if cause.kind == JOB:
            problem = "an adapter's job has not run: look for it with shardnet jobs"
        elif cause.is_delivery:
            problem = f"a message from shard {cause.source} has not arrived: check that messages are not held, and that all shards run"
        else:
            problem = f"this transaction is not mined on shard {cause.source}: check the sender's coins (--coins), and that the shard runs"
        return self.workload.mistake_at(action.step, f"after {IDLE_BLOCKS_MAX} block times, {problem}")
