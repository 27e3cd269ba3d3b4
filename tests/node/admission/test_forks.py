"""Admission and the pool when the hard fork changes."""

import pytest

from node.core.effects import Admit, Now
from primitives.errors import TransactionReason
from primitives.hashing import keccak256
from primitives.parameters import Parameters
from shard.pool import DropReason
from shard.results import FillProgress, RejectedTransaction
from shardnet.simulator.workload import sign
from tests.node.admission.test_submission import TO, USERS, Site

AMSTERDAM_MS = 2**41 // 1000 * 1000
PARAMETERS = Parameters(shard_count=2, rules_version=3, amsterdam_time=AMSTERDAM_MS // 1000)


def osaka_only(nonce=0):
    return sign(USERS[0], PARAMETERS, 0, TO, 1, b"\1" * 20, nonce, gas=22_000)


def amsterdam_only():
    return sign(USERS[1], PARAMETERS, 0, USERS[1].address, 1, gas=12_000)


@pytest.fixture
async def site(nursery):
    site = Site(parameters=PARAMETERS)
    await site.link.start(nursery)
    site.core.start()
    nursery.start_soon(site.admission.run)
    yield site
    await site.link.stop()


def begin_amsterdam(site, how):
    """Make the next block follow Amsterdam. The latest block stays under Osaka."""
    if how == "upgrade":
        site.core.beacon.upgrades.active = 32
    else:
        site.now_ms = AMSTERDAM_MS
        site.core.context.now = Now(AMSTERDAM_MS, AMSTERDAM_MS)


both_ways = pytest.mark.parametrize("how", ["schedule", "upgrade"])


@both_ways
async def test_admission_follows_the_fork_of_the_next_block(site, how):
    (early,) = await site.admission.submit(0, [amsterdam_only()])
    begin_amsterdam(site, how)
    accepted, late = await site.admission.submit(0, [amsterdam_only(), osaka_only()])
    assert early.message == "intrinsic gas too low: gas 12000, minimum needed 21000"
    assert (accepted, late.message) == (keccak256(amsterdam_only()), "intrinsic gas too low: gas 22000, minimum needed 22280")


@pytest.mark.parametrize("is_amsterdam", [False, True])
async def test_peer_is_penalized_only_if_no_fork_accepts_its_transaction(site, is_amsterdam):
    if is_amsterdam:
        begin_amsterdam(site, "upgrade")
    site.admission.enqueue(Admit(0, "alice", (osaka_only(), amsterdam_only())))
    site.admission.enqueue(Admit(0, "mallory", (sign(USERS[2], PARAMETERS, 0, TO, 1, gas=20_999),)))
    await site.until(lambda: site.blamed and len(site.pool))
    assert (site.blamed, len(site.pool)) == ([("mallory", TransactionReason.INTRINSIC_GAS)], 1)


async def test_gas_limit_that_suffices_for_no_sender_costs_no_signature_recovery(site):
    site.admission.enqueue(Admit(0, "mallory", (sign(USERS[2], PARAMETERS, 0, TO, 1, gas=11_999),)))
    await site.until(lambda: site.blamed)
    assert (site.blamed, site.counts["signature_recoveries"]) == ([("mallory", TransactionReason.INTRINSIC_GAS)], 0)


@both_ways
async def test_fork_change_drops_invalid_transactions_even_behind_a_nonce_gap(site, how):
    queued, kept = await site.admission.submit(0, [osaka_only(nonce=5), sign(USERS[2], PARAMETERS, 0, TO, 1)])
    site.core.shards[0].on_final([])
    assert len(site.pool) == 2
    begin_amsterdam(site, how)
    site.core.shards[0].on_final([])
    assert [pooled.hash for pooled in site.pool.by_arrival()] == [kept]
    assert site.pool.why_dropped(queued).explain() == (
        "no block can include it (under Amsterdam, intrinsic gas too low: gas 22000, minimum needed 22280): "
        "correct it, and send it again with nonce 5"
    )


async def test_journaled_transaction_that_the_new_fork_rejects_gets_a_drop_record(site):
    begin_amsterdam(site, "upgrade")
    await site.admission.restore({0: [osaka_only()]})
    assert site.pool.why_dropped(keccak256(osaka_only())).reason is DropReason.INVALID


async def test_block_that_was_started_before_the_fork_change_drops_only_what_the_new_fork_rejects(site):
    (old,) = await site.admission.submit(0, [osaka_only()])
    begin_amsterdam(site, "upgrade")
    (new,) = await site.admission.submit(0, [amsterdam_only()])
    rejected = tuple(RejectedTransaction(each, TransactionReason.INTRINSIC_GAS.code, "") for each in (old, new))
    site.core.shards[0].proposer.block_filled(b"", 0, FillProgress(0, False, 0, rejected, ()))
    assert [pooled.hash for pooled in site.pool.by_arrival()] == [new]
