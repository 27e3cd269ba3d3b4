"""Delivers messages in the model."""

from __future__ import annotations

from shard.failures import FAILURES, Failure, can_fail, failure_edit
from shardnet.client.adapters.carriers import carried_id, is_part
from shardnet.client.adapters.scheduling import immediate_messages
from shardnet.dev.exploring.asserts import FAILED_ASSERT
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.jobs import JobChange
from shardnet.dev.exploring.states.arrivals import Role
from shardnet.dev.exploring.states.effects import Stage
from shardnet.dev.exploring.states.records import Effect, Message, Plan, Verdict, World
from shardnet.dev.failing import uses_gas

IMMEDIATE_ROUNDS_MAX = 100
"""Maximum number of times that adapters' own messages may cause further ones within one move."""


class Deliveries:
    """Computes the effects of deliveries. Each depends only on the message, its destination's version and the clock."""

    def __init__(self, stage: Stage, plan: Plan, *, delays_arrivals: bool) -> None:
        """`delays_arrivals` says that each part of a standard's message is a move."""
        self._delays_arrivals = delays_arrivals
        self._stage = stage
        self._plan = plan
        self._effects: dict[object, Effect | None] = {}
        self.has_used_adapter = False
        """Whether a message of an adapter has arrived."""

    def failures_of(self, message: Message) -> list[str]:
        """Return the failures that a real network may cause. An adapter's standard delivers its messages in the end."""
        if not can_fail(message.receipt) or self._is_carrier(message):
            return []
        can_skip = self._stage.network.shards[message.receipt.destination].origin.can_skip_calls
        return [name for name, failure in FAILURES.items() if can_skip or failure is not Failure.SKIP]

    async def effect(self, world: World, message: Message, failure: str | None = None, *, role: Role = "ordinary") -> Effect | None:
        """Return the effect of a delivery, or None if the message cannot have that failure here."""
        key = (message, failure, world.shards[message.receipt.destination], world.clock)
        if key not in self._effects:
            self._effects[key] = await self._deliver(world, message, failure, role)
        return self._effects[key]

    async def after_immediate(self, world: World) -> tuple[World, tuple[JobChange, ...]]:
        """Deliver those of the adapters' own messages that are no moves, and that no other message precedes.

        Return the new world, and the changes of jobs.
        """
        jobs: tuple[JobChange, ...] = ()
        if not self._plan.adapters or not world.messages:
            return world, jobs
        for _ in range(IMMEDIATE_ROUNDS_MAX):
            if not (leading := self._leading(world)):
                return world, jobs
            for message in leading:
                effect = await self.effect(world, message, role="early")
                assert effect is not None, "only a forced failure can be impossible"
                world = world.without(message).after(effect)
                jobs += effect.jobs
        raise Unsupported("the adapters send each other messages without end")

    def _leading(self, world: World) -> list[Message]:
        immediate = immediate_messages(world.messages, self._plan.adapters, delays_arrivals=self._delays_arrivals)
        stopped = set()
        leading = []
        for message in world.messages:
            if message.id not in immediate:
                stopped.add(message.channel)
            elif message.channel not in stopped:
                leading.append(message)
        return leading

    def _is_carrier(self, message: Message) -> bool:
        return message.sender == message.to and carried_id(message.sender, message.to, message.data) is not None

    async def _deliver(self, world: World, message: Message, failure: str | None, role: Role) -> Effect | None:
        network = self._stage.network
        receipt = message.receipt
        is_carrier = self._is_carrier(message)
        self.has_used_adapter |= is_carrier
        if is_carrier and message.to not in self._plan.adapters:
            raise Unsupported("a step deploys an adapter, which must exist before the search")
        self._stage.enter(world, role=role)
        if failure == "out-of-gas" and not await uses_gas(network.shard(receipt.destination), receipt.to):
            return None
        if failure is not None:
            await network.operate(receipt.destination, failure_edit(receipt, FAILURES[failure]))
        outcome = await network.append(receipt.destination, receipt)
        assert outcome is not None, "a delivery has an outcome"
        if is_carrier and is_part(message.data) and not (outcome.status and outcome.calls):
            if network.shards[receipt.destination].ledger is not None:
                self._stage.forgetting.remember_all("a message could not arrive in a merged state")
                self._stage.require_same_keys()
            raise Unsupported(f"an adapter's message cannot be delivered to shard {receipt.destination}")
        asserted = outcome.note is not None and outcome.note.revert_data == FAILED_ASSERT
        return self._stage.effect(Verdict(reverted=not outcome.status, asserted=asserted))
