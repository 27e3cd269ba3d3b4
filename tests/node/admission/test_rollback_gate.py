"""Reads and admission wait while their shard rolls back. A read that a rollback overtakes runs again."""

import pytest
import trio
from trio.testing import wait_all_tasks_blocked

from node.admission.rollback_gate import ROLLBACK_WAIT_SECONDS_MAX, RollbackGate
from node.core.effects import Admit
from primitives.errors import InvalidQuery, QueryReason
from shard.transactions import decode_transaction
from tests.node.admission.test_head_reads import Site


async def site_that_rolls_back(nursery):
    """Return a node that has begun to undo the block with the user's first transaction."""
    site = Site()
    nursery.start_soon(site.admission.run)
    await site.send(0)
    site.until_final(0)
    site.chain.forks._roll_back(site.chain.tree.head.info.parent)
    site.admission.after_turn()
    return site


def finish_rollback(site):
    site.go_back()
    site.admission.enqueue(Admit(0, None, tuple(site.returned)))
    site.admission.after_turn()
    perform = site.admission._perform
    site.admission._perform = lambda effects: (perform(effects), site.admission.after_turn())


async def start(nursery, function, *arguments):
    """Start a call and let it run until it blocks. Return a channel that receives its result."""
    send, receive = trio.open_memory_channel(1)

    async def call():
        await send.send(await function(*arguments))

    nursery.start_soon(call)
    await wait_all_tasks_blocked(0.05)
    return receive


async def test_pending_nonce_during_a_rollback_counts_the_undone_transactions(nursery):
    site = await site_that_rolls_back(nursery)
    reads, result = site.reads, await start(nursery, site.rpc.pending_nonce, site.user.address)
    assert site.reads == reads
    finish_rollback(site)
    assert (await result.receive(), site.final_nonce()) == (1, 0)


async def test_transaction_sent_during_a_rollback_is_admitted_after_it(nursery):
    site = await site_that_rolls_back(nursery)
    reads, result = site.reads, await start(nursery, site.send, 1)
    assert site.reads == reads
    finish_rollback(site)
    assert await result.receive() == decode_transaction(site.raw(1)).hash


@pytest.mark.parametrize("first", [None, InvalidQuery(QueryReason.UNKNOWN_BLOCK)])
async def test_read_that_a_rollback_overtakes_runs_again_after_the_rollback(nursery, first):
    gate = RollbackGate()

    async def read():
        if gate.changes:
            return gate.changes
        gate.update(True)
        if first is not None:
            raise first
        return None

    result = await start(nursery, gate.read, read)
    gate.update(False)
    assert await result.receive() == 2


async def test_stuck_rollback_delays_reads_only_once(autojump_clock):
    limits = []
    gate = RollbackGate(lambda name, labels, value: limits.append(labels["limit"]))
    for _ in range(2):
        gate.update(True)
        await gate.read(trio.lowlevel.checkpoint)
    assert (trio.current_time(), limits) == (ROLLBACK_WAIT_SECONDS_MAX, ["rollback_wait_seconds_max"] * 2)
