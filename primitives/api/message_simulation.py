"""Simulated messages."""

from __future__ import annotations

from msgspec import UNSET, UnsetType

from primitives.api.forms import Data, Quantity, Record
from primitives.api.message_status import Execution
from primitives.api.messages import CrossShardMessage


class Simulation(Record):
    """The predicted outcome of a transaction, and of every cross-shard message that it triggers."""

    transaction: SimulatedExecution
    """The transaction itself."""
    messages: list[SimulatedMessage]
    """Up to 1,024 messages, including refunds and results, in the order in which they were sent."""
    complete: bool
    """Whether every message was simulated. It is false if any was skipped, or omitted from `messages`."""


class SimulatedMessage(CrossShardMessage, kw_only=True):
    """A message that a simulated transaction or delivery has sent."""

    parent: Data | None
    """The id of the message whose delivery sent this message, or null if the transaction sent it."""
    skipped: str | None
    """Why the delivery was not simulated: `limit` if the simulation ran out of time or space, `unhosted` if the node does not run the
    destination, or `beacon` if the destination is the beacon chain. It is null if the delivery was simulated."""
    delivery: SimulatedExecution | None
    """The delivery, or null if it was skipped."""


class SimulatedExecution(Execution, kw_only=True):
    """The outcome of a simulated transaction or delivery."""

    output: Data
    """The return or revert data."""
    logs: list[SimulatedLog]
    """The logs that it emitted."""
    inner_out_of_gas: bool | UnsetType = UNSET
    """True if it reverted without data after an inner call ran out of gas. Otherwise it is missing."""
    gas_needed: Quantity | None
    """A gas limit with which it succeeds in the current state. It is null if no limit suffices, or if the message makes no call."""


class SimulatedLog(Record):
    """A log of a simulated transaction or delivery."""

    address: Data
    """The contract that emitted the log."""
    topics: list[Data]
    """The log's topics."""
    data: Data
    """The log's data."""
