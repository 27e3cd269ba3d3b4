"""The measurements of a replay. All times are simulated milliseconds since the first transaction was sent."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum
from typing import NamedTuple

from shardnet.simulator.traffic.ledger import Block, Ledger
from shardnet.simulator.traffic.plan import Plan
from shardnet.simulator.traffic.wallets import Wallets


class Status(StrEnum):
    """The fate of a transfer at the end of a run."""

    ARRIVED = "arrived"
    FAILED = "failed"
    """Outbox refused it, because its channel was full."""
    UNFINISHED = "unfinished"


class Outcome(NamedTuple):
    """The way of one transfer. None stands for a step that it did not take."""

    source: int
    destination: int
    sent_ms: int
    held_ms: int
    status: Status = Status.UNFINISHED
    block: int | None = None
    confirmed_ms: int | None = None
    finalized_ms: int | None = None
    gas: int = 0
    fee_wei: int = 0
    credit_block: int | None = None
    credited_ms: int | None = None
    credit_gas: int = 0

    @property
    def crosses(self) -> bool:
        return self.source != self.destination

    @property
    def arrived_ms(self) -> int | None:
        """The time at which the receiver saw the coins."""
        if self.status is not Status.ARRIVED:
            return None
        return self.credited_ms if self.crosses else self.confirmed_ms


@dataclass(frozen=True, slots=True)
class Result:
    """Everything that one replay has measured."""

    outcomes: list[Outcome]
    """One for each row of the traffic."""
    chains: list[list[Block]]
    resent: int
    slowest_transfer_ms: int
    """The longest time that a message between nodes needed to pass a link with a bandwidth."""
    has_changed_committees: bool
    violations: list[str]


def outcome_of(row: int, plan: Plan, ledger: Ledger, wallets: Wallets) -> Outcome:
    """Return a row's outcome, with the times of its own nodes. If one of them never saw the block, the first node that did stands in."""
    start_ms = wallets.start_ms
    sender, receiver = plan.traffic.transfers[row]
    outcome = Outcome(plan.home(sender), plan.home(receiver), wallets.sent_ms[row] - start_ms, wallets.held_ms.get(row, 0))
    if row not in ledger.mined:
        return outcome
    at_source, at_destination = wallets.witnesses[row]
    block, mined = ledger.mined[row]
    confirmed_ms = at_source.confirmed_ms.get(block.hash, block.confirmed_ms)
    finalized_ms = at_source.finalized_ms.get(block.hash, block.finalized_ms)
    outcome = outcome._replace(
        block=block.number,
        confirmed_ms=confirmed_ms - start_ms,
        finalized_ms=None if finalized_ms is None else max(finalized_ms, confirmed_ms) - start_ms,
        gas=mined.gas,
        fee_wei=mined.fee_wei,
    )
    if not mined.has_succeeded:
        return outcome._replace(status=Status.FAILED)
    if not outcome.crosses:
        return outcome._replace(status=Status.ARRIVED)
    if row not in ledger.credited:
        return outcome
    block, mined = ledger.credited[row]
    credited_ms = at_destination.confirmed_ms.get(block.hash, block.confirmed_ms)
    return outcome._replace(status=Status.ARRIVED, credit_block=block.number, credited_ms=credited_ms - start_ms, credit_gas=mined.gas)


def blocks_since(chain: list[Block], start_ms: int) -> list[Block]:
    """Return the blocks that were confirmed after `start_ms`, with their times counted from there."""
    return [
        replace(block, confirmed_ms=block.confirmed_ms - start_ms, finalized_ms=block.finalized_ms and block.finalized_ms - start_ms)
        for block in chain
        if block.confirmed_ms > start_ms
    ]
