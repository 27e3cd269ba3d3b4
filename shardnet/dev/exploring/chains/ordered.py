"""Finds applications that rely on LayerZero's ordered option alone.

The basic adapter obeys the option, so a search never reorders such messages. LayerZero obeys it only if `nextNonce` is not 0.
"""

from __future__ import annotations

from collections.abc import Sequence

from primitives.hashing import keccak256
from shardnet.client.abis.adapters import kit_contract
from shardnet.client.adapters.jobs import JobRecord
from shardnet.client.adapters.pending import function_of
from shardnet.client.rpc import CallRefused, ShardClient

_PACKET_VERIFIED = "0x" + keccak256(b"PacketVerified((uint32,bytes32,uint64),address,bytes32)").hex()
_NEXT_NONCE = "0x" + keccak256(b"nextNonce(uint32,bytes32)")[:4].hex()
_PATH_END = 2 + 2 * 64
"""The hex data of `PacketVerified` begins with two words, which are the arguments of `nextNonce`."""


def ordered_jobs(pending: Sequence[JobRecord]) -> list[JobRecord]:
    """Return the pending jobs that wait for a runnable job because of LayerZero's ordered option."""
    messages = [job for job in pending if function_of(job) == "lzReceive"]
    paths = {(job.source, job.app) for job in messages if job.state == "waiting"}
    return [job for job in messages if job.is_blocked and (job.source, job.app) in paths]


def lacks_next_nonce(shard: ShardClient, job: JobRecord) -> bool:
    """Return whether the receiver of a basic adapter's job has no `nextNonce`, or one that returns 0 for the job's sender."""
    # The strict adapter calls `nextNonce` itself, and blocks jobs for other reasons too.
    if shard.call("eth_getCode", job.adapter, "latest") != "0x" + kit_contract("LayerZeroEndpoint").runtime_code.hex():
        return False
    block = hex(job.queued_in)
    logs = shard.call("eth_getLogs", {"address": job.adapter, "topics": [_PACKET_VERIFIED], "fromBlock": block, "toBlock": block})
    data = next((log["data"] for log in logs if job.app[2:] in log["data"][_PATH_END:]), None)
    if data is None:
        return False
    try:
        output = shard.call("eth_call", {"to": job.app, "data": _NEXT_NONCE + data[2:_PATH_END]}, "latest")
    except CallRefused:
        return True
    return not any(bytes.fromhex(output[2:]))
