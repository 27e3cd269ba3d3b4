"""Adds the jobs of adapters to the call tree of a simulation, which has their logs but no inner calls."""

from __future__ import annotations

from primitives.api.forms import to_json
from primitives.api.message_simulation import SimulatedLog, SimulatedMessage
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_DONE, JOB_FAILED, JOB_QUEUED
from shardnet.client.adapters.jobs import failure_in
from shardnet.client.adapters.pending import NO_REASON
from shardnet.client.rpc import BatchClient
from shardnet.client.traces.job_nodes import job_fields
from shardnet.client.traces.job_reader import JobKey, JobReader
from shardnet.client.traces.tree import Json, Node

_STATES = {JOB_QUEUED: "waiting", JOB_DONE: "done", JOB_FAILED: "failed"}
_WAITS = "waits for a later transaction or for an earlier message, so it is not simulated"


class SimulatedJobs:
    """Collects the jobs of one simulation. Each is shown where its last log is."""

    def __init__(self, client: BatchClient, abis: Abis) -> None:
        self._reader = JobReader(client, abis)
        self._latest: dict[JobKey, tuple[Node, Json]] = {}

    def note_message(self, node: Node, message: SimulatedMessage) -> None:
        """Mark the node of a message between adapters, and note the jobs of any message's delivery."""
        if (carrier := self._reader.carrier(message)) is not None:
            node.fields["job"] = carrier.job.id
        if message.delivery is not None:
            self.note_logs(node, node.fields["destination"], message.delivery.logs)

    def note_logs(self, parent: Node, shard: int, logs: list[SimulatedLog]) -> None:
        """Note the jobs in the logs of the transaction or message `parent`."""
        self._latest |= {key: (parent, log) for log in to_json(logs) for key in self._reader.jobs_in(shard, [log])}

    def attach(self) -> None:
        """Add a node for each job."""
        for key, (parent, log) in self._latest.items():
            state = _STATES[log["topics"][0]]
            failure = failure_in(log)
            reason = None if failure is None else self._reader.abis.reason(failure) or NO_REASON
            text = {"waiting": _WAITS, "done": "succeeds", "failed": f"✗ fails: {reason}"}[state]
            parent.children.append(Node(f"job {key.id} {text}", job_fields(key, state, reason) | {"simulated": True}))
