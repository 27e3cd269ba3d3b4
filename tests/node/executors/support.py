"""Helpers that create thread and process executors, and blocks for them."""

from contextlib import asynccontextmanager

import trio
import trio.testing

from node.executors.inline import InlineExecutor
from node.executors.link import ExecutorLink
from node.executors.requests import work
from shard.database import LevelDatabase
from shard.views import CallRequest
from tests.shard.executor.support import COINBASE, address, context, make_genesis, reference
from tests.waiting import HANG_TIMEOUT_SECONDS

NEVER_MS = 3_600_000
GENESIS = make_genesis(gas_limit=2**40, build_budget_ms=NEVER_MS)
"""With this much gas, a loop is effectively endless. The build budget also sets the timeout of a transaction."""
LATE_MS = int(1000 * HANG_TIMEOUT_SECONDS)
"""A fallback deadline for calls that the test expects to be interrupted earlier."""


def make(kind, path, call_deadline_ms=NEVER_MS, genesis=GENESIS, shard=0):
    if kind == "link":
        return ExecutorLink(genesis, shard, path / "shard", call_deadline_ms=call_deadline_ms)
    return InlineExecutor(genesis, shard, LevelDatabase(path / "shard"), call_deadline_ms=call_deadline_ms)


@asynccontextmanager
async def started(executor):
    async with trio.open_nursery() as nursery:
        await executor.start(nursery)
        try:
            yield executor
        finally:
            with trio.CancelScope(shield=True):
                await executor.stop()


def request(to, **fields):
    given = {"sender": address(0), "gas": None, "gas_price": b"", "value": b"", "data": b""} | fields
    return CallRequest(to=to, **given)


def build(parent, given, candidates, budget_ms=NEVER_MS):
    """Return a request to build a block in the given context."""
    return work.Build(parent, given, tuple(candidates), budget_ms)


def encode_receipts(available):
    return {source: tuple(receipt.encode() for receipt in receipts) for source, receipts in available.items()}


def execute(block, number=None, available=None):
    """Return a request to execute a block."""
    return work.Execute(block, reference().encode(), COINBASE, None if available is None else encode_receipts(available), number)


async def add_block(executor, candidates=(), view=1):
    parent = (await executor.request(work.Head())).result.hash
    built = await executor.request(build(parent, context(view), candidates))
    (block,) = await executor.request(work.Finalize(built.result.hash))
    return built, block
