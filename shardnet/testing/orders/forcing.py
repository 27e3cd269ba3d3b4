"""Finds the failures that a real network could cause next, and makes a job run out of gas. Mirrors shardnet-kit's order-forcing.js.

The adapters' own messages never fail. Their standards deliver every message in the end, and the search already delays each job.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from shardnet.client.adapters.jobs import JobRecord
from shardnet.client.adapters.pending import function_of
from shardnet.client.adapters.scheduling import PARKED, starving_code
from shardnet.testing.orders.forced import OUT_OF_GAS, SKIP
from shardnet.testing.orders.jobs import Backlog
from shardnet.testing.orders.tree import Moves
from shardnet.testing.shards import Shard

_DELEGATION = "0xef0100"


def possible_failures(shards: Sequence[Shard], backlog: Backlog, *, allows_skips: bool) -> Moves:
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
def lacking_gas(shard: Shard, job: JobRecord) -> Iterator[None]:
    """Make a job's call of its application run out of gas during the `with` block. After an error, the caller must revert the network."""
    code = shard.rpc("eth_getCode", job.app, "latest")
    shard.rpc("anvil_setCode", PARKED, code)
    shard.rpc("anvil_setCode", job.app, starving_code(job.selector))
    yield
    shard.rpc("anvil_setCode", job.app, code)


def _uses_gas(shard: Shard, address: str) -> bool:
    code = shard.rpc("eth_getCode", address, "latest")
    if code.startswith(_DELEGATION):
        code = shard.rpc("eth_getCode", "0x" + code.removeprefix(_DELEGATION), "latest")
    return code[2:4] not in ("", "00")
