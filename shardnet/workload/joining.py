"""Finds the action that each receipt of a block belongs to, without a request of its own.

A delivery's hash is the id in Outbox's `Sent` log. The transaction that runs an adapter's job logs the job's id.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Sequence
from functools import partial

from shardnet.client.adapters.directory import adapter_interface
from shardnet.client.adapters.jobs import failure_in
from shardnet.client.adapters.pending import NO_REASON
from shardnet.client.rpc import CallRefused
from shardnet.testing.messages import delivered_message, sent_in
from shardnet.testing.shards import Shard
from shardnet.workload.actions import JOB, Action, Cause, Part
from shardnet.workload.engines import Block, Receipt

EARLY_RECEIPTS_MAX = 20_000
"""Maximum number of receipts that are kept although no action expects them. A client can see a delivery before the block that sent it."""

_Key = str | tuple[int, str, str]
"""A receipt's hash, or the shard, adapter and id of a job."""


class Joiner:
    """Adds receipts to the actions that expect them."""

    def __init__(self, shards: Sequence[Shard]) -> None:
        self._shards = shards
        self._expected: dict[_Key, tuple[Action, Cause]] = {}
        self._early: OrderedDict[_Key, tuple[int, float, Receipt]] = OrderedDict()
        topics = {name: "0x" + adapter_interface().topics[name].hex() for name in ("JobQueued", "JobDone", "JobFailed")}
        self._job_topics = set(topics.values())
        self._queued_topic = topics["JobQueued"]
        self._joined: list[tuple[Action, Part]] = []

    def expect(self, key: _Key, action: Action, cause: Cause) -> None:
        """Note that a receipt will belong to an action."""
        action.awaited += 1
        self._expected[key] = action, cause
        if key in self._early:
            self._join(key, *self._early.pop(key))

    def action_of(self, hash: str) -> Action:
        """Return the action that expects a transaction."""
        return self._expected[hash][0]

    def oldest(self) -> tuple[Action, Cause]:
        """Return the receipt that has been expected for the longest time."""
        return next(iter(self._expected.values()))

    def add(self, block: Block) -> list[tuple[Action, Part]]:
        """Join the receipts of a block, and return them with their actions."""
        self._joined = []
        for receipt in block.receipts:
            keys: list[_Key] = [receipt["transactionHash"]]
            if keys[0] not in self._expected:
                keys += [key for key, event in self._jobs_in(block.shard, receipt).items() if event["topics"][0] != self._queued_topic]
            key = next((each for each in keys if each in self._expected), None)
            if key is not None:
                self._join(key, block.shard, block.time, receipt)
                continue
            self._early.update(dict.fromkeys(keys, (block.shard, block.time, receipt)))
            while len(self._early) > EARLY_RECEIPTS_MAX:
                self._early.popitem(last=False)
        return self._joined

    def _join(self, key: _Key, shard: int, time: float, receipt: Receipt) -> None:
        action, cause = self._expected.pop(key)
        messages = [each for each in sent_in(receipt) if each.destination < len(self._shards)]  # The beacon chain has no receipts.
        gas = int(receipt["gasUsed"], 16)
        part = Part(cause, receipt["transactionHash"], shard, time, gas, gas * int(receipt["effectiveGasPrice"], 16), len(messages))
        action.parts.append(part)
        self._joined.append((action, part))
        if receipt["status"] != "0x1":
            action.failure = action.failure or partial(self._explain, part)
        for message in messages:
            self.expect(message.id, action, Cause(message.kind, shard, message.to, message.data, time))
        for job, event in self._jobs_in(shard, receipt).items():
            if event["topics"][0] == self._queued_topic:
                self.expect(job, action, Cause(JOB, shard, event["address"], b"", time))
            elif (output := failure_in(event)) is not None:
                action.failure = action.failure or partial(self._explain_job, shard, output)
        action.awaited -= 1

    def _jobs_in(self, shard: int, receipt: Receipt) -> dict[_Key, Receipt]:
        """Return the last log about each job that a receipt mentions."""
        logs = [log for log in receipt["logs"] if len(log["topics"]) == 2 and log["topics"][0] in self._job_topics]
        return {(shard, log["address"], log["topics"][1]): log for log in logs}

    def _explain(self, part: Part) -> str:
        shard = self._shards[part.shard]
        try:
            if not part.cause.is_delivery:
                return str(shard.failure(part.hash))
            reason = delivered_message(shard, part.hash).reason
        except CallRefused as error:  # A node that does not trace must not cost the user the measurements.
            return f"{part.hash} failed on shard {part.shard}, and the node does not say why ({error.message})"
        return f"its {'callback' if part.cause.kind == 'result' else part.cause.kind} failed on shard {part.shard}: {reason}"

    def _explain_job(self, shard: int, output: bytes) -> str:
        return f"its job failed on shard {shard}: {self._shards[shard].reverted(output, NO_REASON).reason}"
