"""Counts what has ever worked in a search, to find the steps, messages and jobs that never did."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from primitives.callbacks import CALLBACK_GAS_BYTES
from primitives.receipts import ReceiptKind
from shardnet.client.adapters.jobs import JobRecord
from shardnet.dev.exploring.states.records import Closure, Effect, Message, World

SELECTOR_BYTES = 4


class Target(NamedTuple):
    """The function that a message or job calls."""

    kind: str
    shard: int
    address: bytes
    selector: bytes


def target_of_message(message: Message) -> Target:
    """Return a message's target. Only a call has a selector."""
    receipt = message.receipt
    start = CALLBACK_GAS_BYTES if receipt.kind == ReceiptKind.CALL_WITH_CALLBACK else 0
    selector = receipt.data[start : start + SELECTOR_BYTES] if message.kind == "call" else b""
    return Target(message.kind, receipt.destination, receipt.to, selector)


def target_of_job(shard: int, job: JobRecord) -> Target:
    """Return the target of a job on a shard."""
    return Target("job", shard, bytes.fromhex(job.app[2:]), job.selector)


@dataclass(slots=True)
class Tally:
    """The outcomes of moves, over all states."""

    succeeded_steps: set[Closure] = field(default_factory=set)
    """The steps that did not always revert. A failed `assert` is no mere revert, and gets a report of its own."""
    busy_steps: set[Closure] = field(default_factory=set)
    """The steps that have ever changed something, reverted or failed."""
    targets: dict[Target, bool] = field(default_factory=dict)
    """Whether each target has ever succeeded. A failure counts only if no failure was forced before it."""
    could_fail: bool = False
    has_unblocked_end: bool = False
    has_blocked_end: bool = False

    def note_step(self, step: Closure, world: World, effect: Effect) -> None:
        verdict = effect.verdict
        if not verdict.reverted or verdict.asserted:
            self.succeeded_steps.add(step)
        if effect.shards or effect.clock != world.clock or verdict.reverted or verdict.failure is not None:
            self.busy_steps.add(step)

    def note_attempt(self, target: Target, effect: Effect, *, follows_forced_failure: bool) -> None:
        if not effect.verdict.reverted or effect.verdict.asserted:
            self.targets[target] = True
        elif not follows_forced_failure:
            self.targets.setdefault(target, False)
