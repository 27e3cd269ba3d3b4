"""Implements shard_simulateTransaction, a cross-shard dry run (docs/reference/json-rpc.md#shard_simulatetransaction)."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass

import trio
from msgspec import UNSET
from msgspec.structs import asdict, replace

from node.executors.requests.calls import SimulateDelivery, SimulateTransaction
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.limits import SIMULATED_BYTES_MAX, SIMULATED_MESSAGES_MAX, SIMULATION_SECONDS_MAX
from node.rpc.methods.shard.callbacks import execution_of
from node.rpc.methods.shard.messages import message_of
from node.rpc.params.forms import data
from node.rpc.pending import parse_call_at
from primitives.api.forms import optional_quantity
from primitives.api.message_simulation import SimulatedExecution, SimulatedLog, SimulatedMessage, Simulation
from primitives.errors import Interrupted
from primitives.receipts import CrossShardReceipt
from shard.contracts import OUTBOX
from shard.reverts import REVERT_BYTES_MAX
from shard.simulations import SimulatedStep
from shard.views import DeliveryNote, NextBlock

Place = tuple[int, ...]
"""The path to a message in the tree of simulated messages: its index among its siblings at each level."""
REPLY = -1
"""The index of a refund or result among its siblings. It is fixed, however many messages the callee sent."""


@dataclass(slots=True)
class _Message:
    receipt: CrossShardReceipt
    parent: bytes | None
    skipped: str | None = None
    delivery: SimulatedExecution | None = None
    gas_needed: int | None = None


class _Simulation:
    """Simulates the delivery of the cross-shard messages that one transaction triggers, in the order in which they were sent."""

    def __init__(self, context: Context, block: NextBlock, first: SimulatedStep, deadline: float) -> None:
        self._context = context
        self._first = first
        self._deadline = deadline
        self._blocks = {context.chain: block}
        self.is_complete = True

    async def run(self, *, is_funded: bool) -> dict[Place, _Message]:
        """Simulate each cross-shard message, then those that it sends. With `is_funded`, pretend that each has prepaid enough gas."""
        context = self._context
        form = self._context.backend.genesis.parameters.receipt_form
        overlays = {context.chain: self._first.overlay}
        size = 0
        found: dict[Place, _Message] = {}
        queue = deque(self._add(found, (), None, self._first))
        while queue:
            await trio.lowlevel.checkpoint()  # An executor in this process may respond without yielding.
            message = found[place := queue.popleft()]
            destination = message.receipt.destination
            message.skipped = self._obstacle(destination, size)
            if message.skipped is None and (shard := context.backend.shard(destination)) is not None:
                block = self._blocks.setdefault(destination, shard.next_block())
                try:
                    step = await shard.request(SimulateDelivery(block, overlays.get(destination), message.receipt.encode(), is_funded))
                except Interrupted:
                    context.observe.limit_hit("simulation_seconds_max")
                    message.skipped = "limit"
                    self._deadline = 0.0
                else:
                    message.delivery = _execution(step)
                    message.gas_needed = step.gas_needed
                    overlays[destination] = step.overlay
                    size += len(step.outcome.output) + sum(len(content) for _, _, content in step.logs)
                    queue.extend(self._add(found, place, message.receipt.identity(form), step))
            self.is_complete &= message.skipped is None
        return found

    def _add(self, found: dict[Place, _Message], place: Place, parent: bytes | None, step: SimulatedStep) -> list[Place]:
        """Add the cross-shard messages that `step` sent to `found`, up to the simulation's limit. Return their keys.

        `place` and `parent` are the key and id of the message that `step` delivered. They are empty for the original transaction.
        """
        room = SIMULATED_MESSAGES_MAX - len(found)
        added = []
        if len(step.sent) > room:
            self._context.observe.limit_hit("simulated_messages_max")
            self.is_complete = False
        for index, receipt in enumerate(map(CrossShardReceipt.decode, step.sent[:room])):
            added.append((*place, REPLY if receipt.sender == OUTBOX and index == len(step.sent) - 1 else index))
            found[added[-1]] = _Message(receipt, parent)
        return added

    def _obstacle(self, destination: int, size: int) -> str | None:
        """Return the reason why a cross-shard message cannot be simulated, or None if it can be."""
        context = self._context
        backend = self._context.backend
        if destination >= backend.genesis.parameters.shard_count:
            return "beacon"
        if backend.shard(destination) is None or (destination != context.chain and not backend.serves(destination)):
            return "unhosted"
        if size > SIMULATED_BYTES_MAX or trio.current_time() >= self._deadline:
            context.observe.limit_hit("simulated_bytes_max" if size > SIMULATED_BYTES_MAX else "simulation_seconds_max")
            return "limit"
        return None


@shard_method("shard_simulateTransaction(call) -> object", cost=Cost.QUEUED)
async def simulate_transaction(context: Context, arguments: list[object]) -> Simulation:
    """Simulated outcome and required gas of a transaction and of every cross-shard message that it triggers. Nothing is sent."""
    _, request, block = await parse_call_at(context, arguments[0], "pending", None, None)
    assert block is not None, "`pending` names the next block"
    deadline = trio.current_time() + SIMULATION_SECONDS_MAX
    with context.execution():
        first = await context.shard().request(SimulateTransaction(block, request))
        simulation = _Simulation(context, block, first, deadline)
        messages = await simulation.run(is_funded=False)
        if any((message.gas_needed or 0) > message.receipt.gas_limit for message in messages.values()):
            # A call that gets enough gas has another outcome, for which its callback may need more gas.
            for place, funded in (await simulation.run(is_funded=True)).items():
                if place in messages and funded.skipped is None:
                    messages[place].gas_needed = funded.gas_needed and max(funded.gas_needed, messages[place].gas_needed or 0)
    return Simulation(
        transaction=_execution(first),
        messages=[_simulated(context, message) for message in messages.values()],
        complete=simulation.is_complete,
    )


def _simulated(context: Context, message: _Message) -> SimulatedMessage:
    return SimulatedMessage(
        **asdict(message_of(context, message.receipt)),
        parent=None if message.parent is None else data(message.parent),
        skipped=message.skipped,
        delivery=None if message.delivery is None else replace(message.delivery, gas_needed=optional_quantity(message.gas_needed)),
    )


def _execution(step: SimulatedStep) -> SimulatedExecution:
    outcome = step.outcome
    note = DeliveryNote(outcome.error, b"" if outcome.success else outcome.output[:REVERT_BYTES_MAX], step.has_no_code)
    return SimulatedExecution(
        **asdict(execution_of(1 if outcome.success else 0, outcome.gas_used, note)),
        output=data(outcome.output),
        logs=[SimulatedLog(data(address), list(map(data, topics)), data(content)) for address, topics, content in step.logs],
        inner_out_of_gas=True if outcome.is_inner_out_of_gas else UNSET,
        gas_needed=optional_quantity(step.gas_needed),
    )
