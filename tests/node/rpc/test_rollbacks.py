"""A call that chose its block before a rollback undid that block runs again."""

from dataclasses import replace

import pytest
import trio

from node.admission.rollback_gate import READ_ATTEMPTS_MAX, ROLLBACK_WAIT_SECONDS_MAX
from node.backend.values import BlockRef
from node.executors.requests.calls import FeeHistory
from node.executors.requests.reads import Storage
from node.rpc.errors import BUSY
from primitives.errors import InvalidQuery, QueryReason
from primitives.rules import DRAFT, NEWEST
from tests.consensus.beacon.network import Network
from tests.node.rpc.fake import Client

ACCOUNT = "0x" + "11" * 20


def fail_fee_history(client, times, *, rolls_back):
    """Make the next requests for the fee history miss their block."""

    async def answer(request):
        if len(client.shard.asked) == times:
            del client.shard.answers[FeeHistory]
        client.shard.rollbacks.update(rolls_back)
        client.shard.rollbacks.update(False)
        raise InvalidQuery(QueryReason.UNKNOWN_BLOCK)

    client.shard.answers[FeeHistory] = answer


@pytest.mark.parametrize("times", [1, 2, READ_ATTEMPTS_MAX - 1])
async def test_call_whose_block_is_undone_gives_the_normal_result(times):
    client = Client()
    fail_fee_history(client, times, rolls_back=True)
    assert await client.result("eth_gasPrice") == await Client().result("eth_gasPrice")


async def test_call_whose_block_is_undone_in_every_attempt_is_refused_as_busy():
    client = Client()
    fail_fee_history(client, READ_ATTEMPTS_MAX, rolls_back=True)
    assert (await client.error("eth_gasPrice"))[0] == BUSY
    assert len(client.shard.asked) == READ_ATTEMPTS_MAX


async def test_call_for_an_unknown_block_is_not_repeated_without_a_rollback():
    client = Client()
    fail_fee_history(client, 1, rolls_back=False)
    assert await client.error("eth_gasPrice") == (-32000, "header not found")


class RollingShard:
    """Makes a fake shard roll back as a real one does: the executor drops a block first, and `latest` moves back later."""

    def __init__(self, shard):
        self._shard = shard
        self._heads = shard.heads()
        self._stored_height = self._heads.latest.number
        shard.heads = lambda: self._heads
        shard.answers[Storage] = self._read_storage

    async def _read_storage(self, request):
        async def read():
            await trio.sleep(0.01)
            return bytes(32) if request.selector <= self._stored_height else None

        return await self._shard.rollbacks.read(read)

    def begin_rollback(self):
        self._shard.rollbacks.update(True)
        self._stored_height -= 1

    async def end_rollback_after(self, seconds):
        await trio.sleep(seconds)
        self._heads = replace(self._heads, latest=BlockRef(self._stored_height, bytes(32)))
        self._shard.rollbacks.update(False)


def make_staking_client():
    client = Client()
    client.node.beacon.state = Network(rules_version=NEWEST, rules_draft=DRAFT, epoch_length=4).state
    return client


@pytest.mark.parametrize("durations", [(1, 2), (2, 1)])
async def test_call_that_reads_two_shards_survives_a_rollback_of_both(autojump_clock, nursery, durations):
    client = make_staking_client()
    for shard, seconds in zip(map(RollingShard, client.node.shards), durations, strict=True):
        shard.begin_rollback()
        nursery.start_soon(shard.end_rollback_after, seconds)
    assert await client.result("beacon_getDelegations", ACCOUNT) == []


async def test_call_that_misses_its_block_during_a_stuck_rollback_is_refused_as_busy(autojump_clock):
    client = make_staking_client()
    RollingShard(client.shard).begin_rollback()
    await trio.sleep(ROLLBACK_WAIT_SECONDS_MAX + 1)
    assert (await client.error("beacon_getDelegations", ACCOUNT))[0] == BUSY


async def test_call_for_an_unknown_block_fails_as_usual_after_a_rollback(autojump_clock, nursery):
    client = make_staking_client()
    shard = RollingShard(client.shard)
    shard.begin_rollback()
    nursery.start_soon(shard.end_rollback_after, 1)
    assert await client.error("eth_getStorageAt", ACCOUNT, "0x0", "0xa") == (-32000, "header not found")


async def test_read_that_two_rollbacks_overtake_runs_a_third_time():
    gate = Client().shard.rollbacks
    results = [None, None, "block"]

    async def read():
        found = results.pop(0)
        gate.update(found is None)
        gate.update(False)
        return found

    assert await gate.read(read) == "block"
