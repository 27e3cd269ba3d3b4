"""Finds the failures that a real network could cause next, and makes a job run out of gas.

The adapters' own messages never fail. Their standards deliver every message in the end, and the search already delays each job.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from shardnet.client.adapters.jobs import JobRecord
from shardnet.client.adapters.pending import function_of
from shardnet.client.adapters.scheduling import PARKED, starving_code
from shardnet.client.rpc import ShardClient
from shardnet.dev.exploring.chains.forced import OUT_OF_GAS, SKIP
from shardnet.dev.exploring.chains.jobs import Backlog
from shardnet.dev.exploring.searches.tree import Moves

_DELEGATION = "0xef0100"


def possible_failures(shards: Sequence[ShardClient], backlog: Backlog, *, allows_skips: bool) -> Moves:
    """Return the failing variants of the ready deliveries and jobs. With `allows_skips`, a message has all that `dev_failMessage` takes."""
    moves: Moves = {}
    channels = set()
    for held in backlog.held:
        channel = f"{held.source}>{held.destination}"
        if channel not in channels and held.kind in ("call", "result") and not backlog.is_arrival(held):
            if allows_skips:
                moves[f"{channel}>{SKIP}"] = held.destination
            if _uses_gas(shards[held.destination], held.to):
                moves[f"{channel}>{OUT_OF_GAS}"] = held.destination
        channels.add(channel)
    for name, job in backlog.jobs.items():
        # A native drop pays coins, and calls no application.
        if function_of(job.record) != "nativeDrop" and _uses_gas(shards[job.shard], job.record.app):
            moves[f"{name}>{OUT_OF_GAS}"] = job.shard
    return moves


@contextmanager
def lacking_gas(shard: ShardClient, job: JobRecord) -> Iterator[None]:
    """Make a job's call of its application run out of gas during the `with` block. After an error, the caller must revert the network."""
    code = shard.call("eth_getCode", job.app, "latest")
    shard.call("anvil_setCode", PARKED, code)
    shard.call("anvil_setCode", job.app, starving_code(job.selector))
    yield
    shard.call("anvil_setCode", job.app, code)


def _uses_gas(shard: ShardClient, address: str) -> bool:
    code = shard.call("eth_getCode", address, "latest")
    if code.startswith(_DELEGATION):
        code = shard.call("eth_getCode", "0x" + code.removeprefix(_DELEGATION), "latest")
    return code[2:4] not in ("", "00")
