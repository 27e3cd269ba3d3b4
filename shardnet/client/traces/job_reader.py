"""Finds the jobs that a receipt mentions and the message that an Outbox call carries, and reads what has become of them."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from itertools import islice
from typing import NamedTuple

from primitives.api.messages import CrossShardMessage
from primitives.api.outcomes import CausedMessage
from shardnet.client.abis import Abis
from shardnet.client.abis.adapters import JOB_QUEUED
from shardnet.client.abis.proxies import ContractFinder
from shardnet.client.adapters.carriers import carried_id, is_part, part_number
from shardnet.client.adapters.directory import NotAnAdapter, adapter_interface, find_adapters, read
from shardnet.client.adapters.jobs import job_ids_in, read_job
from shardnet.client.adapters.lost import LostPart, part_if_lost
from shardnet.client.logs import read_logs
from shardnet.client.rpc import BatchClient, CallRefused, ShardClient
from shardnet.client.sent.guard import handling
from shardnet.client.traces.calls import from_hex
from shardnet.client.traces.tree import Json

RESENDS_MAX = 64
"""Maximum number of resent parts of one message that are read, oldest first."""


class JobKey(NamedTuple):
    """Identifies a job on a network."""

    shard: int
    adapter: str
    id: str


class Carrier(NamedTuple):
    """An Outbox call from an adapter to its twin."""

    job: JobKey
    source: int
    part: int | None
    """The number of the part that it holds, or None if it only brings gas."""


def is_lost(message: CausedMessage) -> bool:
    """Return whether a message was delivered without effect."""
    delivery = message.delivery
    return delivery is not None and (not delivery.has_succeeded or delivery.found_no_code)


def queued_by(shards: Sequence[ShardClient], id: str) -> str | None:
    """Return the hash of the delivery or transaction that queued the job `id`, or None if there is none or the node lacks its block."""
    for rpc in shards:
        with suppress(CallRefused, NotAnAdapter), handling(CallRefused):
            for adapter in find_adapters(rpc):
                job = read_job(rpc, adapter.address, id)
                logs = read_logs(rpc, adapter.address, [JOB_QUEUED, id], job.queued_in, job.queued_in, skips_missing=True) if job else ()
                for log in logs:
                    return str(log["transactionHash"])
    return None


class JobReader:
    """Reads the latest state of all shards. It trusts only the contracts that have an adapter's code."""

    def __init__(self, client: BatchClient, abis: Abis) -> None:
        self.abis = abis
        self._client = client
        self.finder = cache(lambda shard: ContractFinder(self.rpc(shard), abis, "latest"))

    def rpc(self, shard: int) -> ShardClient:
        return ShardClient(self._client, shard)

    def jobs_in(self, shard: int, logs: list[Json]) -> list[JobKey]:
        """Return the jobs that were queued or attempted, according to `logs`."""
        return [JobKey(shard, adapter, id) for adapter, id in job_ids_in(logs) if self.finder(shard).standard(adapter)]

    def carrier(self, message: CrossShardMessage) -> Carrier | None:
        """Return what a message carries, or None if it is no call of an adapter to its twin."""
        data = from_hex(message.data)
        source = int(message.source)
        id = carried_id(message.sender, message.to, data)
        if id is None or not self.finder(source).standard(message.sender):
            return None
        return Carrier(JobKey(int(message.destination), message.to, id), source, part_number(data) if is_part(data) else None)

    def lost_part(self, carrier: Carrier) -> LostPart | None:
        """Return a carrier's part if it has not arrived, and no copy is in flight."""
        assert carrier.part is not None
        shards = carrier.source, carrier.job.shard
        return part_if_lost(self.rpc(shards[0]), self.rpc(shards[1]), shards, carrier.job.adapter, carrier.part)

    def latest_copy(self, carrier: Carrier) -> str:
        """Return the id of the latest message that holds a carrier's part."""
        return "0x" + bytes(read(self.rpc(carrier.source), carrier.job.adapter, "carrierOf", carrier.job.shard, carrier.part)).hex()

    def resends(self, carrier: Carrier, message: CausedMessage) -> list[str]:
        """Return the hashes of the transactions that have sent the part in `message` again, as far as the node has their blocks."""
        if message.source_block is None or self.latest_copy(carrier) == message.id:
            return []
        rpc = self.rpc(carrier.source)
        interface = adapter_interface()
        topics = ["0x" + interface.topics["Resent"].hex(), carrier.job.id]
        blocks = int(message.source_block.number), int(rpc.call("eth_blockNumber"), 16)
        hashes = []
        with suppress(CallRefused), handling(CallRefused):
            for log in islice(read_logs(rpc, carrier.job.adapter, topics, *blocks, skips_missing=True), RESENDS_MAX):
                if interface.decode_event("Resent", from_hex(log["data"])) == (carrier.job.shard, carrier.part):
                    hashes.append(log["transactionHash"])
        return list(dict.fromkeys(hashes))
